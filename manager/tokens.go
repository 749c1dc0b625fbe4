package manager

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"roundtable/cluster"
	"roundtable/durable"
	"roundtable/fsm"
	"roundtable/internal/lib/hint"
)

// tokensFile holds the hashes of the tokens created by init until the founder has added them to the cluster's state.
const tokensFile = "tokens.json"

const seedRetryInterval = time.Second

// actorInit is the actor that the history shows for the initial tokens.
const actorInit = "init"

// KeepTokens stores the initial tokens in a founder's home, without their secrets.
func KeepTokens(home string, tokens []fsm.Token) error {
	b, err := json.MarshalIndent(tokens, "", "  ")
	if err != nil {
		return err
	}
	return durable.Write(filepath.Join(home, tokensFile), append(b, '\n'))
}

func readInitialTokens(home string) ([]fsm.Token, error) {
	b, err := os.ReadFile(filepath.Join(home, tokensFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var list []fsm.Token
	if err == nil {
		err = json.Unmarshal(b, &list)
	}
	if err != nil {
		return nil, fmt.Errorf("manager: %s: %w", tokensFile, err)
	}
	return list, nil
}

// seedTokens adds the initial tokens to the state and removes their file. Adding a token is idempotent, so seeding can
// safely be interrupted at any point.
func (m *manager) seedTokens() {
	home := m.cfg.Manager.Home
	list, err := readInitialTokens(home)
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
		if !m.proposeTokens(ctx, list) {
			return
		}
		if err := errors.Join(os.Remove(filepath.Join(home, tokensFile)), durable.Sync(home)); err != nil {
			m.log.Warn("cannot remove tokens.json", "err", err)
			return
		}
		m.log.Info("the initial tokens are stored in the cluster's state", "tokens", len(list))
	}()
	m.stack.push("tokens", time.Second, func(context.Context) error {
		cancel()
		<-done
		return nil
	})
}

// proposeTokens adds the tokens to the state, retrying as needed. It returns false if ctx ends or a token is refused.
// On error of any other kind it tries again.
func (m *manager) proposeTokens(ctx context.Context, list []fsm.Token) bool {
	retry := time.NewTicker(seedRetryInterval)
	defer retry.Stop()
	last := ""
	for len(list) > 0 {
		_, err := m.control.Change(ctx, fsm.PutToken{Token: list[0]}, "")
		var refusal *fsm.Refusal
		switch {
		case err == nil:
			list = list[1:]
			continue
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
	return true
}
