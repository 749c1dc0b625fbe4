package operations

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// round is the length of the schedule in these tests.
const round = 3 * box.WindowTime

// packaged is a cluster among three producers, whose members start one nodeos that a test can replace. With
// ROUNDTABLE_TEST_NODEOS, that is a real one.
type packaged struct {
	*sandbox
	nodeos, path, newTag string
}

func newPackaged(t *testing.T) packaged {
	t.Helper()
	given := os.Getenv("ROUNDTABLE_TEST_NODEOS")
	p := packaged{
		sandbox: layOut(t, drill.Options{Producers: 3, Nodeos: given}),
		nodeos:  cmp.Or(given, filepath.Join(built, drill.StandIn)),
	}
	version, err := exec.Command(p.nodeos, "--version").Output()
	box.Must(t, err)
	p.path, p.newTag = filepath.Join(p.Dir, "nodeos"), strings.TrimSpace(string(version))+"+new"
	p.install(p.sound())
	for _, m := range p.Members {
		box.EditConfig(t, m, map[string]string{`(?m)^path = .*`: fmt.Sprintf("path = %q", p.path)})
	}
	p.up()
	return p
}

// install replaces the program as a package manager does.
func (p packaged) install(script string) {
	kit.WriteFileMode(p.T, p.path+".new", script, 0o755)
	box.Must(p.T, os.Rename(p.path+".new", p.path))
}

func (p packaged) sound() string { return fmt.Sprintf("#!/bin/sh\nexec '%s' \"$@\"\n", p.nodeos) }

// diesWhenItProduces is a program that aborts as soon as its member's ledger has another signature.
func (p packaged) diesWhenItProduces() string {
	return fmt.Sprintf(`#!/bin/sh
case "$2" in %s/??/node/config)
	ledger=${2%%/node/config}/%s
	touch "$ledger"
	(tail -n 0 -f --pid=$$ "$ledger" | { read -r _ && kill -ABRT $$; }) >/dev/null 2>&1 &
esac
exec '%s' "$@"
`, p.Dir, filepath.Base(p.Ledgers()), p.nodeos)
}

func (p packaged) upgradeTo(script string) box.Request {
	p.layAll(p.newTag, func(*drill.Member) string { return script })
	return box.Upgrade(wire.UpgradeRequest{Tag: p.newTag})
}

func (p packaged) restartOnto(script string) box.Request {
	p.install(script)
	return box.Restart(wire.RestartRequest{Rolling: true})
}

func TestAProgramThatCannotProduceStopsNoNode(t *testing.T) {
	t.Parallel()
	p := newPackaged(t)
	before := p.baseline()
	silent := strings.TrimSpace(p.sound()) + " >/dev/null\n"
	for range 2 { // the first request may come before the members have noticed the file
		o := p.AwaitOperation(p.StartOperation(p.restartOnto(silent)), endTime)
		if o.Outcome != "failed" || !strings.Contains(o.Reason, "stdout is redirected") {
			t.Errorf("got %s, want it to fail for the program's stdout", box.OperationText(o))
		}
	}
	box.Must(t, os.Chmod(p.path, 0o644))
	o := p.AwaitOperation(p.StartOperation(box.Restart(wire.RestartRequest{Rolling: true})), endTime)
	if o.Outcome != "failed" || !strings.Contains(o.Reason, "does not run") {
		t.Errorf("got %s, want it to fail for a program that is not executable", box.OperationText(o))
	}
	if got := box.RestartedNodes(before.nodes, p.NodePIDs()); len(got) > 0 {
		t.Errorf("got restarts of %v, want none", got)
	}
	p.RunOperation(p.restartOnto(p.sound()), 2*endTime)
	p.CheckSlots(false)
}

func TestAProgramThatDiesWhenItProducesSparesANode(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(packaged, string) box.Request{
		"upgrade": packaged.upgradeTo, "replaced file": packaged.restartOnto,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPackaged(t)
			before := p.baseline()
			o := p.AwaitOperation(p.StartOperation(change(p, p.diesWhenItProduces())), 2*endTime)
			if o.Outcome != "failed" || !strings.Contains(o.Reason, "crashed with the new") {
				t.Errorf("got %s, want it to fail for the crash", box.OperationText(o))
			}
			ended := baseline{at: time.Now()}
			time.Sleep(round + box.WindowTime) // production must stay where it is
			p.AwaitHealthy()
			p.holds(before.holder, ended)
			if got := box.RestartedNodes(before.nodes, p.NodePIDs()); len(got) != 2 || slices.Contains(got, before.holder) {
				t.Errorf("got restarts of %v, want all but %s", got, before.holder)
			}
			missed := p.CheckSlots(true).MissedSlots
			t.Logf("%d slots missed: %s", len(missed), o.Reason)
			if got := box.Unexcused(t, missed); len(got) > 2 {
				t.Errorf("got the missed slots %v, want at most 2", got)
			}

			back := box.Upgrade(wire.UpgradeRequest{Tag: "genesis"})
			if o.Kind == "restart" {
				back = p.restartOnto(p.sound())
			}
			p.First = drill.SlotNow()
			p.RunOperation(back, 2*endTime)
			p.CheckSlots(false)
		})
	}
}

func TestAGoodVersionCostsNoSlot(t *testing.T) {
	t.Parallel()
	p := newPackaged(t)
	o := p.RunOperation(p.upgradeTo(p.sound()), 2*endTime)
	took := box.RanDuring(box.PeriodOf(t, o))
	t.Logf("%s, %d slots missed", took.Round(time.Second), len(p.CheckSlots(false).MissedSlots))
}
