package relays

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// TestProducersBehindRelays is the layout that the manual recommends. Only the producers dial, so a relay that has
// restarted is without them until they try again.
func TestProducersBehindRelays(t *testing.T) {
	t.Parallel()
	b := box.New(t, built, drill.Options{Nodeos: realNodeos, Producers: 3, Savanna: true})
	if _, err := exec.LookPath("haproxy"); err != nil {
		t.Skip("haproxy is not installed")
	}
	r1, r2 := putBehindRelays(b)
	b.Up()
	joinFromProducersBackup(b, r2, r1)

	proxy := startBalancer(t, "/v1/health", server{r1.id, r1.public}, server{r2.id, r2.public})
	stopLoad := startLoad(t, proxy)
	defer stopLoad()
	b.First = drill.SlotNow() + 1
	addVersion(t, r1.home)
	for _, command := range []string{
		"restart --rolling --yes", "upgrade --yes " + addVersion(t, r2.home),
		"backup create --kind data", "backup create --kind snapshot",
	} {
		t.Log(run(t, r1.home, strings.Fields(command+" --wait --queue 1m")...))
	}
	await(t, r1.home, "status", "--check")
	t.Log(run(t, r1.home, "status"))
	stopLoad()
	b.CheckSlots(false)

	r1.powerOff()
	r2.stop()
	r2.start()
	await(t, r2.home, "healthcheck", "--role", "ready")
	b.Eventually(patience, "an answer without a majority", func(ctx context.Context) error { return ask(ctx, proxy) })
	status := kit.AwaitValue(t, patience, "the end of the search for a leader",
		func() string { return run(t, r2.home, "status") },
		func(status string) bool { return !strings.Contains(status, "catching up") })
	if !strings.Contains(status, "serving   r2") || strings.Contains(status, "sign") {
		t.Errorf("got this status, want one that names r2 and says nothing of signing:\n%s", status)
	}
}

// putBehindRelays leaves the producers no outside peers but two relays. It starts the chain and the first relay.
func putBehindRelays(b *box.Box) (r1, r2 *relay) {
	b.T.Helper()
	return putBehindRelaysRunning(b, filepath.Join(built, "roundtable"))
}

func putBehindRelaysRunning(b *box.Box, program string) (r1, r2 *relay) {
	t := b.T
	t.Helper()
	r1, r2 = newRelay(b, "r1"), newRelay(b, "r2")
	r1.program, r2.program = program, program
	peers := fmt.Sprintf("%q, %q", r1.p2p, r2.p2p)
	for _, m := range b.Members {
		private := box.FreeAddress(t) // which the rest of the chain does not know
		box.EditConfig(t, m, map[string]string{`p2p = .*\npeers = .*`: fmt.Sprintf("p2p = %q\npeers = [%s]", private, peers)})
		peers += fmt.Sprintf(", %q", private)
	}
	box.Must(t, b.StartRest())
	r1.create(b, r2, fromGenesis(b), "--id", r1.id, "--cluster", "relays")
	r1.start()
	await(t, r1.home, "healthcheck", "--role", "synced")
	return r1, r2
}

func fromGenesis(b *box.Box) string {
	return fmt.Sprintf("[bootstrap]\ngenesis = %q\n", filepath.Join(b.Dir, "genesis.json"))
}

// joinFromProducersBackup adds a relay that starts from the other cluster's repository, and must leave that as it is.
func joinFromProducersBackup(b *box.Box, r, founder *relay) {
	t := b.T
	t.Helper()
	run(t, b.Members[0].Home, "backup", "create", "--kind", "snapshot", "--wait", "--queue", "1m")
	copied := filepath.Join(b.Dir, "relays", "producers")
	box.Must(t, os.CopyFS(copied, os.DirFS(b.Repository())))
	listing := func() string {
		out, err := exec.Command("find", copied, "-type", "f", "-printf", "%p %T@\n").Output()
		box.Must(t, err)
		return string(out)
	}
	before := listing()
	invitation := regexp.MustCompile(`rtj\S+`).FindString(run(t, founder.home, "members", "add", r.id))
	r.create(b, founder, fmt.Sprintf(
		"[backup.repositories.producers]\nurl = \"file://%s\"\nread_only = true\n[bootstrap]\nlatest = true\n", copied),
		"--join", invitation)
	run(t, r.home, "backup", "check")
	r.start()
	await(t, r.home, "healthcheck", "--role", "ready")
	if after := listing(); after != before {
		t.Errorf("the producers' repository is\n%s\nwant\n%s", after, before)
	}
}
