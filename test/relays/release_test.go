package relays

import (
	"fmt"
	"path/filepath"
	"testing"

	"roundtable/drill"
	"roundtable/test/box"
)

// firstWithRelays is the first release that can create a cluster without a producer.
const firstWithRelays = "847a791"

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
