package schedule

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"roundtable/cluster/control/controltest"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// bench has the members a (the holder), b and c, and one job "j". Its time moves only when a test says so.
type bench struct {
	*testing.T
	state *fsm.State
	peers map[string]health.Peer
	now   time.Time
}

func newBench(t *testing.T, when fsm.JobSchedule, changes ...func(*fsm.JobSpec)) *bench {
	b := &bench{T: t, now: controltest.Now}
	b.state, b.peers = controltest.World()
	spec := fsm.JobSpec{ID: "j", Kind: fsm.JobCommand, HasProgram: true, When: when, Timeout: 60_000, Backoff: 4000}
	for _, change := range changes {
		change(&spec)
	}
	first, err := FirstDue(spec, b.now, 50)
	if err != nil {
		t.Fatal(err)
	}
	for _, id := range b.state.MemberIDs() {
		b.apply(id, fsm.PutJob{Spec: spec, Due: first, File: &fsm.JobFile{Digest: "one"}})
	}
	return b
}

func byWorker(s *fsm.JobSpec) { s.Kind, s.HasProgram, s.Needs = fsm.JobWorker, false, "index" }

func byAction(s *fsm.JobSpec) {
	s.Kind, s.HasProgram = fsm.JobAction, false
	s.Action = fsm.ActionSpec{Account: "eosio", Name: "claimrewards", Actor: "bp", Permission: "claim", Data: "{}"}
}

func (b *bench) job() fsm.Job { return b.state.Jobs["j"] }

func (b *bench) apply(by string, c fsm.Command) {
	b.Helper()
	next, r := b.state.Apply(fsm.Entry{Index: b.state.Index + 1, At: b.now.UnixMilli(), By: by, Command: c})
	if b.state = next; r.Err != nil {
		b.Fatalf("%+v: %v", c, r.Err)
	}
}

func (b *bench) report(change func(id string, p *health.Peer)) {
	for id, p := range b.peers {
		change(id, &p)
		b.peers[id] = p
	}
}

func (b *bench) pass(d time.Duration) {
	b.now = b.now.Add(d)
	b.report(func(_ string, p *health.Peer) { p.Seen = b.now })
}

// settle applies the planner's commands until it has none, and returns its last decision.
func (b *bench) settle() decision {
	b.Helper()
	for range 10 {
		d := newPlanner(b.state, b.peers, b.now).plan(b.job())
		if d.command == nil {
			return d
		}
		b.apply("a", d.command)
	}
	b.Fatal("the planner does not come to rest")
	return decision{}
}

func (b *bench) attempt() fsm.Attempt { return *b.job().Firing.Pieces[0].Attempt }

// expect lets time pass, and checks who then has an attempt; "": nobody.
func (b *bench) expect(after time.Duration, on string) {
	b.Helper()
	b.pass(after)
	d, got := b.settle(), ""
	if b.job().Firing.Running() > 0 {
		got = b.attempt().On.Name()
	}
	if got != on {
		b.Fatalf("it runs on %q, want %q: %+v, results %+v", got, on, d, b.job().Results)
	}
}

func (b *bench) end(how fsm.AttemptEnd, items ...fsm.Item) {
	b.Helper()
	r := fsm.ReportAttempt{ID: "j", Attempt: b.attempt().ID, Order: b.attempt().Order + 1, End: how, Items: items}
	if how == fsm.EndFinal {
		r.Cursor = b.job().Firing.Pieces[0].Last
	}
	b.apply("a", r)
}

func (b *bench) counted(want fsm.JobCounts) {
	b.Helper()
	if b.job().Counts != want {
		b.Fatalf("%+v, want %+v: %+v", b.job().Counts, want, b.job().Results)
	}
}

func (b *bench) stuck(why string) {
	b.Helper()
	if o := Explain(b.state, b.job(), b.peers, b.now); !o.Stuck || !strings.Contains(o.Waits, why) {
		b.Fatalf("%+v, want it stuck with %q", o, why)
	}
}

var everyMinute = fsm.JobSchedule{Every: 60_000}

func TestStandbysTakeTurns(t *testing.T) {
	b := newBench(t, everyMinute)
	for _, on := range []string{"b", "c", "b"} {
		b.expect(time.Minute-time.Millisecond, "")
		b.expect(time.Millisecond, on)
		b.end(fsm.EndFinal)
	}
	b.apply("c", fsm.WithdrawJobFile{ID: "j"})
	b.expect(time.Minute, "b")
}

func TestTheHolderOnlyIfAllowed(t *testing.T) {
	for holder, on := range map[bool]string{false: "", true: "a"} {
		b := newBench(t, everyMinute, func(s *fsm.JobSpec) { s.Holder = holder })
		b.expect(time.Minute, "b")
		b.end(fsm.EndFinal)
		b.report(func(id string, p *health.Peer) { p.Report.Fit, p.Report.Reason = id == "a", "is syncing" })
		if b.expect(time.Minute, on); !holder {
			b.stuck("holder = true; b: is syncing")
		}
	}
}

func TestANamedMember(t *testing.T) {
	named := func(id string) *bench { return newBench(t, everyMinute, func(s *fsm.JobSpec) { s.Member = id }) }
	named("c").expect(time.Minute, "c")
	b := named("x")
	b.expect(time.Minute, "")
	b.stuck(`no member "x"`)
}

func TestMissedFirings(t *testing.T) {
	for _, when := range []fsm.JobSchedule{everyMinute, {Cron: "* * * * *", Zone: "Asia/Tokyo"}} {
		for _, c := range []struct {
			change  func(*fsm.JobSpec)
			on      string
			skipped uint64
		}{
			{func(*fsm.JobSpec) {}, "b", 1},
			{func(s *fsm.JobSpec) { s.Late = 20_000 }, "b", 1},
			{func(s *fsm.JobSpec) { s.Late = 19_999 }, "", 1},
			{func(s *fsm.JobSpec) { s.Late, s.CatchUp = 1, true }, "b", 0},
		} {
			b := newBench(t, when, c.change)
			b.now = time.UnixMilli(b.job().Due)
			b.expect(400*time.Hour+20*time.Second, c.on)
			b.counted(fsm.JobCounts{Skipped: c.skipped})
			if next := Explain(b.state, b.job(), b.peers, b.now).At.Sub(b.now); next != 40*time.Second {
				t.Errorf("%+v is next due in %s", b.job().Spec, next)
			}
		}
	}
}

func TestByBlocks(t *testing.T) {
	for when, again := range map[fsm.JobSchedule]string{{Blocks: 10}: "c", {AtBlock: 60}: ""} {
		b := newBench(t, when)
		for i, on := range []string{"", "b", "", again} {
			b.report(func(_ string, p *health.Peer) { p.Report.Head.Num = []uint32{59, 60, 69, 70}[i] })
			if b.expect(time.Second, on); on != "" {
				b.end(fsm.EndFinal)
			}
		}
	}
}

func TestAJobThatIsAheadOfTheChainIsStuck(t *testing.T) {
	const reached = 5000
	everyBlocks := fsm.JobSchedule{Blocks: reached - 50} // the bench begins at block 50
	byRange := func(from uint32) func(*fsm.JobSpec) {
		return func(s *fsm.JobSpec) { s.Range = fsm.RangeSpec{From: from, Piece: reached, Parallel: 1} }
	}
	for name, c := range map[string]struct {
		when      fsm.JobSchedule
		change    func(*fsm.JobSpec)
		on        string // who runs it at the block reached
		backTo    uint32
		wantStuck bool
	}{
		"every_blocks":          {everyBlocks, func(*fsm.JobSpec) {}, "b", 100, true},
		"a short rollback":      {everyBlocks, func(*fsm.JobSpec) {}, "b", reached - 300, false},
		"at_block":              {fsm.JobSchedule{AtBlock: reached}, func(*fsm.JobSpec) {}, "b", 100, false},
		"a range":               {fsm.JobSchedule{}, byRange(1), "b", 100, true},
		"a range in the future": {fsm.JobSchedule{}, byRange(2 * reached), "", 100, false},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t, c.when, c.change)
			moveTo := func(block uint32) {
				b.report(func(_ string, p *health.Peer) {
					p.Report.Head.Num = block
					p.Report.LIB = block
				})
			}
			moveTo(reached)
			b.expect(time.Second, c.on)
			if c.on != "" {
				b.end(fsm.EndFinal)
			}
			moveTo(c.backTo)
			b.expect(time.Minute, "")
			got := Explain(b.state, b.job(), b.peers, b.now)
			if got.Stuck != c.wantStuck || strings.Contains(got.Waits, "reached block 5000") != c.wantStuck {
				t.Errorf("got %+v, want stuck at block 5000: %t", got, c.wantStuck)
			}
		})
	}
}

// This is the advice of the alert job_overdue.
func TestAJobThatIsAheadOfTheChainCanBeMovedBack(t *testing.T) {
	byBlocks := fsm.JobSchedule{Blocks: 10}
	b := newBench(t, byBlocks)
	j := b.job()
	j.Fired = 5000
	j.Due = 5010
	b.state.Jobs["j"] = j
	b.report(func(_ string, p *health.Peer) { p.Report.Head.Num = 100 })
	if d := b.settle(); !d.stuck {
		t.Fatalf("got %+v, want the job to be stuck", d)
	}
	for i, when := range []fsm.JobSchedule{everyMinute, byBlocks} {
		j.Spec.When = when
		first, err := FirstDue(j.Spec, b.now, 100)
		if err != nil {
			t.Fatal(err)
		}
		file := fsm.JobFile{Digest: fmt.Sprint("edit ", i), Modified: int64(i + 1)}
		for _, id := range b.state.MemberIDs() {
			b.apply(id, fsm.PutJob{Spec: j.Spec, Due: first, File: &file})
		}
	}
	b.report(func(_ string, p *health.Peer) { p.Report.Head.Num = 110 })
	b.expect(time.Second, "b")
}

func TestRetriesAndAfter(t *testing.T) {
	b := newBench(t, fsm.JobSchedule{After: 3_600_000}, func(s *fsm.JobSpec) { s.Retries = 1 })
	b.expect(0, "b")
	b.end(fsm.EndError)
	b.expect(1499*time.Millisecond, "")
	b.expect(1001*time.Millisecond, "c")
	b.end(fsm.EndError)
	b.counted(fsm.JobCounts{Failed: 1})
	b.expect(2999*time.Millisecond, "")
	b.expect(2001*time.Millisecond, "b")
	b.end(fsm.EndFinal)
	b.expect(time.Hour-time.Millisecond, "")
	b.expect(time.Millisecond, "c")
}

func TestTheFirstFiringOfAfterIsDueNow(t *testing.T) {
	b := newBench(t, fsm.JobSchedule{After: 3_600_000})
	if got := Explain(b.state, b.job(), b.peers, b.now).At; !got.Equal(b.now) {
		t.Errorf("got the next firing at %v, want %v", got, b.now)
	}
}

func TestLaterEndsAtTheNextDueTime(t *testing.T) {
	b := newBench(t, everyMinute, func(s *fsm.JobSpec) { s.Backoff = 3_600_000 })
	b.expect(time.Minute, "b")
	b.end(fsm.EndLater)
	b.expect(30*time.Second, "c")
	b.end(fsm.EndLater)
	b.expect(30*time.Second, "b")
	b.counted(fsm.JobCounts{Skipped: 1})
}

func TestADisabledJobOnlyResolvesItsTransaction(t *testing.T) {
	for signed, on := range map[bool]string{false: "", true: "c"} {
		b := newBench(t, everyMinute, byAction)
		b.expect(time.Minute, "b")
		if signed {
			b.apply("b", fsm.CommitTransaction{ID: "j", Attempt: b.attempt().ID, Tx: fsm.Transaction{ID: txID(1)}})
		}
		b.end(fsm.EndLater)
		b.apply("a", fsm.SetJob{ID: "j", Disabled: true})
		if b.expect(time.Hour, on); !signed {
			b.counted(fsm.JobCounts{Skipped: 1})
		}
	}
}

func TestARangeFollowsIrreversibleBlocks(t *testing.T) {
	b := newBench(t, fsm.JobSchedule{}, func(s *fsm.JobSpec) { s.Range = fsm.RangeSpec{From: 1, Piece: 99, Parallel: 1} })
	b.expect(0, "")
	b.stuck(reasonNoBlocks)
	b.report(func(_ string, p *health.Peer) { p.Report.LIB = 10 })
	b.expect(0, "b")
	b.end(fsm.EndFinal)
	b.report(func(id string, p *health.Peer) { p.Report.LIB = map[string]uint32{"b": 12, "c": 10}[id] })
	b.expect(999*time.Millisecond, "")
	b.expect(time.Millisecond, "b") // it is c's turn, but c lacks the block
	b.end(fsm.EndFinal)
	b.expect(time.Hour, "")
	b.counted(fsm.JobCounts{Done: 2})
}

func TestExpiredItems(t *testing.T) {
	b := newBench(t, fsm.JobSchedule{}, func(s *fsm.JobSpec) { s.Keep = 1000 })
	b.apply("a", fsm.QueueJob{ID: "j"})
	b.expect(0, "b")
	b.end(fsm.EndFinal, fsm.Item{Place: "file", Member: "b"}, fsm.Item{Place: "https://elsewhere"})
	b.expect(999*time.Millisecond, "")
	b.expect(time.Millisecond, "b")
	b.end(fsm.EndError)
	b.expect(time.Second, "")
	b.expect(10*time.Second, "b")
	b.end(fsm.EndFinal)
	if b.counted(fsm.JobCounts{Done: 1}); len(b.job().Items) != 0 {
		t.Errorf("%+v", b.job().Items)
	}
}

func TestAChangedKeepReachesOldItems(t *testing.T) {
	b := newBench(t, fsm.JobSchedule{})
	b.apply("a", fsm.QueueJob{ID: "j"})
	b.expect(0, "b")
	created := b.now.UnixMilli()
	b.end(fsm.EndFinal, fsm.Item{Place: "plain"}, fsm.Item{Place: "dated", Expires: created + 7})
	for i, c := range []struct {
		version    uint32
		keep, want int64
	}{{10, 5000, 0}, {11, 5000, 0}, {11, 1000, created + 1000}, {11, 9000, created + 9000}, {11, 0, 0}} {
		for id, m := range b.state.Members {
			m.EntryVersion, b.state.Level = c.version, c.version
			b.state.Members[id] = m
		}
		spec := b.job().Spec
		spec.Keep = c.keep
		b.apply("a", fsm.PutJob{Spec: spec, File: &fsm.JobFile{Digest: fmt.Sprint(i), Modified: int64(i + 1)}})
		if got := b.job().Items; got[0].Expires != c.want || got[1].Expires != created+7 {
			t.Errorf("%+v: got %+v, want the first to expire at %d, and the second unchanged", c, got, c.want)
		}
	}
}

func TestWorkersTakeTurns(t *testing.T) {
	b := newBench(t, fsm.JobSchedule{Every: 10_000}, byWorker)
	b.expect(10*time.Second, "")
	b.stuck("no worker")
	for name, can := range map[string]string{"w1": "index", "w2": "index", "other": "paint"} {
		b.apply("a", fsm.PutWorker{Name: name, Can: []string{can}})
	}
	for _, turn := range [][2]string{{"w1", "w2"}, {"w2", "w1"}} {
		b.settle()
		first, _ := Claimable(b.state, turn[0], b.now)
		early, again := Claimable(b.state, turn[1], b.now)
		late, _ := Claimable(b.state, turn[1], b.now.Add(again))
		unable, _ := Claimable(b.state, "other", b.now.Add(time.Second))
		if first == nil || early != nil || late == nil || unable != nil {
			t.Fatalf("%v: %+v, %+v, %+v, %+v", turn, first, early, late, unable)
		}
		b.apply("a", *first)
		b.end(fsm.EndFinal)
		b.pass(10 * time.Second)
	}
}

func TestLateCountsFromTheDueTimeOfAWorkersRun(t *testing.T) {
	b := newBench(t, fsm.JobSchedule{Every: 60_000}, byWorker, func(s *fsm.JobSpec) { s.Late = 20_000 })
	b.pass(75 * time.Second)
	b.apply("a", fsm.PutWorker{Name: "w", Can: []string{"index"}})
	b.settle()
	b.pass(4 * time.Second)
	b.settle()
	if b.job().Firing == nil {
		t.Fatal("got no run 19s after its due time, want one that waits for a claim")
	}
	b.pass(2 * time.Second)
	b.settle()
	if got := lastResult(b.job()).Outcome; got != fsm.JobSkipped {
		t.Errorf("got the outcome %q 21s after the due time, want %q", got, fsm.JobSkipped)
	}
}

func TestLostAttempts(t *testing.T) {
	for _, c := range []struct {
		worker  bool
		reports bool
		stall   int64
		after   time.Duration // 0: never
	}{
		{after: Silence},
		{reports: true},
		{worker: true, after: WorkerSilence},
		{worker: true, reports: true, after: time.Minute},
		{worker: true, reports: true, stall: 5000, after: 5 * time.Second},
	} {
		b := newBench(t, everyMinute, func(s *fsm.JobSpec) {
			if s.Stall = c.stall; c.worker {
				byWorker(s)
			}
		})
		b.apply("a", fsm.PutWorker{Name: "w", Can: []string{"index"}})
		b.pass(time.Minute)
		if b.settle(); c.worker {
			claim, _ := Claimable(b.state, "w", b.now)
			b.apply("a", *claim)
		}
		w, got := watch{}, time.Duration(0)
		for passed := time.Duration(0); passed < 2*time.Minute && got == 0; passed += time.Second {
			if w.update(b.state, b.now); w.abandon(b.state, b.job(), b.now) != nil {
				got = cmp.Or(passed, 1)
			}
			if b.pass(time.Second); c.reports {
				b.end("")
			}
		}
		if got != c.after {
			t.Errorf("%+v: abandoned after %s", c, got)
		}
	}
}
