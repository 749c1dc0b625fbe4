package operations

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
	"roundtable/test/setup"
)

// rolloutTime is the limit for a rollout to three members, including the time until the change is noticed.
const rolloutTime = 60 * time.Second

// template is a member's file with lines of config.ini.
func template(m *drill.Member) string { return filepath.Join(m.Home, "template", "config.ini") }

const stepTimeout = `step_timeout = "30s"`

// withTemplates creates a sandbox whose members each have a template, and a setting in [upgrade].
func withTemplates(t *testing.T, setting string) *sandbox {
	b := layOut(t, drill.Options{})
	for _, m := range b.Members {
		box.Must(t, os.Mkdir(filepath.Dir(template(m)), 0o700))
		kit.WriteFile(t, template(m), "# nothing yet\n")
	}
	b.Configure(func(m *drill.Member) string { return fmt.Sprintf("config_template = %q\n", template(m)) },
		func(*drill.Member) string { return upgrades(setting) })
	return b
}

// rollouts returns the cluster's rollouts, oldest first.
func (b *sandbox) rollouts() []wire.Operation { return b.Operations("rollout") }

// rolled waits for the end of the next automatic rollout; before is the number of earlier ones.
func (b *sandbox) rolled(before int) wire.Operation {
	b.T.Helper()
	var o wire.Operation
	b.Eventually(rolloutTime, "a rollout", func(context.Context) error {
		list := b.rollouts()
		if len(list) <= before {
			return fmt.Errorf("there are %d", len(list))
		}
		if o = list[before]; o.Ended == "" {
			return box.ProgressError(o)
		}
		return nil
	})
	return o
}

// patch changes the cluster's configuration, and lets an overlay drop lines.
func (b *sandbox) patch(p wire.ConfigPatch) {
	b.T.Helper()
	box.Call(b.T, func(ctx context.Context, p wire.ConfigPatch, opts ...client.Option) (wire.ConfigSet, error) {
		return b.API().UpdateSettings(ctx, p, append(opts, client.Confirm(wire.ConfirmAny))...)
	}, p)
}

// has returns the members whose nodes were started with a line in their config.ini.
func (b *sandbox) has(line string) (ids []string) {
	b.T.Helper()
	for _, m := range b.Members {
		if strings.Contains(kit.ReadFile(b.T, filepath.Join(m.Home, "node", "config", "config.ini")), line) {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// allOf fails unless a rollout reached all members in the right order.
func (b *sandbox) allOf(o wire.Operation, before baseline, line string) {
	b.T.Helper()
	if o.Outcome != "done" || len(o.Done) != len(b.Members) {
		b.T.Fatalf("the rollout is %s, through: %v: %s", o.Outcome, o.Done, box.OperationText(o))
	}
	if last := o.Done[len(o.Done)-1]; last != before.holder {
		box.ErrorUnlessStalledAt(b.T, b.Failovers(before.at), "%s held, and %s was the last one", before.holder, last)
	}
	b.AwaitHealthy()
	if got := box.RestartedNodes(before.nodes, b.NodePIDs()); len(got) != len(b.Members) {
		b.T.Errorf("only %v were restarted", got)
	}
	if got := b.has(line); len(got) != len(b.Members) {
		b.T.Errorf("only %v have %q", got, line)
	}
}

// rename replaces a file like an editor: by renaming another one.
func rename(t *testing.T, file, text string) {
	t.Helper()
	kit.WriteFile(t, file+".swp", setup.Template(file, text))
	box.Must(t, os.Rename(file+".swp", file))
}

// TestRollout: a changed configuration reaches all members, one after another, the lease holder last and after a handoff: by the API, and by
// files replaced in all usual ways. A bad one stops at the first member, which returns to its previous configuration. No slot is missed.
func TestRollout(t *testing.T) {
	t.Parallel()
	b := withTemplates(t, stepTimeout)
	b.up()
	n := 0 // number of rollouts so far
	wait := func(b *sandbox) wire.Operation {
		b.T.Helper()
		n++
		return b.rolled(n - 1)
	}
	t.Run("an overlay", func(t *testing.T) {
		b := b.in(t)
		before := b.baseline()
		b.patch(wire.ConfigPatch{Overlay: new("max-clients = 31\n")})
		b.allOf(wait(b), before, "max-clients = 31")
	})
	t.Run("a bad overlay", func(t *testing.T) {
		b := b.in(t)
		before := b.baseline()
		b.patch(wire.ConfigPatch{Overlay: new("no-such-option-at-all = 1\n")})
		o := wait(b)
		b.stopsAtTheFirst(o, before)
		if got := b.has("max-clients = 31"); len(got) != len(b.Members) {
			t.Errorf("only %v have the overlay from before", got)
		}
		if config, err := b.API().Settings(t.Context()); err != nil || strings.Contains(config.Overlay, "no-such-option") {
			t.Errorf("the bad overlay stays: %q, %v", config.Overlay, err)
		}
	})
	t.Run("files that are renamed", func(t *testing.T) {
		b := b.in(t)
		before := b.baseline()
		for _, m := range b.Members {
			rename(t, template(m), "net-threads = 3\n")
		}
		b.allOf(wait(b), before, "net-threads = 3")
	})
	t.Run("a bad file", func(t *testing.T) {
		b := b.in(t)
		before := b.baseline()
		for _, m := range b.Members {
			rename(t, template(m), "another-option-that-is-none = 1\n")
		}
		b.stopsAtTheFirst(wait(b), before)
		for _, m := range b.Members { // fixed by the operator
			rename(t, template(m), "net-threads = 3\n")
		}
	})
	t.Run("the one that was restarted last takes over", func(t *testing.T) {
		b := b.in(t)
		before := b.baseline()
		b.patch(wire.ConfigPatch{TakeOver: new(true), Overlay: new("max-clients = 32\n")})
		o := wait(b)
		b.allOf(o, before, "max-clients = 32")
		b.holds(o.Done[len(o.Done)-1], before)
	})
	b.AwaitHealthy()
	b.CheckSlots(false)
}

// stopsAtTheFirst fails if a bad configuration stopped more than the first standby's node.
func (b *sandbox) stopsAtTheFirst(o wire.Operation, before baseline) {
	b.T.Helper()
	if o.Outcome != "failed" || len(o.Done) != 0 || len(o.Undone) != 1 {
		b.T.Fatalf("the rollout is %s, through: %v, rolled back: %v: %s", o.Outcome, o.Done, o.Undone, box.OperationText(o))
	}
	if o.Undone[0] == before.holder {
		box.ErrorUnlessStalledAt(b.T, b.Failovers(before.at), "it began with the lease holder, %s", before.holder)
	}
	if text := box.OperationText(o); !strings.Contains(text, "254") || !strings.Contains(text, "option") {
		b.T.Errorf("it does not say why nodeos ended: %s", text)
	}
	b.AwaitHealthy()
	if got := box.RestartedNodes(before.nodes, b.NodePIDs()); !slices.Equal(got, o.Undone) {
		b.T.Errorf("%v were restarted, %v was rolled back", got, o.Undone)
	}
	b.holds(before.holder, before)
	b.T.Log(box.OperationText(o))
}

// TestMountedConfig: a template mounted like a ConfigMap, behind two symbolic links of which one is replaced, is rolled out.
func TestMountedConfig(t *testing.T) {
	t.Parallel()
	b := layOut(t, drill.Options{})
	folder := func(m *drill.Member) string { return filepath.Join(m.Home, "mounted") }
	mount := func(m *drill.Member, version, text string) {
		t.Helper()
		dir := filepath.Join(folder(m), version)
		box.Must(t, os.MkdirAll(dir, 0o700))
		kit.WriteFile(t, filepath.Join(dir, "config.ini"), setup.Template(filepath.Join(folder(m), "config.ini"), text))
		box.Must(t, os.Symlink(version, filepath.Join(folder(m), "..data_tmp")))
		box.Must(t, os.Rename(filepath.Join(folder(m), "..data_tmp"), filepath.Join(folder(m), "..data")))
	}
	for _, m := range b.Members {
		mount(m, "..2026_11_21", "# nothing yet\n")
		box.Must(t, os.Symlink(filepath.Join("..data", "config.ini"), filepath.Join(folder(m), "config.ini")))
	}
	b.Configure(func(m *drill.Member) string {
		return fmt.Sprintf("config_template = %q\n", filepath.Join(folder(m), "config.ini"))
	}, nil)
	b.up()
	before := b.baseline()
	for _, m := range b.Members {
		mount(m, "..2026_11_22", "net-threads = 5\n")
		box.Must(t, os.RemoveAll(filepath.Join(folder(m), "..2026_11_21")))
	}
	b.allOf(b.rolled(0), before, "net-threads = 5")
	b.CheckSlots(false)
}
