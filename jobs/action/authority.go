package action

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"roundtable/chain/authority"
	"roundtable/chain/k1"
	"roundtable/fsm"
	"roundtable/node/gate"
	"roundtable/node/nodeapi"
)

const ownKeyHint = "create a permission with a key of its own, and link it to the action"

// Authorize reads spec.KeyFile and returns the key that satisfies the permission on its own. The permission must be
// linked to the action. The file must not contain an owner or active key, or a key from the chain's schedule or
// blockKeys. The error is a *Problem or matches ErrUnchecked.
func Authorize(ctx context.Context, api Caller, spec fsm.ActionSpec, blockKeys []string) (*k1.PrivateKey, error) {
	if err := checkNames(spec); err != nil {
		return nil, err
	}
	keys, err := gate.ReadKeys(spec.KeyFile)
	if err != nil {
		return nil, &Problem{err.Error(), "each member that may send the action needs this file"}
	}
	var schedules nodeapi.Schedules
	if err := api.Call(ctx, "/v1/chain/get_producer_schedule", nil, &schedules); err != nil {
		return nil, unchecked(err)
	}
	for _, text := range slices.Concat(blockKeys, scheduledKeys(schedules)) {
		if hasKey(keys, text) {
			return nil, &Problem{fmt.Sprintf("%s contains a key that signs blocks", spec.KeyFile), ownKeyHint}
		}
	}
	actor, err := authority.Get(ctx, api, spec.Actor)
	switch {
	case errors.Is(err, nodeapi.ErrNoTable):
		return nil, &Problem{fmt.Sprintf("the chain has no account %s", spec.Actor), "check the permission's account"}
	case err != nil:
		return nil, unchecked(err)
	}
	return authorizingKey(actor, spec, keys)
}

func checkNames(spec fsm.ActionSpec) error {
	for _, name := range []string{spec.Account, spec.Name, spec.Actor, spec.Permission} {
		if _, err := nodeapi.Name(name).Value(); err != nil {
			return &Problem{err.Error(), "check the account, the name and the permission"}
		}
	}
	if authority.ControlsAccount(spec.Permission) {
		return &Problem{fmt.Sprintf("%s@%s controls the whole account", spec.Actor, spec.Permission), ownKeyHint}
	}
	return nil
}

func scheduledKeys(s nodeapi.Schedules) (keys []string) {
	producers := slices.Concat(s.Active.Producers, s.Pending.Producers)
	if s.Proposed != nil {
		producers = append(producers, s.Proposed.Producers...)
	}
	for _, p := range producers {
		keys = append(keys, p.Keys...)
	}
	return keys
}

// hasKey reports whether keys includes the private key for a public key in either format.
func hasKey(keys []*k1.PrivateKey, public string) bool {
	parsed, err := k1.ParsePublic(public)
	return err == nil && slices.ContainsFunc(keys, func(key *k1.PrivateKey) bool { return key.Public() == parsed })
}

// authorizingKey returns the key that may send the action as the actor.
func authorizingKey(actor authority.Account, spec fsm.ActionSpec, keys []*k1.PrivateKey) (*k1.PrivateKey, error) {
	level := spec.Actor + "@" + spec.Permission
	for _, key := range keys {
		if name := actor.ControlledBy(key.Public()); name != "" {
			return nil, &Problem{fmt.Sprintf("%s has a key of %s@%s", spec.KeyFile, spec.Actor, name), ownKeyHint}
		}
	}
	p, ok := actor.Permission(spec.Permission)
	if !ok {
		return nil, &Problem{
			fmt.Sprintf("the chain has no permission %s", level),
			fmt.Sprintf("create it with: cleos set account permission %s %s %s active",
				spec.Actor, spec.Permission, keys[0].Public()),
		}
	}
	if p.Links != nil && !actor.MaySend(spec.Permission, authority.Link{Account: spec.Account, Action: spec.Name}) {
		return nil, unlinkedProblem(spec)
	}
	for _, key := range keys {
		if weight := p.Authority.Weight(key.Public()); weight > 0 && weight >= p.Authority.Threshold {
			return key, nil
		}
	}
	return nil, &Problem{
		fmt.Sprintf("no key in %s satisfies %s alone", spec.KeyFile, level),
		fmt.Sprintf("compare %s with: cleos get account %s", keys[0].Public(), spec.Actor),
	}
}

func unlinkedProblem(spec fsm.ActionSpec) *Problem {
	return &Problem{
		fmt.Sprintf("%s@%s is not linked to %s::%s", spec.Actor, spec.Permission, spec.Account, spec.Name),
		fmt.Sprintf("link it with: cleos set action permission %s %s %s %s",
			spec.Actor, spec.Account, spec.Name, spec.Permission),
	}
}
