package observe

import (
	"os"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
)

var built string

func TestMain(m *testing.M) {
	kit.SetParallel(4)
	os.Exit(box.Main(m, &built, "cmd/roundtable", "cmd/simnodeos"))
}

// sandbox is a sandbox of real processes.
type sandbox struct{ *box.Box }

// start starts a sandbox and waits until it produces.
func start(t *testing.T, o drill.Options) *sandbox {
	t.Helper()
	b := &sandbox{box.New(t, built, o)}
	b.Up()
	return b
}

// holder is the member that produces.
func (b *sandbox) holder() *drill.Member {
	b.T.Helper()
	return b.Get(b.View().Holder())
}

// bystander is neither the lease holder nor the leader.
func (b *sandbox) bystander() *drill.Member {
	b.T.Helper()
	o := b.View()
	return b.Other(o.Holder(), o.Leader)
}

// maintenance switches maintenance of the cluster, or of a member, by a request to via.
func (b *sandbox) maintenance(via *drill.Member, on bool, member string) {
	b.T.Helper()
	box.Call(b.T, via.APIClient().SetMaintenance, wire.MaintenanceRequest{On: &on, Member: member})
}

// handoff hands production over to another member.
func (b *sandbox) handoff() {
	b.T.Helper()
	from := b.holder()
	b.RunOperation(box.Handoff(wire.HandoffRequest{When: "now"}), 30*time.Second)
	b.AwaitOverview("a lease holder other than "+from.ID, func(o drill.Overview) bool {
		return o.Holder() != "" && o.Holder() != from.ID && len(o.Operations) == 0
	})
}
