package sim_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/fsm"
)

// forkSchedule is a hard fork, and what happens during its wait. All faults hit one member, so a majority remains.
type forkSchedule struct {
	Blocks uint32 // from the request to the hard fork
	Tag    string
	Victim string // as step.Who
	Plans  bool   // backups that stop a node for minutes, snapshots and verifications
	Events []forkEvent
}

// forkEvent happens some blocks before the hard fork.
type forkEvent struct {
	Before uint32
	Kind   string
	For    time.Duration // 0: until the hard fork has ended
}

func drawForkSchedule(d dice) forkSchedule {
	const block = chain.SlotMillis * time.Millisecond
	s := forkSchedule{
		Blocks: uint32(time.Duration(d.long(3*time.Minute, 45*time.Minute)) / block),
		Tag:    pick(d.Rand, newVersion, newVersion, otherFormat),
		Victim: pick(d.Rand, "holder", "leader", "standby", "other"),
		Plans:  d.IntN(2) == 0,
	}
	if s.Tag == otherFormat {
		s.Blocks += 600 // for the snapshots
	}
	moment := func() uint32 { // often at the beginning of a step
		edge := pick(d.Rand, s.Blocks, 604, 600, 10, d.Uint32N(s.Blocks), d.Uint32N(s.Blocks))
		return max(min(edge, s.Blocks), 8) - d.Uint32N(8)
	}
	fault := forkEvent{Before: moment(), Kind: pick(d.Rand, "kill", "kill", "new home", "maintenance", "kill-node", "remove")}
	if d.IntN(2) == 0 {
		fault.For = time.Duration(d.long(time.Second, 10*time.Minute))
	}
	s.Events = []forkEvent{fault}
	if d.IntN(2) == 0 {
		s.Events = append(s.Events, forkEvent{Before: moment(), Kind: "add"})
	}
	for range d.IntN(3) {
		event := forkEvent{Before: moment(), Kind: pick(d.Rand, "rollout", "backup", "handoff", "leadership")}
		s.Events = append(s.Events, event)
	}
	slices.SortStableFunc(s.Events, func(a, b forkEvent) int { return int(b.Before) - int(a.Before) })
	s.Blocks = s.blocksWithoutIdleStart()
	return s
}

// blocksWithoutIdleStart shortens a wait in which nothing happens between the staging and the first event, since a
// run's cost is its length. Events keep their distance from the block. Plans and renewed snapshots need the whole wait.
func (s forkSchedule) blocksWithoutIdleStart() uint32 {
	const firstRenewal = fsm.HardForkArmBlocks + 2*fsm.HardForkRefreshBlocks
	if s.Plans || (s.Tag == otherFormat && s.Blocks >= firstRenewal) {
		return s.Blocks
	}
	start := uint32(240) // the staging, and two minutes of the wait
	if s.Tag == otherFormat {
		start += 600 // for the snapshots
	}
	return min(s.Blocks, max(s.Events[0].Before, fsm.HardForkArmBlocks)+start)
}

// TestHardForkSeeds: whatever happens to one member during the wait, the others switch at the block, after their hook.
// The result names each member that did not, and that member follows when it can. Optional work keeps away from the
// block, and no later block comes from the old version.
func TestHardForkSeeds(t *testing.T) {
	t.Attr("ci", "also-race")
	count := uint64(40)
	if testing.Short() {
		count = 2
	}
	first, last := seedRange(t, count)
	for seed := first; seed <= last; seed++ {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) { playForkSeed(t, seed) })
	}
	if testing.Short() || os.Getenv("ROUNDTABLE_SEED") != "" {
		return
	}
	for name, seed := range namedForkSeeds {
		t.Run(name, func(t *testing.T) { playForkSeed(t, seed) })
	}
}

// namedForkSeeds draw schedules that are too rare for the first seeds to include.
var namedForkSeeds = map[string]uint64{
	"the holder has missed its snapshot":         910056,
	"a backup stops a node until the wait's end": 924035,
}

func playForkSeed(t *testing.T, seed uint64) {
	defer deterministic(seed)()
	s := drawForkSchedule(dice{rand.New(rand.NewPCG(seed, 17))})
	var w *world
	var err error
	bubble(t, func() {
		w = makeWorld(schedule{Seed: seed, Members: 4, P2P: span(5 * time.Millisecond), Wire: span(time.Millisecond)})
		run := &forkRun{world: w, plan: s, spare: w.members[3]}
		w.members = w.members[:3]
		err = errors.Join(run.live(), w.safe())
		err = errors.Join(err, w.close())
	})
	if err != nil {
		t.Errorf("seed %d: %+v\n%v\nlog of the members:\n%s", seed, s, err, w.log.buf.String())
	}
}

// forkRun is a forkSchedule in progress.
type forkRun struct {
	*world
	plan      forkSchedule
	spare     *member // the host that may be added
	victim    *member
	id        uint64
	at        uint32
	requested time.Time
	repair    func() error // ends a fault that outlasts the hard fork
	removing  bool
}

func (r *forkRun) live() error {
	if err := r.setUp(); err != nil {
		return err
	}
	r.victim = r.who(r.plan.Victim)
	healthy := r.others(r.victim)
	r.at = r.head() + r.plan.Blocks
	r.requested = time.Now()
	var err error
	if r.id, err = r.upgrade(fsm.Upgrade{Tag: r.plan.Tag, AtBlock: r.at, HardFork: true}); err != nil {
		return err
	}
	fork, err := r.wait()
	if err != nil {
		return err
	}
	if err := r.checkResult(fork, healthy); err != nil {
		return err
	}
	if err := r.recover(); err != nil {
		return err
	}
	return errors.Join(r.checkHooks(), r.checkBlocks())
}

func (r *forkRun) setUp() error {
	r.history.off = true
	r.peers.fork = true
	r.store = newStore()
	r.store.slowCopy = 6 * time.Minute
	r.store.hurry = make(chan struct{})
	for _, m := range r.members {
		if err := r.start(m); err != nil {
			return err
		}
	}
	if err := r.settle(); err != nil || !r.plan.Plans {
		return err
	}
	every := (2 * time.Minute).Milliseconds()
	for _, p := range []fsm.Plan{
		{ID: "data", Name: fsm.KindBackup, Task: fsm.Task{Copies: fsm.CopiesData, Repository: repository}, Every: every},
		{ID: "snap", Name: fsm.KindBackup, Task: fsm.Task{Copies: fsm.CopiesSnapshot, Repository: repository}, Every: every},
		{ID: "look", Name: fsm.KindVerify, Task: fsm.Task{Repository: repository}, Every: every},
	} {
		if _, err := r.someone().operations.PutPlan(context.Background(), p, ""); err != nil {
			return err
		}
	}
	return nil
}

// tip returns the highest block of any member's node.
func (r *forkRun) tip() *block {
	best := r.members[0].node.top()
	for _, m := range r.members {
		if top := m.node.top(); top.Num > best.Num {
			best = top
		}
	}
	return best
}

func (r *forkRun) head() uint32 { return r.tip().Num }

// wait lets the events happen, and returns the hard fork once it has ended.
func (r *forkRun) wait() (fsm.Operation, error) {
	events := r.plan.Events
	for until := time.Now().Add(2 * time.Hour); time.Now().Before(until); {
		for len(events) > 0 && r.head()+events[0].Before >= r.at {
			if err := r.happen(events[0]); err != nil {
				return fsm.Operation{}, fmt.Errorf("%s: %w", events[0].Kind, err)
			}
			events = events[1:]
		}
		if err := errors.Join(r.tryRemoval(), r.pass(250*time.Millisecond), r.checkQuiet()); err != nil {
			return fsm.Operation{}, err
		}
		if o, ok := r.newest().Operation(r.id); ok && over(o) {
			return o, nil
		}
	}
	return fsm.Operation{}, errors.New("the hard fork does not end")
}

func (r *forkRun) happen(e forkEvent) error {
	r.note("%s, %d blocks before the hard fork", e.Kind, int(r.at)-int(r.head()))
	var end func() error
	var err error
	switch m := r.victim; e.Kind {
	case "kill":
		end, err = r.down(m, r.kill)
	case "new home":
		end, err = r.down(m, r.kill)
		m.home.mu.Lock()
		m.home.staged = map[string]bool{m.home.current: true}
		m.home.mu.Unlock()
	case "kill-node":
		m.node.die()
		end = func() error { return r.bootIfDown(m) }
	case "maintenance": // as /v1/maintenance, which stops the node
		r.setMaintenance(m, true)
		m.node.die()
		end = func() error {
			r.setMaintenance(m, false)
			return r.bootIfDown(m)
		}
	case "remove":
		r.removing = true
		return r.kill(m)
	case "add":
		r.spare.home.snapshots = []uint32{1} // a new host starts from a snapshot
		r.spare.config.Join = []string{r.someone().config.GossipBind}
		r.members = append(r.members, r.spare)
		return r.start(r.spare)
	default:
		return r.begin(step{Kind: e.Kind, Who: r.someone().id, To: "standby", When: "now", Way: fsm.CopiesData})
	}
	if e.For == 0 {
		r.repair = end
	} else if end != nil {
		r.active = append(r.active, trouble{time.Now().Add(e.For), e.Kind, end})
	}
	return err
}

func (r *forkRun) bootIfDown(m *member) error {
	if m.node.View().State != "running" && !m.node.stopped() {
		m.homeNow.boot()
	}
	return nil
}

func (r *forkRun) setMaintenance(m *member, on bool) {
	r.request(m, func(ctx context.Context) (uint64, error) {
		return m.cluster.Propose(ctx, fsm.SetMember{ID: m.id, Maintenance: &on}, "")
	})
}

// tryRemoval removes the dead victim as soon as the cluster allows it.
func (r *forkRun) tryRemoval() error {
	if !r.removing {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = r.someone().cluster.Remove(ctx, r.victim.id) // refused while it holds the lease, or is being switched
	if _, member := r.newest().Members[r.victim.id]; !member {
		r.removing = false
		r.members = r.others(r.victim)
	}
	return nil
}

// checkQuiet returns an error if optional work runs between ten minutes before the block and the hard fork's end.
func (r *forkRun) checkQuiet() error {
	head := r.head()
	fork, _ := r.newest().Operation(r.id)
	if head+1200 < r.at || over(fork) || time.Since(r.requested) < time.Minute {
		return nil
	}
	for _, o := range r.newest().RunningOperations() {
		planned := o.Task != nil && o.Task.Plan != "" && o.Current().Name != fsm.StepStore
		if planned || o.Kind == fsm.KindRollout {
			return fmt.Errorf("%s %d is at %q, %d blocks before the hard fork", o.Kind, o.ID, o.Current().Name, int(r.at)-int(head))
		}
	}
	return nil
}

func (r *forkRun) checkResult(fork fsm.Operation, healthy []*member) error {
	result := fmt.Sprintf("the hard fork is %s: %s", fork.Outcome, fork.Reason)
	r.note("%s", result)
	for _, m := range healthy {
		if !slices.Contains(fork.Roll.Done, m.id) {
			return fmt.Errorf("%s had no fault, but was not switched; %s", m.id, result)
		}
	}
	for id := range r.newest().Members {
		joinedLater := r.newest().Members[id].Joined >= fork.Ended-1000
		if !slices.Contains(fork.Roll.Done, id) && !joinedLater && !strings.Contains(fork.Reason, id) {
			return fmt.Errorf("%s was not switched, and is not named; %s", id, result)
		}
	}
	return nil
}

// recover ends the faults, and waits until all members have the new version.
func (r *forkRun) recover() error {
	if r.plan.Plans { // they would keep a node busy all the time
		for _, id := range []string{"data", "snap", "look"} {
			if _, err := r.someone().operations.SetPlan(context.Background(), id, true, ""); err != nil {
				return err
			}
		}
	}
	if err := errors.Join(r.pass(20*time.Second), r.rest()); err != nil {
		return err
	}
	if r.repair != nil {
		if err := r.repair(); err != nil {
			return err
		}
	}
	for until := time.Now().Add(20 * time.Minute); time.Now().Before(until); {
		if err := errors.Join(r.tryRemoval(), r.pass(time.Second)); err != nil {
			return err
		}
		if r.runAll(r.plan.Tag) == nil {
			close(r.store.hurry) // no switch is left that a slow backup could delay
			return r.settle()
		}
	}
	return r.runAll(r.plan.Tag)
}

func (r *forkRun) checkHooks() error {
	for _, m := range r.members {
		if s := m.home.firstSwitch(); !s.hooked {
			return fmt.Errorf("%s was switched before its hook had run", m.id)
		}
	}
	return nil
}

// checkBlocks returns an error if the old version has signed a block after the hard fork, or production has paused for
// longer than the members may wait for each other.
func (r *forkRun) checkBlocks() error {
	const maxPauseSlots = 120
	for b := r.tip(); b.Num > r.at; b = b.below {
		for _, id := range r.peers.by(b.Slot) {
			if m := r.named(id); m == nil || b.Slot < m.home.firstSwitch().slot {
				return fmt.Errorf("%s signed block %d with the old version, the hard fork is at %d", id, b.Num, r.at)
			}
		}
		if gap := b.Slot - b.below.Slot; gap > maxPauseSlots {
			return fmt.Errorf("%d slots before block %d, the hard fork is at %d", gap, b.Num, r.at)
		}
	}
	return nil
}
