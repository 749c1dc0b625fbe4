package action

import (
	"context"
	"testing"
	"time"

	"roundtable/fsm"
	"roundtable/node/nodeapi"
)

// restart records a new process of the only member, and the outage if the entry version has that.
func (w *world) restart(version uint32) {
	w.state.Members["m1"] = fsm.Member{ID: "m1", EntryVersion: version, Started: time.Now().UnixMilli()}
	last := w.state.Continuity.At
	if confirm := (fsm.ConfirmLog{Previous: last, Outage: last != 0}); w.state.CheckAllCanDecode(confirm) == nil {
		must(w.t, w.apply(confirm))
	}
}

func (w *world) fireBySchedule() {
	job := w.job()
	fire := fsm.FireJob{ID: "pay", Revision: job.Revision, Firing: job.NextFiring(), Due: job.Due}
	if job.Spec.When.Periodic() {
		fire.Next = job.Due + 86_400_000
	}
	must(w.t, w.apply(fire))
}

func TestAFiringThatFellDueInAnOutage(t *testing.T) {
	fire := (*world).fireBySchedule
	fireAndReload := func(w *world) { fire(w); time.Sleep(time.Second); w.restart(fsm.EntryVersion) }
	// A home of entry version 8 has no record of outages. It is finalized before any attempt starts.
	finalizeAndFire := func(w *world) { w.restart(fsm.EntryVersion); fire(w) }
	fireAndFinalize := func(w *world) { fire(w); w.restart(fsm.EntryVersion) }
	for kind, when := range map[string]fsm.JobSchedule{
		"every": {Every: 86_400_000}, "after": {After: 60_000}, "at_block": {AtBlock: 200},
	} {
		for name, c := range map[string]struct {
			version uint32
			putBack bool
			want    fsm.AttemptEnd
			resume  func(*world)
		}{
			"a reboot":                         {fsm.EntryVersion, false, fsm.EndFinal, fire},
			"an image":                         {fsm.EntryVersion, true, fsm.EndInDoubt, fire},
			"a reboot, then a reload":          {fsm.EntryVersion, false, fsm.EndFinal, fireAndReload},
			"an image, then a reload":          {fsm.EntryVersion, true, fsm.EndInDoubt, fireAndReload},
			"a reboot, finalized while due":    {8, false, fsm.EndFinal, finalizeAndFire},
			"an image, finalized while due":    {8, true, fsm.EndInDoubt, finalizeAndFire},
			"a reboot, finalized while firing": {8, false, fsm.EndFinal, fireAndFinalize},
			"an image, finalized while firing": {8, true, fsm.EndInDoubt, fireAndFinalize},
		} {
			inWorld(t, kind+", "+name, func(t *testing.T, w *world) {
				w.restart(c.version)
				w.want(fsm.EndFinal, "")
				put := fsm.PutJob{Spec: w.job().Spec, Due: time.Now().UnixMilli() + 60_000}
				put.Spec.When, put.File = when, &fsm.JobFile{Digest: "2"}
				must(t, w.apply(put))
				image := w.state
				time.Sleep(time.Minute)
				if c.putBack {
					w.fireBySchedule()
					w.want(fsm.EndFinal, "")
					w.state = image
				}
				time.Sleep(time.Minute)
				w.restart(c.version)
				c.resume(w)
				w.want(c.want, "")
				w.wantEffects(2)
			})
		}
	}
}

func TestAReloadDoesNotMistakeAnotherJobsActions(t *testing.T) {
	inWorld(t, "a single member", func(t *testing.T, w *world) {
		w.restart(fsm.EntryVersion)
		tick := w.job().Spec
		tick.ID = "tick"
		must(t, w.apply(fsm.PutJob{Spec: tick, File: &fsm.JobFile{Digest: "1"}}))
		must(t, w.apply(fsm.ReportAttempt{ID: "pay", Attempt: w.start("pay").Work.Attempt, Order: 1, End: fsm.EndLater}))
		for range 12 { // more than the record keeps
			a := w.start("tick")
			got := w.sender.Execute(t.Context(), a)
			must(t, w.apply(fsm.ReportAttempt{ID: "tick", Attempt: a.Work.Attempt, Order: 1, End: got.End, Block: got.Block}))
		}
		w.restart(fsm.EntryVersion)
		w.want(fsm.EndFinal, "")
		w.wantEffects(13)
	})
}

func TestAReloadWithoutABlockLog(t *testing.T) {
	for name, c := range map[string]struct {
		lag  uint32
		want fsm.AttemptEnd
	}{
		"the span is still reversible": {40, fsm.EndFinal},
		"its first blocks are gone":    {4, fsm.EndInDoubt},
	} {
		inWorld(t, name, func(t *testing.T, w *world) {
			w.prunesQuickly, w.lag = true, c.lag
			w.restart(fsm.EntryVersion)
			must(t, w.apply(fsm.ReportAttempt{ID: "pay", Attempt: w.start("pay").Work.Attempt, Order: 1, End: fsm.EndLater}))
			time.Sleep(5 * time.Second)
			w.restart(fsm.EntryVersion)
			w.want(c.want, "")
		})
	}
}

// forkedNode lost its peers after the block "last". Since then it has produced a block of its own, at "resumed".
type forkedNode struct {
	*world
	last    uint32
	resumed nodeapi.Time
}

func (n forkedNode) Info(ctx context.Context) (nodeapi.Info, error) {
	info, err := n.world.Info(ctx)
	info.HeadNum = n.last + 1
	info.HeadID = blockID(info.HeadNum)
	info.HeadTime = n.resumed
	info.LIBNum = n.last - n.lag
	info.LIBID = blockID(info.LIBNum)
	info.LIBTime = nodeapi.Time{Time: n.timeOf(info.LIBNum)}
	return info, err
}

func (n forkedNode) BlockInfo(ctx context.Context, num uint32) (nodeapi.BlockInfo, error) {
	if num > n.last {
		return nodeapi.BlockInfo{Num: num, Time: n.resumed}, nil
	}
	return n.world.BlockInfo(ctx, num)
}

func TestAReversibleForkWithoutBlocksInTheSpanProvesNothing(t *testing.T) {
	inWorld(t, "after a recovery", func(t *testing.T, w *world) {
		w.restart(fsm.EntryVersion)
		put := fsm.PutJob{Spec: w.job().Spec, Due: time.Now().Add(time.Minute).UnixMilli(), File: &fsm.JobFile{Digest: "2"}}
		put.Spec.When.Every = 86_400_000
		must(t, w.apply(put))
		w.produce()
		forked := forkedNode{world: w, last: w.head()}
		time.Sleep(6 * time.Minute)
		w.state = w.state.Recovered(fsm.Recovery{By: "m1", At: time.Now().UnixMilli()})
		w.fireBySchedule()
		time.Sleep(time.Minute)
		w.produce()
		forked.resumed = nodeapi.Time{Time: w.timeOf(w.head())}
		w.sender = New(Config{Node: forked, Cluster: w, Dir: w.sender.cfg.Dir})

		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		w.attempt(ctx)
		w.wantEffects(0)
		if !w.job().NeedsProof() {
			t.Error("got a cleared run, want one that still needs proof")
		}
	})
}
