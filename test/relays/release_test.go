package relays

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"roundtable/chain"
	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// The relays are the producers' only way to the chain, so a gap in their service would cost slots.
func TestRollsRelaysInFrontOfProducers(t *testing.T) {
	t.Attr("ci", "releases")
	b := box.New(t, built, drill.Options{Nodeos: realNodeos, Producers: 3, Savanna: true})
	program := filepath.Join(b.Dir, "relay-manager")
	install := func(from string) {
		box.Must(t, os.Rename(kit.WriteFileMode(t, program+".new", kit.ReadFile(t, from), 0o755), program))
	}
	old, current := box.BuildAt(t, built, box.NewestRelease), filepath.Join(built, "roundtable")
	install(old)
	r1, r2 := putBehindRelaysRunning(b, program)
	r2.create(b, r1, fromGenesis(b), "--join", regexp.MustCompile(`rtj\S+`).FindString(r1.command("members add r2")))
	r2.start()
	r2.awaitHealth("ready")
	b.Up()

	b.First = drill.SlotNow() + 1
	awaitRound := func() {
		end := drill.SlotNow() + 3*chain.WindowSlots
		b.Eventually(patience, "a round of the schedule", func(context.Context) error {
			if now := drill.SlotNow(); now < end {
				return fmt.Errorf("got slot %d, want %d", now, end)
			}
			return nil
		})
	}
	for _, next := range []string{current, old, current} {
		install(next)
		for _, r := range []*relay{r1, r2} {
			r1.awaitStatus(`serving +r1, r2`)
			pid := r.nodePID()
			t.Log(r.command("reload"))
			r.awaitHealth("synced")
			awaitRound()
			if got := r.nodePID(); got != pid {
				t.Errorf("nodeos of %s: got pid %d, want %d", r.id, got, pid)
			}
		}
	}
	t.Log(r1.command("cluster-version finalize --yes")) // which is refused while a manager is old
	awaitRound()
	r1.awaitStatus(`serving +r1, r2`)
	if out := r1.command("operations") + r1.command("status"); strings.Contains(out, "rollout") {
		t.Errorf("got a rollout, want none for new managers:\n%s", out)
	}
	report := b.CheckSlots(false)
	t.Logf("%d of %d slots were missed", len(report.MissedSlots), report.SlotsDue)
}
