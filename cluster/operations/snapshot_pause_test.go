package operations

import (
	"testing"
	"time"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestPlanSnapshot(t *testing.T) {
	type own = Snapshots
	wait, now := snapshotPlan{}, snapshotPlan{now: true}
	last := snapshotPlan{blocked: "no fit standby would be left: c is not alive in gossip"}
	alone := snapshotPlan{blocked: "no other member can produce meanwhile"}
	sole := snapshotPlan{now: true, onlyNode: true}
	unserved := snapshotPlan{blocked: "no other node would serve the clients of a while it is unavailable"}
	ago := func(minutes time.Duration) time.Time { return testNow.Add(-minutes * time.Minute) }
	longGap := func(w *operationFixture) { w.s.Round.Schedule = append([]string{"us"}, make([]string, 20)...) }
	onlyNode := func(w *operationFixture) { w.s.Members = map[string]fsm.Member{"a": w.s.Members["a"]} }
	onlyRelay := func(w *operationFixture) { onlyNode(w.with(asRelays(health.Serving, health.Serving, health.Serving))) }
	onlyBehind := func(w *operationFixture) {
		w.report("a", func(p *health.Peer) { p.Report.Head.Slot = w.s.Lease.Last })
	}
	behind := func(w *operationFixture, lag time.Duration, gains bool) {
		w.later(lag).sick("b").report("b", func(p *health.Peer) { p.Report.Working = gains })
	}
	for _, c := range []struct {
		name, member string
		change       func(*operationFixture, *own)
		want         snapshotPlan
	}{
		{"due", "b", func(*operationFixture, *own) {}, now},
		{"the first", "b", func(_ *operationFixture, o *own) { o.Newest = time.Time{} }, now},
		{"a young one", "b", func(_ *operationFixture, o *own) { o.Newest = ago(60) }, wait},
		{"switched off", "b", func(_ *operationFixture, o *own) { o.Every = 0 }, wait},
		{"just started", "b", func(_ *operationFixture, o *own) { o.Up = testNow }, wait},
		{"one awaits finality", "b", func(_ *operationFixture, o *own) { o.Pending = true }, wait},
		{"not in sync", "b", func(w *operationFixture, _ *own) { w.sick("b") }, wait},
		{"an operation", "b", func(w *operationFixture, _ *own) { w.beside(fsm.KindRestart, fsm.StepValidate) }, wait},
		{"another's turn", "b", func(w *operationFixture, _ *own) { w.turnOf("c", 9*time.Second) }, wait},
		{"next in line", "b", func(w *operationFixture, _ *own) { w.turnOf("a", -3*time.Second) }, now},
		{"last in line", "b", func(w *operationFixture, _ *own) { w.turnOf("b", -3*time.Second) }, wait},
		{"the last fit standby", "b", func(w *operationFixture, _ *own) { w.dead("c") }, last},
		{"which is overdue", "b", func(w *operationFixture, o *own) { w.dead("c"); o.Newest = ago(500) }, last},
		{"two nodes", "b", func(w *operationFixture, _ *own) { delete(w.s.Members, "c") }, now},
		{"the holder", "a", func(w *operationFixture, _ *own) { longGap(w) }, snapshotPlan{now: true, handoff: "b"}},
		{"the holder of a small state", "a", func(w *operationFixture, o *own) { longGap(w); o.Takes = time.Second }, now},
		{"the holder in maintenance", "a", func(w *operationFixture, _ *own) { w.s.Cluster.Maintenance = true }, alone},
		{"the only node", "a", func(w *operationFixture, _ *own) { onlyNode(w) }, alone},
		{"an interval is no consent", "a", func(w *operationFixture, o *own) { onlyNode(w); o.Chosen = true }, alone},
		{"between two leases", "a", func(w *operationFixture, _ *own) { onlyNode(w); w.s.Lease.Released = true }, alone},
		{"if it is free", "a", func(w *operationFixture, o *own) { onlyNode(w); longGap(w); o.Takes = time.Second }, now},
		{"with consent", "a", func(w *operationFixture, o *own) { onlyNode(w); o.AcceptDowntime = true }, sole},
		{"not for outages", "a", func(w *operationFixture, o *own) { w.dead("b").dead("c"); o.AcceptDowntime = true }, alone},
		{"the only relay", "a", func(w *operationFixture, _ *own) { onlyRelay(w) }, unserved},
		{"with an interval", "a", func(w *operationFixture, o *own) { onlyRelay(w); o.Chosen = true }, sole},
		{"a month behind", "b", func(w *operationFixture, _ *own) { behind(w, 720*time.Hour, true) }, snapshotPlan{now: true, skipLock: true}},
		{"an hour behind", "b", func(w *operationFixture, _ *own) { behind(w, time.Hour, true); onlyBehind(w) }, snapshotPlan{now: true, skipLock: true}},
		{"behind because of a backup's snapshot", "b", func(w *operationFixture, _ *own) {
			behind(w, time.Hour, true)
			onlyBehind(w)
			steps := []fsm.Step{{Name: fsm.StepSnapshot, Assignments: []fsm.Assignment{{Member: "b"}}}}
			w.s.Operations = []fsm.Operation{{ID: 1, Kind: fsm.KindBackup, Outcome: fsm.Running, Steps: steps}}
		}, wait},
		{"after an outage", "b", func(w *operationFixture, _ *own) { behind(w, time.Hour, true) }, wait},
		{"no deputy is proven", "a", func(w *operationFixture, _ *own) { longGap(w); w.proving(time.Minute, "b", "c") }, alone},
		{"a minute behind", "b", func(w *operationFixture, _ *own) { behind(w, time.Minute, true) }, wait},
		{"on a halted chain", "b", func(w *operationFixture, _ *own) { behind(w, time.Hour, false) }, wait},
		{"the holder alone", "a", func(w *operationFixture, _ *own) { w.dead("b").dead("c") }, alone},
	} {
		w := rollingAt(fsm.KindRestart, fsm.StepValidate)
		w.s.Level, w.s.Cluster.Producers = fsm.EntryVersion, []string{"us"}
		o := own{Every: 2 * time.Hour, Newest: ago(120), Up: ago(500), Takes: 3 * time.Minute}
		c.change(w, &o)
		p := newPlanView(planInput{state: w.s, peers: w.peers, at: w.at})
		if got := p.planSnapshot(c.member, o); got != c.want {
			t.Errorf("%s: %+v, want %+v", c.name, got, c.want)
		}
	}
}

func (w *operationFixture) turnOf(id string, left time.Duration) *operationFixture {
	w.s.SnapshotPause = fsm.SnapshotPause{Member: id, Long: true, Until: w.at.Add(left).UnixMilli()}
	return w
}

func TestAStopWaitsItsTurn(t *testing.T) {
	restart := func() *operationFixture { return rollingAt(fsm.KindRestart, fsm.StepValidate) }
	rebuilds := func(p *health.Peer) { p.Report.Node, p.Report.Fit = "starting", false }
	for name, c := range map[string]struct {
		*operationFixture
		waits bool
	}{
		"for a snapshot":              {restart().turnOf("c", time.Second), true},
		"for a rebuild":               {restart().report("c", rebuilds), true},
		"for the peers of a relay":    {restart().with(asRelays(health.Returning, health.Serving, health.NotServing)), true},
		"even if a third one serves":  {restart().with(asRelays(health.Returning, health.Serving, health.Serving)), true},
		"not for its own peers":       {restart().with(asRelays(health.Serving, health.Returning, health.Serving)), false},
		"not once they are back":      {restart().with(asRelays(health.Serving, health.Serving, health.NotServing)), false},
		"not for a turn that is over": {restart().turnOf("c", -time.Second), false},
		"not if its node is down":     {restart().turnOf("c", time.Second).down("b"), false},
	} {
		stop := decision{advance: &fsm.StartNextStep{Step: fsm.StepRestart, Members: []string{"b"}}}
		if d := serializeHalts(planInput{state: c.s, op: c.op, peers: c.peers, at: c.at},
			stop); (d.advance == nil) != c.waits {
			t.Errorf("%s: %+v", name, d)
		}
	}
}
