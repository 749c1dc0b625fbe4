package sim_test

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster"
	"roundtable/cluster/control"
	"roundtable/fsm"
)

// standbyMonth is the life of a producer that is outside the schedule on most days. Whenever it is voted in, its window
// is the very first of the new schedule, so the managers get no notice.
type standbyMonth struct {
	*world
	outside *node // takes over after a yield
}

// TestAStandbysMonth plays the events of 30 days. After each day's events, a round passes, or ROUNDTABLE_MONTH_DAY,
// such as 24h. Whatever the members say outside the schedule must not mention a window.
func TestAStandbysMonth(t *testing.T) {
	if testing.Short() {
		t.Skip("many runs of the controllers")
	}
	quiet, err := time.ParseDuration(cmp.Or(os.Getenv("ROUNDTABLE_MONTH_DAY"), "126s"))
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	k := &standbyMonth{}
	prepare := func(w *world) {
		neverVotedIn(w)
		w.store = newStore()
		w.peers.savanna.Store(true)
		w.members[2].config.Dir = dir
		w.members[2].config.Stores = cluster.Stores{}
		k.world = w
		k.outside = w.plainNode("outside")
	}
	events := map[int][]func() error{
		2:  {k.backUp},
		4:  {k.serveARound},
		7:  {k.upgradeNodes},
		8:  {k.serveARound},
		10: {k.handOff, k.serveARound},
		12: {k.yield},
		14: {k.letTheOutsideNodeServe},
		16: {k.takeOver, k.serveARound},
		19: {k.loseTheHolder, k.serveARound},
		22: {k.loseTheMajority, k.followTheAdvice, k.serveARound},
		24: {k.rejoin},
		26: {k.backUp, k.handOff},
		29: {k.serveARound},
	}
	preparedScenario(t, 21, prepare, func(w *world) error {
		for day := 1; day <= 30; day++ {
			for _, event := range events[day] {
				if err := event(); err != nil {
					return fmt.Errorf("day %d: %w", day, err)
				}
			}
			if err := errors.Join(k.listen(quiet), k.checkNoAlarm()); err != nil {
				return fmt.Errorf("day %d: %w", day, err)
			}
		}
		return w.catalogued()
	})
}

// listen lets time pass outside the schedule, and checks what each member says.
func (k *standbyMonth) listen(d time.Duration) error {
	for end := time.Now().Add(d); time.Now().Before(end); {
		if err := k.pass(5 * time.Second); err != nil {
			return err
		}
		for _, m := range k.members {
			if err := k.checkNoWindow(m); err != nil {
				return err
			}
		}
	}
	return nil
}

func (k *standbyMonth) checkNoWindow(m *member) error {
	if !m.up() {
		return nil
	}
	snapshot := m.snapshot()
	round := snapshot.Round()
	if round.Next != nil || round.Current != nil || len(round.Uncounted) > 0 || round.Month.Missed > 0 {
		return fmt.Errorf("%s shows %+v, want no coming, running, uncounted or missed window", m.id, round)
	}
	_, problem := snapshot.Vitals()
	texts := []string{problem, m.manager.LeaseReason(), snapshot.Peers[m.id].Report.Unsure}
	for _, a := range k.alerts(m) {
		texts = append(texts, a.Text, a.Hint)
	}
	for _, o := range snapshot.State.RunningOperations() {
		texts = append(texts, m.operations.OperationReason(o.ID))
	}
	for _, text := range texts {
		if strings.Contains(text, "window") {
			return fmt.Errorf("%s says %q, want no window outside the schedule", m.id, text)
		}
	}
	return nil
}

// checkNoAlarm requires a heartbeat, unless production is yielded, and no critical alert.
func (k *standbyMonth) checkNoAlarm() error {
	m := k.someone()
	if ok, problem := m.snapshot().Vitals(); !ok && k.newest().Yielded == nil {
		return fmt.Errorf("got no heartbeat because %s, want one", problem)
	}
	for _, a := range k.alerts(m) {
		if a.Severity == wire.Critical {
			return fmt.Errorf("got the critical alert %q, want none", a.Text)
		}
	}
	return nil
}

// complete listens until an operation is done.
func (k *standbyMonth) complete(id uint64, err error) error {
	for end := time.Now().Add(10 * time.Minute); err == nil && time.Now().Before(end); {
		err = k.listen(time.Second)
		if o, _ := k.newest().Operation(id); over(o) {
			break
		}
	}
	_, err = k.done(id, err)
	return err
}

func (k *standbyMonth) backUp() error { return k.complete(k.backup(fsm.Task{})) }

func (k *standbyMonth) upgradeNodes() error {
	return errors.Join(k.complete(k.upgrade(fsm.Upgrade{Tag: newVersion})), k.runAll(newVersion))
}

func (k *standbyMonth) handOff() error {
	return k.complete(k.someone().manager.Handoff(k.nodes, "", "safe", ""))
}

func (k *standbyMonth) serveARound() error { return k.voteInAndOut(k.holder().id) }

// voteInAndOut puts the account into the schedule for one round. The signer must sign its window whole, and no member
// may blame anybody for a window meanwhile.
func (k *standbyMonth) voteInAndOut(signer string) error {
	round := k.peers.round()
	first := (chain.SlotAt(time.Now().UnixMilli()) + 2 + round) / round * round
	k.peers.elect(first)
	k.peers.elect(first + round)
	for end := time.UnixMilli((first + round + 2*chain.WindowSlots).UnixMilli()); time.Now().Before(end); {
		if err := k.pass(2 * time.Second); err != nil {
			return err
		}
		blames := func(a wire.Alert) bool { return strings.Contains(a.Text, "window") }
		if alerts := k.alerts(k.someone()); slices.ContainsFunc(alerts, blames) {
			return fmt.Errorf("got the alerts %+v, want none about a window", alerts)
		}
	}
	for slot := first; slot <= first.WindowLast(); slot++ {
		if by := k.peers.by(slot); !slices.Equal(by, []string{signer}) {
			return fmt.Errorf("slot %d of the first window was signed by %v, want %s", slot-first+1, by, signer)
		}
	}
	if w, _ := k.newest().Round.Counted(first); w.Signed != chain.WindowSlots {
		return fmt.Errorf("the first window was counted as %+v, want all of it signed", w)
	}
	return nil
}

func (k *standbyMonth) yield() error {
	_, err := k.someone().manager.Yield(k.nodes, "to another host", "")
	return errors.Join(err, k.listen(5*time.Second), k.outside.Resume(k.nodes))
}

func (k *standbyMonth) letTheOutsideNodeServe() error { return k.voteInAndOut(k.outside.id) }

func (k *standbyMonth) takeOver() error {
	if err := k.outside.Pause(k.nodes); err != nil {
		return err
	}
	_, err := k.someone().manager.TakeOver(k.nodes, "")
	return errors.Join(err, k.listen(5*time.Second))
}

func (k *standbyMonth) loseTheHolder() error {
	holder := k.holder()
	return errors.Join(k.kill(holder), k.listen(time.Minute), k.start(holder), k.settle())
}

func (k *standbyMonth) loseTheMajority() error {
	if err := k.recoverLastMember(); err != nil {
		return err
	}
	return errors.Join(k.start(k.members[2]), k.listen(2*k.roundTime()))
}

// followTheAdvice requires that the survivor asks for a takeover. It must not begin by itself, because the lost members
// could hold a lease that no block shows.
func (k *standbyMonth) followTheAdvice() error {
	survivor := k.members[2]
	if s := k.newest(); !s.Lease.Fenced() || chain.SlotAt(time.Now().UnixMilli()) < control.RecoveredFrom(s) {
		return fmt.Errorf("got the lease %+v, want none although the fence's time is over", s.Lease)
	}
	asks := func(a wire.Alert) bool { return a.Code == wire.AlertNoHolder && a.Hint == "roundtable takeover" }
	if alerts := k.alerts(survivor); !slices.ContainsFunc(alerts, asks) {
		return fmt.Errorf("got the alerts %+v, want one that asks for a takeover", alerts)
	}
	return k.takeOver()
}

// rejoin starts the lost members with empty raft folders.
func (k *standbyMonth) rejoin() error {
	for _, m := range k.members[:2] {
		m.config.Stores = cluster.MemoryStores()
		m.config.Found = false
		if err := errors.Join(k.start(m), k.pass(20*time.Second)); err != nil {
			return err
		}
	}
	return k.settle()
}
