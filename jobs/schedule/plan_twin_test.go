package schedule

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/cluster/control/controltest"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// payroll is a bench with any number of jobs. Each attempt succeeds within a step, unless it is held.
type payroll struct {
	*bench
	start time.Time
	held  bool
	paid  []time.Duration // when each transfer was signed, since start
}

const payrollStep = time.Minute

func newPayroll(t *testing.T, entryVersion uint32) *payroll {
	b := &bench{T: t, now: controltest.Now.Truncate(time.Hour).Add(time.Hour)}
	b.state, b.peers = controltest.World()
	for id, m := range b.state.Members {
		m.EntryVersion = entryVersion
		b.state.Members[id] = m
	}
	p := &payroll{bench: b, start: b.now}
	p.advance(0)
	return p
}

func (p *payroll) head() uint32 { return 1000 + uint32(p.now.Sub(p.start)/(500*time.Millisecond)) }

func (p *payroll) advance(d time.Duration) {
	p.pass(d)
	p.report(func(_ string, peer *health.Peer) {
		peer.Report.Head.Num = p.head()
		peer.Report.LIB = p.head()
	})
}

func transfer(name string, when fsm.JobSchedule) fsm.JobSpec {
	return fsm.JobSpec{
		ID: name, Kind: fsm.JobAction, When: when, Timeout: 60_000, Backoff: 4000,
		Action: fsm.ActionSpec{
			Account: "eosio.token", Name: "transfer", Actor: "bp", Permission: "pay", Data: `{"to":"alice"}`,
		},
	}
}

func (p *payroll) put(spec fsm.JobSpec) fsm.PutJob {
	due, err := FirstDue(spec, p.now, p.head())
	if err != nil {
		p.Fatal(err)
	}
	return fsm.PutJob{Spec: spec, Due: due}
}

// offer gives members a job's file. program is the digest of its command, if the cluster can store it.
func (p *payroll) offer(spec fsm.JobSpec, program string, members ...string) {
	put := p.put(spec)
	put.File = &fsm.JobFile{Digest: "of " + spec.When.Follows, Modified: p.now.UnixMilli()}
	put.Program = program
	for _, member := range members {
		p.apply(member, put)
	}
}

func (p *payroll) withdraw(name string, members ...string) {
	for _, member := range members {
		p.apply(member, fsm.WithdrawJobFile{ID: name})
	}
}

// propose plans all jobs from one state, as the leader does, and reports whether that changed anything.
func (p *payroll) propose() bool {
	l := newPlanner(p.state, p.peers, p.now)
	var commands []fsm.Command
	for _, j := range jobsInFairOrder(p.state) {
		if d := l.plan(j); d.command != nil {
			l.reserve(j, d)
			commands = append(commands, d.command)
		}
	}
	for _, c := range commands {
		p.apply("a", c)
	}
	return len(commands) > 0
}

// finishAttempts reports whether there was one.
func (p *payroll) finishAttempts() (finished bool) {
	for _, name := range slices.Sorted(maps.Keys(p.state.Jobs)) {
		j := p.state.Jobs[name]
		if j.Firing.Running() == 0 {
			continue
		}
		attempt := j.Firing.Pieces[0].Attempt.ID
		if j.Spec.Kind == fsm.JobAction && j.Firing.Tx == nil {
			tx := fsm.Transaction{ID: fmt.Sprintf("%064x", attempt), Expires: p.now.UnixMilli() + 30_000}
			p.apply("a", fsm.CommitTransaction{ID: name, Attempt: attempt, Tx: tx})
			if j.Spec.Action.Name == "transfer" {
				p.paid = append(p.paid, p.now.Sub(p.start))
			}
		}
		if !p.held {
			p.apply("a", fsm.ReportAttempt{ID: name, Attempt: attempt, Order: 1, End: fsm.EndFinal, Block: p.head()})
			finished = true
		}
	}
	return finished
}

func (p *payroll) work() {
	for range 20 {
		proposed := p.propose()
		if finished := p.finishAttempts(); !proposed && !finished {
			return
		}
	}
	p.Fatal("the jobs do not come to rest")
}

// runUntil lets the jobs work until a minute of the test, counted from its start.
func (p *payroll) runUntil(minute int) {
	p.work()
	for p.now.Sub(p.start) < time.Duration(minute)*time.Minute {
		p.advance(payrollStep)
		if p.now.Minute() == 0 {
			p.apply("a", fsm.PutToken{Token: fsm.Token{
				ID: fmt.Sprint(p.state.Index), Name: "hourly", Role: fsm.RoleRead, Hash: strings.Repeat("0", 64),
			}})
		}
		p.work()
	}
}

func (p *payroll) expectPaidAt(minutes ...int) {
	p.Helper()
	var got []int
	for _, at := range p.paid {
		got = append(got, int(at/time.Minute))
	}
	if !slices.Equal(got, minutes) {
		p.Fatalf("paid at the minutes %v, want %v", got, minutes)
	}
}

var (
	everyone  = []string{"a", "b", "c"}
	afterHour = fsm.JobSchedule{After: 3_600_000}
)

func claim(name string) fsm.JobSpec {
	spec := transfer(name, afterHour)
	byAction(&spec)
	return spec
}

// hourlySchedules lists each kind of schedule, with the minutes at which it pays in the first four hours.
var hourlySchedules = map[string]struct {
	when fsm.JobSchedule
	want []int
}{
	"after":        {afterHour, []int{0, 60, 120, 180, 240}},
	"every":        {fsm.JobSchedule{Every: 3_600_000}, []int{60, 120, 180, 240}},
	"cron":         {fsm.JobSchedule{Cron: "0 * * * *"}, []int{60, 120, 180, 240}},
	"every_blocks": {fsm.JobSchedule{Blocks: 7200}, []int{60, 120, 180, 240}},
	"at_block":     {fsm.JobSchedule{AtBlock: 8200}, []int{60}},
	"on":           {fsm.JobSchedule{On: "token.created"}, []int{60, 120, 180, 240}},
	"follows":      {fsm.JobSchedule{Follows: "claim"}, []int{0, 60, 120, 180, 240}},
}

// renames lists the ways in which the file of the job "pay" becomes that of spec. Each ends before minute 240.
var renames = map[string]func(p *payroll, spec fsm.JobSpec){
	"the old name goes first": func(p *payroll, spec fsm.JobSpec) {
		p.withdraw("pay", everyone...)
		p.offer(spec, "", everyone...)
	},
	"the new name comes first": func(p *payroll, spec fsm.JobSpec) {
		p.offer(spec, "", everyone...)
		p.runUntil(130)
		p.withdraw("pay", everyone...)
	},
	"the members differ for hours": func(p *payroll, spec fsm.JobSpec) {
		p.withdraw("pay", "b")
		p.offer(spec, "", "b")
		p.runUntil(190)
		p.withdraw("pay", "a", "c")
		p.offer(spec, "", "a", "c")
	},
	"the name is changed back": func(p *payroll, spec fsm.JobSpec) {
		p.withdraw("pay", everyone...)
		p.offer(spec, "", everyone...)
		p.runUntil(190)
		p.withdraw(spec.ID, everyone...)
		p.offer(transfer("pay", spec.When), "", everyone...)
	},
}

func TestARenamedPaymentKeepsItsSchedule(t *testing.T) {
	for kind, schedule := range hourlySchedules {
		for order, rename := range renames {
			for _, name := range []string{"bonus", "salary"} { // planned before and after "pay"
				for _, inFlight := range []bool{false, true} {
					t.Run(fmt.Sprintf("%s/%s/%s/in flight %v", kind, order, name, inFlight), func(t *testing.T) {
						p := newPayroll(t, fsm.EntryVersion)
						p.offer(transfer("pay", schedule.when), "", everyone...)
						p.offer(claim("claim"), "", everyone...)
						p.runUntil(59)
						if !inFlight {
							p.runUntil(70)
						}
						for inFlight && p.state.Jobs["pay"].Firing == nil {
							p.stepToFiring()
						}
						rename(p, transfer(name, schedule.when))
						p.propose()
						p.runUntil(240)
						p.expectPaidAt(schedule.want...)
					})
				}
			}
		}
	}
}

// stepToFiring brings the job "pay" one step closer to its firing of minute 60.
func (p *payroll) stepToFiring() {
	if p.now.Minute() != 0 {
		p.advance(payrollStep)
		p.apply("a", fsm.PutToken{Token: fsm.Token{ID: "x", Name: "x", Role: fsm.RoleRead, Hash: strings.Repeat("0", 64)}})
	}
	p.finishAttempts()
	if !p.propose() {
		p.Fatal("the job does not fire")
	}
}

// Such a cluster cannot pass a due time on, so an interval starts again.
func TestARenameNeverPaysEarlyBeforeFinalizing(t *testing.T) {
	for kind, schedule := range hourlySchedules {
		for order, rename := range renames {
			t.Run(kind+"/"+order, func(t *testing.T) {
				p := newPayroll(t, 12)
				p.offer(transfer("pay", schedule.when), "", everyone...)
				p.offer(claim("claim"), "", everyone...)
				p.runUntil(70)
				rename(p, transfer("salary", schedule.when))
				p.runUntil(260)
				for i := 1; i < len(p.paid); i++ {
					if p.paid[i]-p.paid[i-1] < time.Hour {
						t.Errorf("paid at %v", p.paid)
					}
				}
				if missing := len(schedule.want) - len(p.paid); missing < 0 || missing > 1 {
					t.Errorf("paid at %v, want about %v", p.paid, schedule.want)
				}
				if p.state.Level > 12 {
					t.Errorf("the state has level %d", p.state.Level)
				}
			})
		}
	}
}

func TestAPaymentThatIsAddedAgainKeepsItsSchedule(t *testing.T) {
	for kind, schedule := range hourlySchedules {
		for _, name := range []string{"pay", "salary"} {
			t.Run(kind+"/"+name, func(t *testing.T) {
				p := newPayroll(t, fsm.EntryVersion)
				p.apply("a", p.put(transfer("pay", schedule.when)))
				p.apply("a", p.put(claim("claim")))
				p.runUntil(70)
				p.apply("a", fsm.RemoveJob{ID: "pay"})
				p.runUntil(80)
				p.apply("a", p.put(transfer(name, schedule.when)))
				p.runUntil(240)
				p.expectPaidAt(schedule.want...)
			})
		}
	}
}

func TestAFirstRunAndARequestedOneDoNotWait(t *testing.T) {
	p := newPayroll(t, fsm.EntryVersion)
	p.apply("a", p.put(transfer("pay", afterHour)))
	p.runUntil(10)
	toBob := transfer("bob", afterHour)
	toBob.Action.Data = `{"to":"bob"}`
	p.apply("a", p.put(toBob))
	p.apply("a", p.put(transfer("salary", afterHour)))
	p.runUntil(20)
	p.apply("a", fsm.QueueJob{ID: "salary"})
	p.runUntil(90)
	p.expectPaidAt(0, 10, 20, 70, 80)
}

func TestARenamedPaymentWaitsForAnUnknownOutcome(t *testing.T) {
	for name, tc := range map[string]struct {
		decision fsm.Command
		want     []int
	}{
		"settled as done":     {fsm.SettleFiring{ID: "pay", Firing: 1, Done: true}, []int{0, 90}},
		"settled as not done": {fsm.SettleFiring{ID: "pay", Firing: 1}, []int{0, 30, 90}},
		"removed by force":    {fsm.RemoveJob{ID: "pay", Force: true}, []int{0, 90}},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPayroll(t, fsm.EntryVersion)
			p.held = true
			p.offer(transfer("pay", afterHour), "", everyone...)
			p.runUntil(1)
			p.withdraw("pay", everyone...)
			p.offer(transfer("salary", afterHour), "", everyone...)
			p.runUntil(30)
			if o := Explain(p.state, p.state.Jobs["salary"], p.peers, p.now); !strings.Contains(o.Waits, `"pay"`) {
				t.Errorf("the new job's outlook is %+v", o)
			}
			p.apply("a", tc.decision)
			p.held = false
			p.runUntil(100)
			p.expectPaidAt(tc.want...)
		})
	}
}

func TestAPaymentFollowsARenamedJobOnce(t *testing.T) {
	report := func(name string) fsm.JobSpec {
		return fsm.JobSpec{ID: name, Kind: fsm.JobCommand, HasProgram: true, When: afterHour, Timeout: 1000, Backoff: 1000}
	}
	follower := func(name, leader string) fsm.JobSpec { return transfer(name, fsm.JobSchedule{Follows: leader}) }
	for name, tc := range map[string]struct {
		leader func(string) fsm.JobSpec
		change func(*payroll)
		want   []int
	}{
		"it still names the old job": {claim, func(p *payroll) { p.withdraw("first", everyone...) }, []int{0, 60, 120}},
		"both jobs have two names": {claim, func(p *payroll) {
			p.offer(follower("salary", "second"), "", everyone...)
		}, []int{0, 60, 120}},
		"the job is a command": {report, func(p *payroll) {
			p.withdraw("first", everyone...)
			p.withdraw("pay", everyone...)
			p.offer(follower("pay", "second"), "", everyone...)
		}, []int{0, 70, 130}},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPayroll(t, fsm.EntryVersion)
			p.offer(follower("pay", "first"), "", everyone...)
			p.offer(tc.leader("first"), "", everyone...)
			p.runUntil(10)
			p.offer(tc.leader("second"), "", everyone...)
			tc.change(p)
			p.runUntil(140)
			p.expectPaidAt(tc.want...)
		})
	}
}

func TestTheSamePaymentAtOtherTimesIsMade(t *testing.T) {
	p := newPayroll(t, fsm.EntryVersion)
	for name, cron := range map[string]string{"early": "10 * * * *", "late": "11 * * * *", "copy": "10 */1 * * *"} {
		p.apply("a", p.put(transfer(name, fsm.JobSchedule{Cron: cron})))
	}
	p.runUntil(100)
	p.expectPaidAt(10, 11, 70, 71)
}

func TestPaymentsWhoseDataComesFromAProgram(t *testing.T) {
	supplied := func(name string) fsm.JobSpec {
		spec := transfer(name, afterHour)
		spec.HasProgram = true
		spec.Action.Data = ""
		return spec
	}
	for name, tc := range map[string]struct {
		program string
		renamed bool
		want    []int
	}{
		"a copy":                     {want: []int{0, 60, 120}},
		"another program":            {program: "bob", want: []int{0, 10, 60, 70, 120}},
		"the program is renamed too": {program: "salary", renamed: true, want: []int{0, 60, 120}},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPayroll(t, fsm.EntryVersion)
			p.offer(supplied("pay"), "alice", everyone...)
			p.runUntil(10)
			if tc.renamed {
				p.withdraw("pay", everyone...)
			}
			p.offer(supplied("salary"), cmp.Or(tc.program, "alice"), everyone...)
			p.runUntil(120)
			p.expectPaidAt(tc.want...)
		})
	}
}
