package update

import (
	"cmp"
	"context"
	"slices"

	"roundtable/cluster/health"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/logkey"
	"roundtable/node"
	"roundtable/node/local"
)

// signerKeys returns the keys whose signatures nodeos requests from the gate.
//
// For an external signer, these are the previous configuration's keys plus those that the signer reports now. None is
// removed, because a locked wallet's keys are not reported, and an extra key does no harm.
//
// For a key file, they are the keys added since the manager started; the others are in u.Settings. Keys added under an
// earlier manager are kept as long as they are in the file, so that a new manager does not see a configuration change.
func (u *Updater) signerKeys(previous configuration) []string {
	keys, remote := u.Node.RemoteKeys()
	if remote {
		keys = append(keys, previous.Keys...)
	} else {
		removed := func(key string) bool { return !slices.Contains(u.Settings.Keys, key) }
		keys = append(u.Node.AddedKeys(), slices.DeleteFunc(slices.Clone(previous.Keys), removed)...)
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// signingKeys returns the keys for the signature-provider lines, given the keys in roundtable's settings.
func (c configuration) signingKeys(settings []string) []string {
	if len(c.Keys) > 0 && slices.Contains(settings, local.UnknownKey) {
		return c.Keys
	}
	added := slices.DeleteFunc(slices.Clone(c.Keys), func(key string) bool { return slices.Contains(settings, key) })
	return slices.Concat(settings, added)
}

// noteSignerKeys records the signer's keys, and reports whether it has gained one since the last call. The
// configuration on disk then differs from the node's, and is rolled out.
func (u *Updater) noteSignerKeys() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	before := u.lastSignerKeys
	u.lastSignerKeys = u.signerKeys(u.adopted)
	return !slices.Equal(before, u.lastSignerKeys)
}

// restartForKeys restarts a node that cannot sign until it is started with the signer's new key. A rollout would come
// too late or never: it needs another member to produce meanwhile, and all members may lack the key. Other
// configuration changes still wait for their rollout.
func (u *Updater) restartForKeys(ctx context.Context, s *fsm.State) {
	c := u.Config()
	if !u.Node.NeedsRestartToSign() || c.Upgrade.Rollout != config.RolloutAuto {
		return
	}
	inMaintenance := s.Cluster.Maintenance || s.Members[c.Manager.ID].Maintenance
	if inMaintenance || slices.ContainsFunc(s.RunningOperations(), fsm.Operation.Disruptive) {
		return
	}
	if !u.Node.Changing.TryLock() {
		return
	}
	defer u.Node.Changing.Unlock()
	u.mu.Lock()
	conf := u.adopted
	adopted := u.configs.Adopted
	// A key that this manager found at its start is in u.Settings, so an inherited node lacks it whatever the hash. A node
	// that must not sign for another reason still waits for its rollout.
	inherited := u.outdated && u.Node.Problems()&health.NodeOutdated == 0
	conf.Keys = u.signerKeys(conf)
	hash, err := u.configs.put(conf)
	u.mu.Unlock()
	if err == nil && (hash != adopted || inherited) {
		u.Log.Info("restarting the node, which cannot sign without the signer's new key", "config", hash)
		err = u.become(ctx, "", hash, func(int, string) {})
	}
	if err != nil && ctx.Err() == nil {
		u.Log.Warn("cannot restart the node with the signer's new key", logkey.Err, err)
	}
}

// publishKeys determines the signing keys for the next start, and records them in u.Node. The caller holds u.mu.
func (u *Updater) publishKeys() error {
	if err := u.adoptFirstKeys(); err != nil {
		return err
	}
	u.Node.Provide(u.adopted.signingKeys(u.Settings.Keys))
	return nil
}

// adoptFirstKeys blocks the node's start until an external signer first lists its keys, then adds them to the selected
// configuration. The caller holds u.mu.
func (u *Updater) adoptFirstKeys() error {
	if _, remote := u.Node.RemoteKeys(); !remote || len(u.adopted.Keys) > 0 {
		return nil
	}
	why := func() string {
		if keys, _ := u.Node.RemoteKeys(); len(keys) > 0 {
			return ""
		}
		return cmp.Or(u.Node.SignerProblem(), "its signer has not listed its keys yet")
	}
	if text := why(); text != "" {
		return &node.HeldError{Cause: node.CauseSignerAway, Text: text, Why: why}
	}
	conf := u.adopted
	conf.Keys = u.signerKeys(conf)
	return u.amend(conf)
}
