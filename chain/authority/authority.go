// Package authority reads an account's permissions from the chain, and decides what a key can do with them. It checks
// the keys of jobs and of the [last_resort] and [finalizer] config sections. It never sees a private key.
package authority

import (
	"context"
	"slices"

	"roundtable/chain/k1"
)

// FinalizerKeyControlsAccount is reported when the [finalizer] key works but has too much authority. Unlike other
// problems with that key, it does not prevent switching the finalizer key.
const FinalizerKeyControlsAccount = "finalizer.key_file has a key of the account's owner or active permission"

// Caller is the chain API of a nodeos.
type Caller interface {
	Call(ctx context.Context, path string, in, out any) error
}

// Account holds the get_account fields that we use.
type Account struct {
	Name        string       `json:"account_name"`
	Permissions []Permission `json:"permissions"`
	AnyLinks    []Link       `json:"eosio_any_linked_actions"` // actions that every permission may send
}

// Permission is one of an account's permissions.
type Permission struct {
	Name      string    `json:"perm_name"`
	Parent    string    `json:"parent"`
	Authority Authority `json:"required_auth"`
	Links     []Link    `json:"linked_actions"` // nil if nodeos is too old to list them
}

// Link is an action that a permission may send.
type Link struct {
	Account string `json:"account"`
	Action  string `json:"action"` // "": every action of the contract
}

// Authority defines who may act for a permission: any set of its keys and accounts whose combined weight reaches the
// threshold. It is convertible to nodeapi.Authority, so its fields must not change.
type Authority struct {
	Threshold int `json:"threshold"`
	Keys      []struct {
		Key    string `json:"key"`
		Weight int    `json:"weight"`
	} `json:"keys"`
	Accounts []struct {
		Permission struct {
			Actor string `json:"actor"`
			Name  string `json:"permission"`
		} `json:"permission"`
		Weight int `json:"weight"`
	} `json:"accounts"`
}

// Get reads an account. API errors are returned unchanged.
func Get(ctx context.Context, api Caller, name string) (Account, error) {
	account := Account{Name: name}
	request := struct {
		Name string `json:"account_name"`
	}{name}
	err := api.Call(ctx, "/v1/chain/get_account", request, &account)
	return account, err
}

var controllingPermissions = []string{"owner", "active"}

// ControlsAccount reports whether a permission is owner or active.
func ControlsAccount(permission string) bool {
	return slices.Contains(controllingPermissions, permission)
}

// Permission returns the permission with the given name.
func (a Account) Permission(name string) (Permission, bool) {
	i := slices.IndexFunc(a.Permissions, func(p Permission) bool { return p.Name == name })
	if i < 0 {
		return Permission{}, false
	}
	return a.Permissions[i], true
}

// ControlledBy returns "owner" or "active" if the key has any weight in that permission, directly or through other
// permissions of the account. Otherwise it returns "".
func (a Account) ControlledBy(key k1.PublicKey) string {
	for _, name := range controllingPermissions {
		if a.hasWeight(name, key, map[string]bool{}) {
			return name
		}
	}
	return ""
}

func (a Account) hasWeight(name string, key k1.PublicKey, seen map[string]bool) bool {
	if seen[name] {
		return false
	}
	seen[name] = true
	p, _ := a.Permission(name)
	if p.Authority.Weight(key) > 0 {
		return true
	}
	for _, other := range p.Authority.Accounts {
		if other.Permission.Actor == a.Name && a.hasWeight(other.Permission.Name, key, seen) {
			return true
		}
	}
	return false
}

// MaySend reports whether a permission may send an action. As on the chain, a link to the action overrides a link to
// its whole contract, and the linked permission or any ancestor qualifies. It returns false for an unlinked action.
func (a Account) MaySend(permission string, action Link) bool {
	for _, want := range []Link{action, {Account: action.Account}} {
		if slices.Contains(a.AnyLinks, want) {
			return true
		}
		for _, p := range a.Permissions {
			if !slices.Contains(p.Links, want) {
				continue
			}
			for range a.Permissions { // bounds the walk up the parents
				if p.Name == permission {
					return true
				}
				p, _ = a.Permission(p.Parent)
			}
			return false
		}
	}
	return false
}

// Weight returns the key's own weight; 0 if it is not listed.
func (a Authority) Weight(key k1.PublicKey) int {
	for _, k := range a.Keys {
		if parsed, err := k1.ParsePublic(k.Key); err == nil && parsed == key {
			return k.Weight
		}
	}
	return 0
}

// DelegatesTo reports whether actor@permission is among the authority's accounts.
func (a Authority) DelegatesTo(actor, permission string) bool {
	for _, other := range a.Accounts {
		if other.Permission.Actor == actor && other.Permission.Name == permission {
			return true
		}
	}
	return false
}

// maxDepth is the usual max_authority_depth.
const maxDepth = 6

// SatisfiedBy reports whether the key alone reaches the threshold, directly or through the permissions of other
// accounts.
func (a Authority) SatisfiedBy(ctx context.Context, api Caller, key k1.PublicKey) (bool, error) {
	return a.satisfiedBy(ctx, api, key, maxDepth, map[cacheKey]bool{})
}

// cacheKey is the cache key for a permission at a recursion depth. The cache is needed because on mainnet, owner and
// active may each list dozens of accounts that list each other.
type cacheKey struct {
	actor, permission string
	depth             int
}

func (a Authority) satisfiedBy(ctx context.Context, api Caller, key k1.PublicKey, depth int,
	cache map[cacheKey]bool) (bool, error) {
	weight := a.Weight(key)
	for _, other := range a.Accounts {
		if weight >= a.Threshold || depth == 0 {
			break
		}
		l := cacheKey{other.Permission.Actor, other.Permission.Name, depth - 1}
		if _, ok := cache[l]; !ok {
			account, err := Get(ctx, api, l.actor)
			if err != nil {
				return false, err
			}
			cache[l] = false
			if p, ok := account.Permission(l.permission); ok { // some, such as eosio.code, are not listed
				if cache[l], err = p.Authority.satisfiedBy(ctx, api, key, l.depth, cache); err != nil {
					return false, err
				}
			}
		}
		if cache[l] {
			weight += other.Weight
		}
	}
	return weight > 0 && weight >= a.Threshold, nil
}
