package worker

import (
	"log/slog"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/node/reader/internal/archive"
)

// At the stop block, filling ends as soon as the last gap closes, and so cannot clear its own error.
func TestAFillErrorEndsWithTheLastGap(t *testing.T) {
	a, err := archive.Open(archive.Config{Dir: t.TempDir(), Store: "file://" + t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := a.Close(); err != nil {
			t.Error(err)
		}
	})
	s := wire.Reader{FillError: "r2 is away"}
	(&child{archive: a}).addArchive(&s)
	if s.FillError != "" {
		t.Errorf("got the fill error %q without a gap, want none", s.FillError)
	}
}

func TestAListenErrorEndsWhenThePortIsNoLongerWanted(t *testing.T) {
	c := &child{log: slog.New(slog.DiscardHandler)}
	c.job.Store(&Job{Listen: "127.0.0.1:0", TLS: true}) // without a certificate
	c.certificates = &certificates{job: c.job.Load, log: c.log}
	_, changed := c.ownStatus.Watch()
	stop := spawn(t.Context(), c.listen)
	select {
	case <-changed:
	case <-time.After(time.Minute):
		t.Error("got no listen error, want one")
	}
	stop()
	if got := c.ownStatus.Load().ListenError; got != "" {
		t.Errorf("got the listen error %q after the stop, want none", got)
	}
}
