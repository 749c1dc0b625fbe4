package manager

import (
	"context"
	"errors"
	"time"

	"roundtable/api/wire"
	"roundtable/config"
	"roundtable/internal/logkey"
	"roundtable/manager/support"
)

// logCloseTimeout is how long an exiting manager waits for its last log lines to be saved.
const logCloseTimeout = 2 * time.Second

// saveLog loads the log of earlier runs and saves this run's log until stop is called. The home must be locked.
func (m *manager) saveLog() (stop func()) {
	saved, err := m.recentLog.Load(m.cfg.Manager.Home)
	if err != nil {
		m.log.Warn("cannot read the log of earlier runs", logkey.Err, err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		m.recentLog.Save(ctx, m.cfg.Manager.Home, saved)
	}()
	return func() {
		cancel()
		select {
		case <-done:
		case <-time.After(logCloseTimeout): // the disk is hung
		}
	}
}

// Saved is the bug-report data that a stopped manager left in its home, with secrets redacted.
type Saved struct{ log *support.Log }

// ReadSaved reads the saved data from c's home. c need not be valid.
func ReadSaved(c *config.Config) (Saved, error) {
	log := support.NewLog(func() *config.Config { return c })
	last, err := log.Load(c.Manager.Home)
	if err == nil && last == 0 {
		err = errors.New("no log was saved in " + c.Manager.Home)
	}
	return Saved{log}, err
}

// Files returns the configuration. It also works if ReadSaved failed.
func (s Saved) Files() []wire.SupportFile { return s.log.ConfigFiles() }

// Logs returns a page of the log. The arguments are the parameters of GET /cluster/members/:id/logs.
func (s Saved) Logs(after int64, last int, since time.Time, level, source string) wire.LogPage {
	return s.log.Page(support.Query{After: after, Last: last, Since: since, Level: level, Source: source})
}

// HideSecrets makes this process redact a member's secrets from the output of the programs and servers that it calls.
func HideSecrets(c *config.Config) { support.HideSecrets(func() *config.Config { return c }) }

// RedactJSON hides anything that looks like a secret in a JSON document.
func RedactJSON(document []byte) string { return support.RedactJSON(string(document)) }
