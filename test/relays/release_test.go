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
	"roundtable/test/files"
)

// firstWithRelays is the first release that can create a cluster without a producer.
const firstWithRelays = "847a791"

// firstWithOffers is the first release whose relays report what they offer.
const firstWithOffers = "45b50b1"

// TestRollsARelaysHome opens the home that the release has made, goes back, and then finalizes.
func TestRollsARelaysHome(t *testing.T) {
	b := box.New(t, built, drill.Options{Nodeos: realNodeos, Managers: 1, Producers: 4, Savanna: true})
	old, current := box.BuildAt(t, built, firstWithRelays), filepath.Join(built, "roundtable")
	b.Up()
	r := newRelay(b, "r1")
	r.program = old
	bootstrap := fmt.Sprintf("[bootstrap]\ngenesis = \"%s/genesis.json\"\n", b.Dir)
	r.create(b, newRelay(b, "r2"), bootstrap, "--id", r.id, "--cluster", "relays")
	for i, program := range []string{old, current, old, current} {
		if i > 0 {
			r.stop()
		}
		r.program = program
		r.start()
		await(t, r.home, "healthcheck", "--role", "synced")
	}
	await(t, r.home, "cluster-version", "finalize", "--yes")
	await(t, r.home, "healthcheck", "--role", "ready")
}

func TestRollsRelaysByReloads(t *testing.T) {
	for _, release := range []string{firstWithRelays, firstWithOffers} {
		t.Run(release, func(t *testing.T) { rollByReloads(t, release) })
	}
}

// rollByReloads replaces the managers of a live cluster, goes back, goes forward again, and finalizes.
func rollByReloads(t *testing.T, release string) {
	t.Helper()
	c := startChain(t)
	old, current := box.BuildAt(t, built, release), filepath.Join(built, "roundtable")
	c.program = files.WriteMode(t, filepath.Join(c.dir, "roundtable"), files.Read(t, old), 0o755)
	m1 := c.addRelay("m1", nil, "", "")
	m1.awaitHealth("synced")
	m2 := c.addRelay("m2", m1, "", "")
	m2.awaitHealth("synced")
	pids := map[*relay]int{m1: m1.nodePID(), m2: m2.nodePID()}
	for _, program := range []string{current, old, current} {
		box.Must(t, os.Rename(files.WriteMode(t, c.program+".new", files.Read(t, program), 0o755), c.program))
		for _, m := range []*relay{m1, m2} {
			m1.awaitStatus(`serving +m1, m2`)
			m.command("reload")
			m.awaitHealth("synced")
			if got := m.nodePID(); got != pids[m] {
				t.Errorf("nodeos of %s: got pid %d, want %d", m.id, got, pids[m])
			}
		}
	}
	await(t, m1.home, "cluster-version", "finalize", "--yes") // which is refused while a manager is old
	m1.awaitStatus(`serving +m1, m2`)
	if out := m1.command("operations") + m1.command("status"); strings.Contains(out, "rollout") {
		t.Errorf("got a rollout, want none for new managers:\n%s", out)
	}
}

// The relays are the producers' only way to the chain, so a gap in their service would cost slots.
func TestRollsRelaysInFrontOfProducers(t *testing.T) {
	b := box.New(t, built, drill.Options{Nodeos: realNodeos, Producers: 3, Savanna: true})
	program := filepath.Join(b.Dir, "relay-manager")
	install := func(from string) {
		box.Must(t, os.Rename(files.WriteMode(t, program+".new", files.Read(t, from), 0o755), program))
	}
	install(box.BuildAt(t, built, firstWithOffers))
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
	install(filepath.Join(built, "roundtable"))
	for _, r := range []*relay{r1, r2} {
		r1.awaitStatus(`serving +r1, r2`)
		t.Log(r.command("reload"))
		r.awaitHealth("synced")
		awaitRound()
	}
	t.Log(r1.command("cluster-version finalize --yes")) // which is refused while a manager is old
	awaitRound()
	report := b.CheckSlots(false)
	t.Logf("%d of %d slots were missed", len(report.MissedSlots), report.SlotsDue)
}
