package schedule

import (
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// An earlier cluster has paid at block 60, just before this one was founded. The new nodes are a few blocks behind.
func TestANewClusterDoesNotTrustALaggingHead(t *testing.T) {
	for name, stamped := range map[string]time.Duration{"lagging": -5 * time.Second, "early": 2 * time.Second} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t, fsm.JobSchedule{AtBlock: 60}, byAction)
			spec, founded := b.job().Spec, b.now
			b.state.Jobs = nil
			for id, m := range b.state.Members {
				m.Joined, m.EntryVersion = founded.UnixMilli(), fsm.EntryVersion
				b.state.Members[id] = m
			}
			b.apply("b", fsm.PutJob{Spec: spec, Due: 60, File: &fsm.JobFile{Digest: "one", Modified: 1}})
			for blocks := range uint32(40) {
				slot := chain.SlotAt(founded.Add(stamped).UnixMilli()) + chain.Slot(blocks)
				b.report(func(_ string, p *health.Peer) { p.Report.Head = chain.Block{Num: 57 + blocks, Slot: slot} })
				b.settle()
			}
			if !b.job().NeedsProof() {
				t.Fatalf("got the firing %+v after the mark %+v, want one that needs a proof", b.job().Firing, b.job().Lost)
			}
			if got, want := b.state.LogGapOf(b.job()).Until, founded.Add(30*time.Second).UnixMilli(); got != want {
				t.Errorf("got a search until %d, want it until %d, when the last transaction has expired", got, want)
			}
		})
	}
}
