package sim_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"roundtable/cluster/control"
	"roundtable/cluster/operations"
	"roundtable/fsm"
)

// electUntil moves the leadership every 2 to 3 s until the state shows something.
func (w *world) electUntil(what string, limit time.Duration, shown func(*fsm.State) bool) error {
	began := time.Now()
	for turn := 0; !shown(w.newest()); turn++ {
		if time.Since(began) > limit {
			return fmt.Errorf("not within %s of elections: %s; running: %+v", limit, what, w.newest().RunningOperations())
		}
		leader := w.leader()
		followers := slices.DeleteFunc(slices.Clone(w.members), func(m *member) bool { return !m.up() || m == leader })
		next := step{Kind: "leadership", To: followers[turn%len(followers)].id}
		if err := w.begin(next); err != nil {
			return err
		}
		if err := w.pass(2*time.Second + time.Duration(turn%4)*300*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// hasEnded returns whether a state has an operation of a kind with an outcome.
func hasEnded(kind string, outcome fsm.Outcome) func(*fsm.State) bool {
	return func(s *fsm.State) bool {
		return slices.ContainsFunc(s.Operations, func(o fsm.Operation) bool { return o.Kind == kind && o.Outcome == outcome })
	}
}

func TestWaitsEndAlthoughNoLeaderStays(t *testing.T) {
	for name, story := range map[string]func(*world) error{
		"an outage is repaired":      (*world).repairsOutageAmidElections,
		"a rolling restart runs":     (*world).restartsAmidElections,
		"what is scheduled happens":  (*world).keepsSchedulesAmidElections,
		"a dead member is given up":  (*world).givesUpMemberAmidElections,
		"a lost attempt is replaced": (*world).replacesAttemptAmidElections,
	} {
		t.Run(name, func(t *testing.T) {
			s := schedule{Seed: 5, Wire: span(time.Millisecond), P2P: span(5 * time.Millisecond)}
			prepare := func(w *world) {
				w.store = newStore()
				w.jobsDir = t.TempDir()
			}
			scheduledScenario(t, s, prepare, story)
		})
	}
}

func (w *world) repairsOutageAmidElections() error {
	errs := w.killAll(w.members...)
	for _, m := range w.members {
		m.home.mu.Lock()
		m.home.config = badConfig
		m.home.offers = badConfig
		m.home.mu.Unlock()
	}
	if err := errors.Join(errs, w.startAll(w.members...), w.pass(3*time.Second)); err != nil {
		return err
	}
	w.offerAll("corrected")
	return w.electUntil("the rollout is done", 3*time.Minute, hasEnded(fsm.KindRollout, fsm.Done))
}

func (w *world) restartsAmidElections() error {
	if _, err := w.restart("", operations.RequestOptions{}); err != nil {
		return err
	}
	return w.electUntil("the restart is done", 3*time.Minute, hasEnded(fsm.KindRestart, fsm.Done))
}

// addJob gives all members a command that is first due in 5 s.
func (w *world) addJob(id string) (errs error) {
	job := fsm.PutJob{
		Spec: fsm.JobSpec{
			ID: id, Kind: fsm.JobCommand, HasProgram: true, When: fsm.JobSchedule{Every: 600_000},
			Timeout: 60_000, Backoff: 1000, Retries: 1, Holder: true,
		},
		Due:  time.Now().Add(5 * time.Second).UnixMilli(),
		File: &fsm.JobFile{Digest: "same everywhere", Modified: time.Now().UnixMilli()},
	}
	for _, m := range w.members {
		errs = errors.Join(errs, control.Propose(w.nodes, m.cluster, job, ""))
	}
	return errs
}

func (w *world) keepsSchedulesAmidElections() error {
	plan := fsm.Plan{ID: "often", Name: fsm.KindBackup, Every: 60_000, Task: fsm.Task{Copies: fsm.CopiesSnapshot}}
	_, planErr := w.someone().operations.PutPlan(w.nodes, plan, "")
	handoff := fsm.PlannedHandoff{When: "now", At: time.Now().Add(15 * time.Second).UnixMilli()}
	_, handoffErr := w.propose(fsm.PlanHandoff{Handoff: handoff})
	return errors.Join(planErr, handoffErr, w.addJob("report"),
		w.electUntil("the handoff is done", 30*time.Second, hasEnded(fsm.KindHandoff, fsm.Done)),
		w.electUntil("the job has run", 30*time.Second, func(s *fsm.State) bool { return s.Jobs["report"].Counts.Done == 1 }),
		w.electUntil("the plan's backup is done", 2*time.Minute, hasEnded(fsm.KindBackup, fsm.Done)))
}

func (w *world) givesUpMemberAmidElections() error {
	victim := w.others(w.holder())[0]
	id, err := w.restart(victim.id, operations.RequestOptions{})
	if err != nil {
		return err
	}
	_, err = w.await(id, time.Minute, func(o fsm.Operation) bool { return o.Current().Name == fsm.StepRestart })
	isLost := func(s *fsm.State) bool { return s.Incident(fsm.MemberLost, victim.id).Kind == fsm.MemberLost }
	return errors.Join(err, w.kill(victim),
		w.electUntil("the member is recorded as lost", 20*time.Second, isLost),
		w.electUntil("the restart has failed", 90*time.Second, hasEnded(fsm.KindRestart, fsm.Failed)))
}

func (w *world) replacesAttemptAmidElections() error {
	isRunning := func(s *fsm.State) bool { return s.RunningAttempts() == 1 }
	if err := errors.Join(w.addJob("report"), w.electUntil("the job runs", 20*time.Second, isRunning)); err != nil {
		return err
	}
	isDone := func(s *fsm.State) bool { return s.Jobs["report"].Counts.Done == 1 }
	runner := w.named(w.newest().Jobs["report"].Runner)
	return errors.Join(w.kill(runner), w.electUntil("another member has run the job", time.Minute, isDone))
}
