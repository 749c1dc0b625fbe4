package lastresort

import (
	"context"
	"errors"
	"fmt"
	"time"

	"roundtable/chain/authority"
	"roundtable/chain/k1"
	"roundtable/fsm"
	"roundtable/internal/hint"
	"roundtable/internal/netutil"
	"roundtable/internal/redact"
	"roundtable/jobs/action"
)

const (
	contract  = "eosio"
	unregprod = "unregprod"

	// The key is checked long before it is needed, so that a mistake surfaces while there is time to fix it.
	keyCheckInterval = 10 * time.Minute
)

type keyCheck struct {
	err  error
	next time.Time
}

func (s *Switch) checkKey(ctx context.Context, usable []*watcher) {
	if !s.cfg.Now().Before(s.key.next) {
		_, _ = s.authorize(ctx, usable) // authorize records the result
	}
}

// authorize reads the key and checks it against the chain, using the first API that can answer.
func (s *Switch) authorize(ctx context.Context, usable []*watcher) (key *k1.PrivateKey, err error) {
	for ctx, w := range netutil.AskInTurn(ctx, usable, netutil.AskLimits{Each: stepTimeout}) {
		if key, err = s.authorizeAt(ctx, w.api); !errors.Is(err, action.ErrUnchecked) {
			break
		}
	}
	if err != nil {
		s.key = keyCheck{fmt.Errorf("its key is not usable: %w", err), s.cfg.Now().Add(retryDelay)}
		return nil, s.key.err
	}
	s.key = keyCheck{next: s.cfg.Now().Add(keyCheckInterval)}
	return key, nil
}

func (s *Switch) authorizeAt(ctx context.Context, api chainAPI) (*k1.PrivateKey, error) {
	if err := redact.CheckPath(s.cfg.KeyFile); err != nil {
		return nil, hint.With(fmt.Errorf("last_resort.key_file: %w", err), "name a file with the permission's key")
	}
	var blockKeys []string
	if s.cfg.BlockKeys != nil {
		blockKeys = s.cfg.BlockKeys()
	}
	key, err := action.Authorize(ctx, api, fsm.ActionSpec{
		Account: contract, Name: unregprod, Actor: s.producer, Permission: s.permission, KeyFile: s.cfg.KeyFile,
	}, blockKeys)
	if err != nil {
		return nil, err
	}
	producer, err := authority.Get(ctx, api, s.producer)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", action.ErrUnchecked, err)
	}
	return key, allowsOnlyUnregprod(producer, key.Public())
}

// allowsOnlyUnregprod rejects a key that can help authorize any other action for the account. Witnesses hold this key,
// and they are often the least protected machines.
func allowsOnlyUnregprod(a authority.Account, key k1.PublicKey) error {
	const hint = "give the last resort its own permission and key"
	for _, p := range a.Permissions {
		if p.Authority.Weight(key) == 0 {
			continue
		}
		if p.Links == nil {
			return fmt.Errorf("%w: the API does not list the links of permissions", action.ErrUnchecked)
		}
		for _, link := range p.Links {
			if link.Account != contract || link.Action != unregprod {
				text := fmt.Sprintf("it can also send %.30q, as %.13q", link.Account+"::"+link.Action, p.Name)
				return &action.Problem{Text: text, Hint: hint}
			}
		}
		for _, other := range a.Permissions {
			if other.Parent == p.Name || other.Authority.DelegatesTo(a.Name, p.Name) {
				return &action.Problem{Text: fmt.Sprintf("it also controls the permission %.13q", other.Name), Hint: hint}
			}
		}
	}
	return nil
}
