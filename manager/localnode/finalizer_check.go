package localnode

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"roundtable/cluster/control"
	"roundtable/node"
	"roundtable/node/k1"
)

// Check verifies everything that Activate needs, without changing the chain.
func (f *finalizer) Check(ctx context.Context, keys []string) (unregistered []string, problem string, err error) {
	registered, err := f.registeredKeys(ctx)
	if err != nil {
		return nil, "", err
	}
	// Without the table, only a dry run tells whether a key is registered.
	var candidates []string
	for _, key := range keys {
		if registered == nil || registered[key] {
			candidates = append(candidates, key)
		} else {
			unregistered = append(unregistered, key)
		}
	}
	if err = f.checkPermission(ctx); err == nil && registered == nil {
		err = f.checkContract(ctx)
	}
	if err == nil && len(keys) == 0 {
		err = setupError("no member's node has a finalizer key")
	}
	for i := 0; err == nil && i < len(candidates); i++ {
		switch err = f.Rehearse(ctx, candidates[i]); {
		case errors.Is(err, control.ErrUnregistered):
			unregistered, err = append(unregistered, candidates[i]), nil
		case errors.Is(err, control.ErrActive): // refused before CPU and NET are billed
			err = nil
		case err == nil && registered != nil:
			return unregistered, "", nil
		}
	}
	if wrong, ok := errors.AsType[setupError](err); ok {
		return unregistered, string(wrong), nil
	}
	return unregistered, "", err
}

// registeredKeys reads the account's keys from the table finkeys; nil if the contract's ABI has no such table.
func (f *finalizer) registeredKeys(ctx context.Context) (map[string]bool, error) {
	keys := map[string]bool{}
	for q := (node.TableQuery{Code: systemAccount, Scope: systemAccount, Table: "finkeys", Limit: 200}); ; {
		page, err := f.client.TableRows(ctx, q)
		if errors.Is(err, node.ErrNoTable) {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
		for _, text := range page.Rows {
			var row struct {
				Account string `json:"finalizer_name"`
				Key     string `json:"finalizer_key"`
			}
			if err := json.Unmarshal(text, &row); err != nil {
				return nil, fmt.Errorf("a row of the table finkeys: %w", err)
			}
			if row.Key == "" {
				return nil, nil // another contract's table of that name
			}
			if row.Account == f.cfg.Account {
				keys[strings.TrimRight(row.Key, "=")] = true
			}
		}
		if !page.More {
			return keys, nil
		}
		if page.Next == q.Lower {
			return nil, fmt.Errorf("nodeos does not get past row %q of the table finkeys", q.Lower)
		}
		q.Lower = page.Next
	}
}

// checkContract tries a key that nobody can have registered: a system contract ignores an action that it does not have, so
// a successful dry run alone would prove nothing.
func (f *finalizer) checkContract(ctx context.Context) error {
	err := f.Rehearse(ctx, "PUB_BLS_"+strings.Repeat("A", 134))
	switch {
	case err == nil:
		return setupError("the chain's system contract has no action actfinkey")
	case errors.Is(err, control.ErrUnregistered):
		return nil
	}
	return err
}

// checkPermission verifies that the key file has the permission's key, which a dry run does not.
func (f *finalizer) checkPermission(ctx context.Context) error {
	if err := f.readKey(); err != nil {
		return setupError(err.Error())
	}
	permissions, err := f.client.Permissions(ctx, f.cfg.Account)
	if errors.Is(err, node.ErrNoTable) {
		return f.problem(noAccount)
	}
	if err != nil {
		return err
	}
	authority, ok := permissions[f.cfg.Permission]
	if !ok {
		return f.problem(noPermission)
	}
	if ok, err = f.satisfies(ctx, authority, maxDelegation); err == nil && !ok {
		return f.problem(wrongKey)
	}
	return err
}

// maxDelegation is how deep permissions may refer to other ones: the usual max_authority_depth.
const maxDelegation = 6

// satisfies reports whether the key alone reaches an authority's threshold.
func (f *finalizer) satisfies(ctx context.Context, a node.Authority, depth int) (bool, error) {
	weight := 0
	for _, k := range a.Keys {
		if key, err := k1.ParsePublic(k.Key); err == nil && key == f.key.Load().Public() {
			weight += k.Weight
		}
	}
	for _, other := range a.Accounts {
		if weight >= a.Threshold || depth == 0 {
			break
		}
		permissions, err := f.client.Permissions(ctx, other.Permission.Actor)
		if err != nil {
			return false, err
		}
		inner, ok := permissions[other.Permission.Name]
		if !ok {
			continue // such as eosio.code
		}
		if ok, err = f.satisfies(ctx, inner, depth-1); err != nil {
			return false, err
		}
		if ok {
			weight += other.Weight
		}
	}
	return weight >= a.Threshold, nil
}
