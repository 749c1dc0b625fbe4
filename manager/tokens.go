package manager

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"roundtable/cluster"
	"roundtable/fsm"
	"roundtable/internal/durable"
	"roundtable/internal/hint"
)

// tokensFile holds the hashes of the tokens created by init until the founder has added them to the cluster's state.
const tokensFile = "tokens.json"

// tokensDueFile exists in the raft folder from the founding until the initial tokens are stored. tokensFile alone
// proves nothing: a home that is copied from its seed again has it too, and its tokens may have been revoked since.
const tokensDueFile = "tokens-due"

const seedRetryInterval = time.Second

// actorInit is the actor that the history shows for the initial tokens.
const actorInit = "init"

// KeepTokens stores the initial tokens in a founder's home, without their secrets.
func KeepTokens(home string, tokens []fsm.Token) error {
	return durable.Save(filepath.Join(home, tokensFile), tokens)
}

// markTokensDue is called when this member founds the cluster.
func (m *manager) markTokensDue() error {
	if _, err := os.Stat(filepath.Join(m.cfg.Manager.Home, tokensFile)); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return durable.Write(m.tokensDuePath(), nil)
}

func (m *manager) tokensDuePath() string { return filepath.Join(m.cfg.RaftDir(), tokensDueFile) }

// seedTokens adds the initial tokens to the state if this member has founded the cluster, and removes their file.
// Adding a token is idempotent, so seeding can safely be interrupted at any point.
func (m *manager) seedTokens() {
	list, _, err := durable.Load[[]fsm.Token](filepath.Join(m.cfg.Manager.Home, tokensFile))
	if err != nil {
		m.log.Error("cannot read the initial tokens; the manager's local socket works without a token", "err", err)
	}
	if len(list) == 0 {
		return
	}
	ctx, cancel := context.WithCancel(cluster.WithActor(context.Background(), actorInit))
	done := make(chan struct{})
	go func() {
		defer close(done)
		if !m.retryStoringTokens(ctx, list) {
			return
		}
		if err := m.removeTokenFiles(); err != nil {
			m.log.Warn("cannot remove tokens.json", "err", err)
		}
	}()
	m.stack.push("tokens", time.Second, func(context.Context) error {
		cancel()
		<-done
		return nil
	})
}

// removeTokenFiles removes the mark first, so that it never applies to a later tokensFile.
func (m *manager) removeTokenFiles() error {
	for _, file := range []string{m.tokensDuePath(), filepath.Join(m.cfg.Manager.Home, tokensFile)} {
		if err := os.Remove(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if err := durable.Sync(filepath.Dir(file)); err != nil {
			return err
		}
	}
	return nil
}

// retryStoringTokens calls storeTokens until it succeeds. It returns false if ctx ends or a token is refused. On error
// it logs the cause, and false keeps the file of tokens.
func (m *manager) retryStoringTokens(ctx context.Context, list []fsm.Token) bool {
	retry := time.NewTicker(seedRetryInterval)
	defer retry.Stop()
	last := ""
	for {
		err := m.storeTokens(ctx, list)
		var refusal *fsm.Refusal
		switch {
		case err == nil:
			return true
		case errors.As(err, &refusal):
			m.log.Error("the initial tokens were rejected; the manager's local socket works without a token",
				"err", err, "hint",
				"move "+tokensFile+" away and create new ones: roundtable token create --home "+hint.Quote(m.cfg.Manager.Home))
			return false
		case err.Error() != last && ctx.Err() == nil:
			last = err.Error()
			m.log.Info("waiting for the cluster to store the initial tokens", "err", err)
		}
		select {
		case <-ctx.Done():
			return false
		case <-retry.C:
		}
	}
}

// storeTokens adds the tokens to the state, if they are due.
func (m *manager) storeTokens(ctx context.Context, list []fsm.Token) error {
	if err := m.cluster.Barrier(ctx); err != nil { // until then, this member may still found a cluster
		return err
	}
	_, err := os.Stat(m.tokensDuePath())
	if errors.Is(err, fs.ErrNotExist) {
		m.log.Info("ignoring tokens.json: the initial tokens are stored only when a cluster is founded")
		return nil
	}
	if err != nil {
		return err
	}
	for _, token := range list {
		if state, _ := m.cluster.View(); mayBeRevoked(state, token.ID) {
			continue
		}
		if _, err := m.control.Change(ctx, fsm.PutToken{Token: token}, ""); err != nil {
			return err
		}
	}
	m.log.Info("the initial tokens are stored in the cluster's state", "tokens", len(list))
	return nil
}

// mayBeRevoked reports whether the history leaves open that a token was revoked. The cluster goes on without a founder
// that was interrupted while it stored the tokens.
func mayBeRevoked(s *fsm.State, id string) bool {
	events, complete := s.RecentHistory()
	isRevocation := func(e fsm.Event) bool { return e.Kind == "token.removed" && e.Subject == id }
	return !complete || slices.ContainsFunc(events, isRevocation)
}
