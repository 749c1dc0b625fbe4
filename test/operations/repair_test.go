package operations

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/test/box"
)

// allUp returns an error until every member's manager and node are running.
func (b *sandbox) allUp(context.Context) error {
	for _, m := range b.Members {
		if _, err := b.NodePID(m); err != nil || !m.Running() {
			return fmt.Errorf("%s: manager runs: %v, node: %w", m.ID, m.Running(), err)
		}
	}
	return nil
}

// powerOff kills all processes. The chain has one producer, so each block is irreversible at once, and one that only
// its signer has would split the chain permanently. The holder therefore dies first, and its last block arrives.
func (b *sandbox) powerOff() {
	b.T.Helper()
	box.Must(b.T, b.KillManager(b.Get(b.View().Holder())))
	for killed := time.Now(); box.Ran(killed) < 200*time.Millisecond; { // well before a failover
		time.Sleep(20 * time.Millisecond)
	}
	box.Must(b.T, b.Kill())
}

// powerCycle kills all processes and restarts the managers.
func (b *sandbox) powerCycle() {
	b.T.Helper()
	b.powerOff()
	box.Must(b.T, b.Start())
}

// TestPowerCycle: all machines lose power while a configuration with which no node starts is waiting for its rollout.
func TestPowerCycle(t *testing.T) {
	t.Attr("ci", "safety")
	t.Parallel()
	b := withTemplates(t, `rollout = "manual"`)
	power := box.NewPower(b.Box)
	b.up()
	power.Sync() // the setup's files
	t.Run("an overlay that is not proved is not taken", func(t *testing.T) {
		b := b.in(t)
		b.patch(wire.ConfigPatch{Overlay: new("no-such-option-at-all = 1\n")})
		b.Eventually(20*time.Second, "the members know of it", func(context.Context) error {
			for _, m := range b.Members {
				text, err := os.ReadFile(filepath.Join(m.Home, "configs", "kept.json"))
				if err != nil || !strings.Contains(string(text), "no-such-option") {
					return fmt.Errorf("%s does not: %w", m.ID, err)
				}
			}
			return nil
		})
		power.CutAll()
		box.Must(t, b.Start())
		b.Eventually(time.Minute, "all nodes run", b.allUp)
		if ids := b.has("no-such-option-at-all"); len(ids) > 0 {
			t.Errorf("%v were started with what nobody proved", ids)
		}
		b.AwaitHealthy()
		b.patch(wire.ConfigPatch{Overlay: new("")})
	})
	t.Run("templates that their operators fix", func(t *testing.T) {
		b := b.in(t)
		for _, m := range b.Members {
			rename(t, template(m), "no-such-option-at-all = 1\n")
		}
		power.Sync() // the operator's edits
		power.CutAll()
		box.Must(t, b.Start())
		b.Eventually(time.Minute, "each was started with its own template", func(context.Context) error {
			if ids := b.has("no-such-option-at-all"); len(ids) < len(b.Members) {
				return fmt.Errorf("only %v", ids)
			}
			return nil
		})
		for _, m := range b.Members {
			rename(t, template(m), "net-threads = 3\n")
		}
		b.Eventually(2*time.Minute, "all nodes run with the fixed template", func(ctx context.Context) error {
			// A node that cannot start also runs for a moment.
			if ids := b.has("net-threads = 3"); len(ids) < len(b.Members) {
				return fmt.Errorf("only %v have it", ids)
			}
			return b.allUp(ctx)
		})
		b.AwaitOverview("a lease holder", func(o drill.Overview) bool { return o.Holder() != "" })
	})
}

// TestOneFinalizerKeyOnTwoNodes copies a template with a finalizer key. No manager exits because of it, and at most one node uses the key.
func TestOneFinalizerKeyOnTwoNodes(t *testing.T) {
	t.Attr("ci", "safety")
	t.Parallel()
	b := withTemplates(t, stepTimeout)
	// The stand-in does not support BLS keys.
	script := tell(now) + fmt.Sprintf("cp \"$2/config.ini\" \"$2/config.was\"\nsed -i '/PUB_BLS/d' \"$2/config.ini\"\nexec '%s' --sim-version %s \"$@\"\n", filepath.Join(built, "simnodeos"), now)
	for _, m := range b.Members {
		box.Must(t, os.RemoveAll(filepath.Join(m.Home, "versions", "genesis")))
		b.lay(m, "genesis", script)
	}
	b.up()
	holder := b.View().Holder()
	for _, m := range b.Members {
		if m.ID != holder {
			rename(t, template(m), "signature-provider = PUB_BLS_aaaa=KEY:PVT_BLS_bbbb\n")
		}
	}
	o := b.rolled(0)
	if text := box.OperationText(o); !strings.Contains(text, "PUB_BLS_aaaa is the finalizer key of ") || strings.Contains(text, "PVT_BLS") {
		t.Errorf("the rollout: %s", text)
	}
	b.powerCycle()
	b.Eventually(time.Minute, "all nodes run", b.allUp)
	var with []string
	for _, m := range b.Members {
		_ = filepath.WalkDir(m.Home+"/", func(path string, _ os.DirEntry, err error) error {
			if err == nil && filepath.Base(path) == "config.was" {
				if text, err := os.ReadFile(path); err == nil && strings.Contains(string(text), "PUB_BLS_aaaa") {
					with = append(with, m.ID)
				}
			}
			return nil
		})
	}
	if len(with) != 1 {
		t.Errorf("%v have the key", with)
	}
}
