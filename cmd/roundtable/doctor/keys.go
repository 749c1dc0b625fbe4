package doctor

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"roundtable/chain/authority"
	"roundtable/internal/redact"
	"roundtable/node/attach"
	"roundtable/node/finalizer"
	"roundtable/node/gate"
	"roundtable/node/local"
	"roundtable/node/nodeapi"
)

// checkSigner reads the signer's public keys without requesting a signature.
func (e *exam) checkSigner(ctx context.Context) {
	l := e.checkFor("signer", "")
	s := e.cfg.Signer
	if e.skipIfInvalid(l, "signer.kind", "signer.key_file", "signer.url") {
		return
	}
	if s.Kind == "keosd" {
		keosd, err := gate.NewKeosdSigner(ctx, s.URL, requestTimeout)
		if err != nil {
			l.failWith(err, "start keosd, unlock its wallet, and check signer.url")
			return
		}
		e.keys = keosd.Keys()
		l.ok("keosd has %s", strings.Join(e.keys, ", "))
		return
	}
	if err := redact.CheckPath(s.KeyFile); err != nil {
		l.fail("set it to the file with the producer's private key", "signer.key_file: %v", err)
		return
	}
	file, err := gate.NewFileSigner(s.KeyFile)
	if err != nil {
		l.failWith(err, "put the producer's private key into "+s.KeyFile)
		return
	}
	e.keys = file.Keys()
	l.ok("%s has the private key of %s", s.KeyFile, strings.Join(e.keys, ", "))
}

// checkSigningKey compares the signer's keys with each producer's keys on chain.
func (e *exam) checkSigningKey(ctx context.Context) {
	l := e.checkFor("signing key", "")
	accounts := e.cfg.Node.Producers
	if !e.checkClusterAccounts(l) {
		return
	}
	if len(e.keys) == 0 {
		l.unknown("the signer has no keys to compare")
		return
	}
	if e.chain.api == nil {
		l.unknown("%s", e.chain.unusableReason())
		return
	}
	schedules, err := e.chain.api.Schedule(ctx)
	if err != nil {
		l.unknown("%v", err)
		return
	}
	for _, account := range accounts {
		e.checkAccount(ctx, account, schedules)
	}
}

// checkClusterAccounts reports each account of the cluster that this member does not sign for. That is only a warning,
// since an account is removed from the members first. It returns false if the member signs for none of them.
func (e *exam) checkClusterAccounts(l line) bool {
	if e.cluster == nil {
		return true
	}
	own := e.cfg.Node.Producers
	wanted := e.cluster.Producers
	lacking := slices.DeleteFunc(slices.Clone(wanted), func(name string) bool { return slices.Contains(own, name) })
	if len(wanted) > 0 && len(lacking) == len(wanted) {
		l.fail("correct cluster.producers", "this member signs for %s, but the cluster signs for %s",
			strings.Join(own, ", "), strings.Join(wanted, ", "))
		return false
	}
	for _, account := range lacking {
		e.checkFor(l.name, account).warn("add it to cluster.producers, unless you are removing it from the cluster",
			"the cluster signs for it, but this member does not, and as the holder would miss its windows")
	}
	return true
}

func (e *exam) checkAccount(ctx context.Context, account string, schedules nodeapi.Schedules) {
	const fix = "give the signer that private key, or register the signer's key (regproducer)"
	l := e.checkFor("signing key", account)
	var registered []nodeapi.Producer
	registration, found, readErr := e.chain.api.Registration(ctx, account)
	unregistered := !found && registration.Name != ""
	keysKnown := !slices.Contains(registration.Keys, "") // the contract's table may omit them
	if found && keysKnown {
		registered = append(registered, registration)
	}
	switch keyErr := attach.CheckKeys(e.keys, []string{account}, &schedules, registered); {
	case keyErr != nil && e.chain.stale != "":
		// The node may be catching up, or this key mismatch may have halted the chain.
		l.warn(fix, "%v; but %s", keyErr, e.chain.stale)
	case keyErr != nil:
		l.fail(fix, "%v", keyErr)
	case e.chain.stale != "":
		l.unknown("%s", e.chain.stale)
	case readErr != nil:
		l.unknown("its registration cannot be read: %v", readErr)
	case unregistered:
		l.warn("once it can produce, send regproducer", "it is not registered, so the chain takes it out of the schedule")
	case slices.Contains(schedules.Active.Names(), account):
		l.ok("the signer has its key in schedule %d", schedules.Active.Version)
	case found && !keysKnown:
		l.unknown("it is not in the active schedule, and its registration does not show its keys")
	case found:
		l.ok("the signer has its registered key; the account is not in the active schedule")
	default:
		l.warn("correct cluster.producers, or register the account (regproducer)",
			"it is neither in the active schedule nor a registered producer")
	}
}

func (e *exam) checkFinalizer(ctx context.Context) {
	var keys []string
	if e.nodePreview != nil {
		keys = e.nodePreview.BLSKeys
	}
	if len(keys) > 0 {
		e.checkFinalizerKeys()
	}
	l := e.checkFor("finalizer", "")
	c := e.cfg.Finalizer
	if c.KeyFile == "" || e.skipIfInvalid(l, "finalizer.key_file", "finalizer.account", "finalizer.permission") {
		return
	}
	const fix = "see finalizer.md"
	activator, err := local.OpenFinalizer(c, e.chain.api)
	switch {
	case err != nil:
		l.failWith(err, fix)
		return
	case e.nodePreview == nil:
		l.unknown("nodeos' configuration is invalid")
		return
	case len(keys) == 0:
		l.warn("add a signature-provider with its own BLS key to "+finalizer.File,
			"[finalizer] is set, but this node has no finalizer key, so it cannot take over the votes")
		return
	case e.chain.unusableReason() != "":
		l.unknown("%s", e.chain.unusableReason())
		return
	}
	var unregistered []string
	var problem string
	if e.chain.own {
		unregistered, problem, err = activator.Check(ctx, keys)
	} else {
		unregistered, problem, err = local.CheckFinalizerAt(ctx, e.chain.api, c, keys)
	}
	switch permission := c.Account + "@" + c.Permission; {
	case problem != "" && problem != authority.FinalizerKeyControlsAccount:
		l.fail(fix, "%s", problem)
		if len(unregistered) == 0 {
			return
		}
		fallthrough
	case len(unregistered) > 0:
		l.fail(e.registerCommand(unregistered[0]), "%s is not registered for %s", unregistered[0], c.Account)
	case problem != "":
		l.warn("give "+permission+" a key of its own; "+fix, "%s", problem)
		if err != nil {
			l.unknown("%v", err)
		}
	case err != nil:
		l.unknown("%v", err)
	case e.chain.own:
		l.ok("%s can activate this node's registered key", permission)
	default:
		l.unknown("finalizer.key_file has the key of %s, but only this member's node can try actfinkey", permission)
	}
}

func (e *exam) registerCommand(key string) string {
	proof := cmp.Or(finalizer.Proofs(e.cfg.Manager.Home, e.cfg.Node.ConfigTemplate)[key], "PROOF_OF_POSSESSION")
	return fmt.Sprintf(`cleos push action eosio regfinkey '["%[1]s","%[2]s","%[3]s"]' -p %[1]s@active`,
		e.cfg.Finalizer.Account, key, proof)
}

// checkFinalizerKeys checks that no other node votes with this node's keys.
func (e *exam) checkFinalizerKeys() {
	l := e.checkFor("finalizer key", "")
	for _, key := range e.nodePreview.BLSKeys {
		if finalizer.StatusOf(e.cfg.Manager.Home, key) == finalizer.InUse {
			l.fail(finalizer.InUseHint(e.cfg.Manager.Home, key, e.nodePreview.BLSKeys),
				"another node has voted with %s..., so this one runs without it", finalizer.Short(key))
			return
		}
	}
	if e.cluster == nil {
		l.unknown("no other member answered, so duplicate BLS keys cannot be ruled out%s", because(e.silence))
		return
	}
	others := map[string]string{}
	for member, keys := range e.cluster.FinalizerKeys {
		for _, key := range keys {
			if member != e.cfg.Manager.ID {
				others[key] = member
			}
		}
	}
	if err := e.nodePreview.CheckFinalizerKeys(others); err != nil {
		l.failWith(err, "")
		return
	}
	for _, key := range e.nodePreview.BLSKeys {
		runs := slices.Contains(e.cluster.FinalizerKeys[e.cfg.Manager.ID], key)
		if !runs && !finalizer.StatusOf(e.cfg.Manager.Home, key).Usable() {
			l.unknown("the node will get %s... once the chain shows that no other node votes with it", finalizer.Short(key))
			return
		}
	}
	l.ok("no other member has reported %.24s...", e.nodePreview.BLSKeys[0])
}
