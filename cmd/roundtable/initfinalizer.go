package main

import (
	"context"
	"slices"
	"time"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/setup"
	"roundtable/internal/clock"
	"roundtable/internal/instance"
	"roundtable/node/finalizer"
)

// How long init --start waits for a node's finalizer keys.
const (
	keyCheckTimeout   = 3 * time.Minute // for the check that no other node uses them (one round)
	keyRestartTimeout = time.Minute     // for the node to restart after that
)

// awaitReadyWithKeys is like awaitReady, but also waits until the node uses the home's finalizer keys.
func awaitReadyWithKeys(ctx context.Context, con *console, home string) (wire.Overview, error) {
	keys, err := setup.FinalizerKeys(home)
	if err != nil {
		return wire.Overview{}, err
	}
	var waitingSince, lastUncheckedAt time.Time
	for {
		o, err := awaitReady(ctx, con, home)
		i := slices.IndexFunc(keys, func(key string) bool { return !slices.Contains(o.FinalizerKeys[o.Member], key) })
		if err != nil {
			return o, err
		}
		if i < 0 {
			generated, _ := finalizer.Generated(home)
			for _, key := range uncheckedKeys(o, keys, generated.Key) {
				con.err.Line("warning: cannot tell from the chain whether another node has the finalizer key %s... "+
					"while the key is inactive. Delete it from any other node", finalizer.Short(key))
			}
			return o, nil
		}
		key := finalizer.Short(keys[i]) + "..."
		flag := instance.Flag(home)
		switch standing := finalizer.StatusOf(home, keys[i]); {
		case standing == finalizer.InUse:
			return o, exit.New(exit.Failed,
				"another node has voted with the finalizer key "+key+", so this member runs without it",
				"delete that key's line from your "+finalizer.Source(home, keys[i])+
					" and run this command again, which generates a new key if none is left; "+
					"or stop the other node for good, and run: roundtable finalizer reset"+flag)
		case waitingSince.IsZero():
			waitingSince = con.now()
			lastUncheckedAt = con.now()
			con.printf("Waiting for the node to get the finalizer key %s, unless another node votes with it.", key)
			con.printf("If finality needs this key and no other node has it, run: roundtable finalizer reset%s", flag)
		case !standing.Usable() && con.now().Sub(waitingSince) < keyCheckTimeout:
			lastUncheckedAt = con.now()
		case !standing.Usable(), con.now().Sub(lastUncheckedAt) > keyRestartTimeout:
			return o, exit.New(exit.Failed, "the member is still running without the finalizer key "+key,
				"see roundtable status"+flag+", then run this command again")
		}
		if err := clock.Sleep(ctx, time.Second); err != nil {
			return o, err
		}
	}
}

// uncheckedKeys returns the operator-supplied keys that are not known to be active.
func uncheckedKeys(o wire.Overview, keys []string, generated string) []string {
	return slices.DeleteFunc(slices.Clone(keys), func(key string) bool {
		return key == generated || (o.Finality != nil && o.Finality.Key == key)
	})
}
