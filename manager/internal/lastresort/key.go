package lastresort

import (
	"context"
	"errors"
	"fmt"
	"time"

	"roundtable/fsm"
	"roundtable/manager/internal/jobs/action"
	"roundtable/node"
	"roundtable/node/k1"
)

const (
	contract  = "eosio"
	unregprod = "unregprod"

	// The key is checked long before it is needed, so that a mistake shows while there is time to repair it.
	checkKeyEvery = 10 * time.Minute
)

// keyCheck is the result of the last check of the key.
type keyCheck struct {
	err  error
	next time.Time
}

func (s *Switch) checkKey(ctx context.Context, usable []*watcher) {
	if !s.cfg.Now().Before(s.key.next) {
		_, _ = s.authorize(ctx, usable) // it records the result
	}
}

// authorize reads the key and checks it against the chain, through the first API that can tell.
func (s *Switch) authorize(ctx context.Context, usable []*watcher) (key *k1.PrivateKey, err error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	for _, w := range usable {
		if key, err = s.authorizeAt(ctx, w.api); !errors.Is(err, action.ErrUnchecked) {
			break
		}
	}
	if err != nil {
		s.key = keyCheck{fmt.Errorf("its key is not usable: %w", err), s.cfg.Now().Add(retryAfter)}
		return nil, s.key.err
	}
	s.key = keyCheck{next: s.cfg.Now().Add(checkKeyEvery)}
	return key, nil
}

func (s *Switch) authorizeAt(ctx context.Context, api chainAPI) (*k1.PrivateKey, error) {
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
	var producer account
	err = api.Call(ctx, "/v1/chain/get_account", map[string]string{"account_name": s.producer}, &producer)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", action.ErrUnchecked, err)
	}
	return key, producer.allowsOnlyUnregprod(key.Public())
}

// account holds the used fields of get_account.
type account struct {
	Name        string       `json:"account_name"`
	Permissions []permission `json:"permissions"`
}

type permission struct {
	Name      string         `json:"perm_name"`
	Parent    string         `json:"parent"`
	Authority node.Authority `json:"required_auth"`
	Links     []struct {
		Account string `json:"account"`
		Action  string `json:"action"` // "": all of the contract
	} `json:"linked_actions"`
}

// allowsOnlyUnregprod refuses a key that has a part in any other action of the account. Witnesses have this key, and
// they are often the least protected machines.
func (a account) allowsOnlyUnregprod(key k1.PublicKey) error {
	const hint = "give the last resort a permission and a key of its own"
	for _, p := range a.Permissions {
		if !p.has(key) {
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
			if other.Parent == p.Name || other.delegatesTo(a.Name, p.Name) {
				return &action.Problem{Text: fmt.Sprintf("it also controls the permission %.13q", other.Name), Hint: hint}
			}
		}
	}
	return nil
}

func (p permission) has(key k1.PublicKey) bool {
	for _, k := range p.Authority.Keys {
		if parsed, err := k1.ParsePublic(k.Key); err == nil && parsed == key {
			return true
		}
	}
	return false
}

func (p permission) delegatesTo(actor, name string) bool {
	for _, a := range p.Authority.Accounts {
		if a.Permission.Actor == actor && a.Permission.Name == name {
			return true
		}
	}
	return false
}
