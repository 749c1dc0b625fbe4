package drills

import (
	"os"
	"testing"

	"roundtable/drill"
)

// onARealNodeos runs a drill among three producers. A real chain always has transactions.
func onARealNodeos(t *testing.T, p drill.Plan) {
	p.Sandbox = drill.Options{Nodeos: os.Getenv("ROUNDTABLE_TEST_NODEOS"), Producers: 3}
	if p.Sandbox.Nodeos == "" {
		t.Skip("ROUNDTABLE_TEST_NODEOS is not set")
	}
	t.Log("nodeos:", p.Sandbox.Nodeos)
	p.Seed, p.Length = 1, faultLength
	run(t, p)
}

func TestOnARealNodeosHandoffs(t *testing.T) {
	t.Attr("ci", "real")
	onARealNodeos(t, drill.Plan{Scenario: "handoff", Runs: 3, InWindow: true})
}

func TestOnARealNodeosKilledHolders(t *testing.T) {
	t.Attr("ci", "real")
	onARealNodeos(t, drill.Plan{Scenario: "kill-holder", Runs: 2, InWindow: true})
}

func TestOnARealNodeosKilledNodes(t *testing.T) {
	t.Attr("ci", "real")
	onARealNodeos(t, drill.Plan{Scenario: "kill-node", Runs: 2, InWindow: true})
}

func TestOnARealNodeosReload(t *testing.T) {
	t.Attr("ci", "real")
	onARealNodeos(t, drill.Plan{Scenario: "reload", Runs: 1})
}

func TestOnARealNodeosRestore(t *testing.T) {
	t.Attr("ci", "real")
	onARealNodeos(t, drill.Plan{Scenario: "restore", Runs: 1})
}

func TestOnARealNodeosAttach(t *testing.T) {
	t.Attr("ci", "real")
	onARealNodeos(t, drill.Plan{Scenario: "attach", Runs: 1})
}
