package update

import (
	"context"
	"fmt"
	"slices"

	"roundtable/internal/logkey"
	"roundtable/node"
	"roundtable/node/finalizer"
	"roundtable/node/nodeapi"
)

// A configuration that omits one of the node's finalizer keys is rejected, unless the chain shows that the key is not
// registered, or the operator has marked it as retired and the chain shows that it is not active.

// removedKeys holds the on-chain status of removed keys. Updater.mu guards it.
type removedKeys struct {
	missing    []string        // keys missing from the configuration on disk
	registered map[string]bool // by key, according to the chain; absent if unknown
	active     map[string]bool // by key: in the active or pending finalizer policy; absent if unknown
}

// guardedKeys returns the keys that the node has run with and could still vote with. The caller holds u.mu.
func (u *Updater) guardedKeys() []string {
	keys := finalizer.Keys(u.permittedConfig().Template)
	if len(keys) == 0 || u.configs.Worked == "" {
		return nil
	}
	worked, err := u.configs.get(u.configs.Worked)
	if err != nil {
		worked = u.adopted
	}
	_, lost := u.votes.lostReason(u.voteLayout(), keys)
	return slices.DeleteFunc(keys, func(key string) bool {
		return !slices.Contains(finalizer.Keys(worked.Template), key) || slices.Contains(lost, key) ||
			u.configs.Others[key] != ""
	})
}

// rescueGeneratedKey preserves the key that init generated if a new template omits it. The caller holds u.mu.
func (u *Updater) rescueGeneratedKey() {
	home := u.Config().Manager.Home
	if generated, ok := finalizer.Generated(home); !ok || !slices.Contains(u.guardedKeys(), generated.Key) {
		return
	}
	next, _, err := u.template()
	if err != nil {
		return // reported when the configuration is read
	}
	line := finalizer.Dropped(home, u.adopted.Template, next)
	if line == "" {
		return
	}
	if err := finalizer.Rescue(home, line); err != nil {
		u.Log.Warn("cannot keep the finalizer key that is missing from the new template", logkey.Err, err)
	}
}

// checkRemovedKeys rejects a configuration that would remove a registered key from the node. The caller holds u.mu.
func (u *Updater) checkRemovedKeys(next configuration) error {
	u.removed.missing = slices.DeleteFunc(u.guardedKeys(), func(key string) bool {
		return slices.Contains(finalizer.Keys(next.Template), key) || finalizer.IsGivenUp(next.Template, key)
	})
	if len(u.removed.missing) == 0 {
		u.removed = removedKeys{}
	}
	for _, key := range u.removed.missing {
		if finalizer.IsRetired(next.Template, key) {
			if err := u.removed.checkRetired(key); err != nil {
				return err
			}
			continue
		}
		verb := "is"
		if registered, known := u.removed.registered[key]; !known {
			verb = "may be"
		} else if !registered {
			continue
		}
		return &node.ConfigError{
			Key:  "signature-provider",
			Text: fmt.Sprintf("the finalizer key %s... is missing, and %s registered", finalizer.Short(key), verb),
			Hint: fmt.Sprintf("copy its line back from the node's config.ini; or, to remove the key, add the line %q",
				finalizer.RetireLine(key)),
		}
	}
	return nil
}

// checkRetired rejects the removal of a key whose votes may still count.
func (r removedKeys) checkRetired(key string) error {
	verb := "is still"
	if active, known := r.active[key]; !known {
		verb = "may still be"
	} else if !active {
		return nil
	}
	return &node.ConfigError{
		Key:  "signature-provider",
		Text: fmt.Sprintf("the retired finalizer key %s... %s active", finalizer.Short(key), verb),
		Hint: fmt.Sprintf("activate another key with actfinkey; or, to give up its votes, add %q to the retire comment",
			finalizer.EvenIfActive),
	}
}

// removesKeys reports whether the configuration on disk removes a key, so that its validity depends on the chain.
func (u *Updater) removesKeys() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return len(u.removed.missing) > 0
}

// checkDiskAndChain queries the chain about keys missing from the configuration on disk, then calls checkDisk.
func (u *Updater) checkDiskAndChain(ctx context.Context) {
	u.mu.Lock()
	var missing []string
	if next, _, err := u.read(u.configs.Overlay, u.adopted, version{}); err == nil {
		_ = u.checkRemovedKeys(next) // checkDisk reports it
		missing = u.removed.missing
	}
	u.mu.Unlock()
	registered, active := u.queryRegistered(ctx, missing)
	u.mu.Lock()
	u.removed.registered = registered
	u.removed.active = active
	u.mu.Unlock()
	u.checkDisk()
}

// queryRegistered returns whether each key is registered and active, omitting keys whose status is unknown.
func (u *Updater) queryRegistered(ctx context.Context, keys []string) (registered, active map[string]bool) {
	if len(keys) == 0 {
		return nil, nil
	}
	sample, err := u.sampleVotes(ctx)
	if err != nil {
		return nil, nil
	}
	return standingOnChain(ctx, u.Node.Client, sample, keys)
}

// standingOnChain is queryRegistered for a sample of a node's votes.
func standingOnChain(
	ctx context.Context, client *nodeapi.Client, sample finalizer.Sample, keys []string,
) (registered, active map[string]bool) {
	if !sample.InSync() {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, chainTimeout)
	defer cancel()
	table, err := finalizer.Registered(ctx, client, "")
	registered = map[string]bool{}
	active = map[string]bool{}
	for _, key := range keys {
		active[key] = sample.InPolicy(key)
		switch {
		case active[key] || table[key]:
			registered[key] = true
		case err == nil && (table != nil || sample.Active == nil): // another contract may keep its finalizers elsewhere
			registered[key] = false
		}
	}
	return registered, active
}
