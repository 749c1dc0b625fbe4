package action

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"roundtable/fsm"
	"roundtable/node"
	"roundtable/node/gate"
	"roundtable/node/k1"
	"roundtable/node/tx"
)

const ownKeyHint = "create a permission with a key of its own, and link it to the action"

// account holds the used fields of get_account.
type account struct {
	Permissions []permission `json:"permissions"`
	AnyLinks    []link       `json:"eosio_any_linked_actions"` // actions that every permission may send
}

type permission struct {
	Name      string         `json:"perm_name"`
	Parent    string         `json:"parent"`
	Authority node.Authority `json:"required_auth"`
	Links     []link         `json:"linked_actions"` // nil if nodeos is too old to list them
}

type link struct {
	Account string `json:"account"`
	Action  string `json:"action"` // "": all of the contract
}

// Authorize reads spec.KeyFile and returns the key that alone satisfies the permission, if that is linked to the
// action. It refuses a file with a key of owner or active, of the chain's schedule, or of blockKeys. The error is a
// *Problem or matches ErrUnchecked.
func Authorize(ctx context.Context, api Caller, spec fsm.ActionSpec, blockKeys []string) (*k1.PrivateKey, error) {
	if err := checkNames(spec); err != nil {
		return nil, err
	}
	keys, err := gate.ReadKeys(spec.KeyFile)
	if err != nil {
		return nil, &Problem{err.Error(), "each member that may send the action needs this file"}
	}
	var schedules node.Schedules
	if err := api.Call(ctx, "/v1/chain/get_producer_schedule", nil, &schedules); err != nil {
		return nil, unchecked(err)
	}
	for _, text := range slices.Concat(blockKeys, scheduledKeys(schedules)) {
		if keyAmong(keys, text) != nil {
			return nil, &Problem{fmt.Sprintf("%s has a key that signs blocks", spec.KeyFile), ownKeyHint}
		}
	}
	var actor account
	err = api.Call(ctx, "/v1/chain/get_account", map[string]string{"account_name": spec.Actor}, &actor)
	switch {
	case errors.Is(err, node.ErrNoTable):
		return nil, &Problem{fmt.Sprintf("the chain has no account %s", spec.Actor), "check the permission's account"}
	case err != nil:
		return nil, unchecked(err)
	}
	return actor.authorize(spec, keys)
}

func checkNames(spec fsm.ActionSpec) error {
	for _, name := range []string{spec.Account, spec.Name, spec.Actor, spec.Permission} {
		if _, err := tx.Name(name).Value(); err != nil {
			return &Problem{err.Error(), "check the account, the name and the permission"}
		}
	}
	if spec.Permission == "owner" || spec.Permission == "active" {
		return &Problem{fmt.Sprintf("%s@%s controls the whole account", spec.Actor, spec.Permission), ownKeyHint}
	}
	return nil
}

func scheduledKeys(s node.Schedules) (keys []string) {
	producers := slices.Concat(s.Active.Producers, s.Pending.Producers)
	if s.Proposed != nil {
		producers = append(producers, s.Proposed.Producers...)
	}
	for _, p := range producers {
		keys = append(keys, p.Keys...)
	}
	return keys
}

// keyAmong returns the private key of a public key in either form; nil if it is not among keys.
func keyAmong(keys []*k1.PrivateKey, public string) *k1.PrivateKey {
	parsed, err := k1.ParsePublic(public)
	for _, key := range keys {
		if err == nil && key.Public() == parsed {
			return key
		}
	}
	return nil
}

func (a account) permission(name string) (permission, bool) {
	i := slices.IndexFunc(a.Permissions, func(p permission) bool { return p.Name == name })
	if i < 0 {
		return permission{}, false
	}
	return a.Permissions[i], true
}

func (a account) authorize(spec fsm.ActionSpec, keys []*k1.PrivateKey) (*k1.PrivateKey, error) {
	level := spec.Actor + "@" + spec.Permission
	for _, name := range []string{"owner", "active"} {
		if a.countsFor(spec.Actor, name, keys, map[string]bool{}) {
			return nil, &Problem{fmt.Sprintf("%s has a key of %s@%s", spec.KeyFile, spec.Actor, name), ownKeyHint}
		}
	}
	p, ok := a.permission(spec.Permission)
	if !ok {
		return nil, &Problem{
			fmt.Sprintf("the chain has no permission %s", level),
			fmt.Sprintf("create it with: cleos set account permission %s %s %s active",
				spec.Actor, spec.Permission, keys[0].Public()),
		}
	}
	if p.Links != nil && !a.linked(spec) {
		return nil, unlinked(spec)
	}
	for _, k := range p.Authority.Keys {
		if key := keyAmong(keys, k.Key); key != nil && k.Weight >= p.Authority.Threshold {
			return key, nil
		}
	}
	return nil, &Problem{
		fmt.Sprintf("no key in %s satisfies %s alone", spec.KeyFile, level),
		fmt.Sprintf("compare %s with: cleos get account %s", keys[0].Public(), spec.Actor),
	}
}

// countsFor reports whether one of the keys has weight in a permission, directly or through others of the account.
func (a account) countsFor(actor, name string, keys []*k1.PrivateKey, seen map[string]bool) bool {
	if seen[name] {
		return false
	}
	seen[name] = true
	p, _ := a.permission(name)
	for _, k := range p.Authority.Keys {
		if keyAmong(keys, k.Key) != nil {
			return true
		}
	}
	for _, other := range p.Authority.Accounts {
		if other.Permission.Actor == actor && a.countsFor(actor, other.Permission.Name, keys, seen) {
			return true
		}
	}
	return false
}

// linked applies the chain's rule: a link to the action precedes one to its whole contract, and the linked permission
// or one of its ancestors may send it.
func (a account) linked(spec fsm.ActionSpec) bool {
	for _, want := range []link{{spec.Account, spec.Name}, {spec.Account, ""}} {
		if slices.Contains(a.AnyLinks, want) {
			return true
		}
		for _, p := range a.Permissions {
			if !slices.Contains(p.Links, want) {
				continue
			}
			for range a.Permissions { // no line of ancestors is longer
				if p.Name == spec.Permission {
					return true
				}
				p, _ = a.permission(p.Parent)
			}
			return false
		}
	}
	return false
}

func unlinked(spec fsm.ActionSpec) *Problem {
	return &Problem{
		fmt.Sprintf("%s@%s is not linked to %s::%s", spec.Actor, spec.Permission, spec.Account, spec.Name),
		fmt.Sprintf("link it with: cleos set action permission %s %s %s %s",
			spec.Actor, spec.Account, spec.Name, spec.Permission),
	}
}
