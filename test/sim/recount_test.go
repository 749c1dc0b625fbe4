package sim_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/fsm"
)

// missedOnChain counts our slots from first to last that have no block on a member's chain.
func (w *world) missedOnChain(m *member, first, last chain.Slot) (missed int) {
	for slot := first; slot <= last; slot++ {
		if n, _ := m.node.Signed(slot, slot); n == 0 && w.peers.owner(slot) == producer {
			missed++
		}
	}
	return missed
}

func missedInTotals(s *fsm.State) (missed int) {
	for _, h := range s.Round.Hours {
		missed += h.Missed
	}
	return missed
}

// Only the holder's outgoing blocks are lost, so it signs and counts a whole window that never reaches the chain.
func TestAnOrphanedWindowIsCountedAgain(t *testing.T) {
	for name, then := range map[string]func(w *world, holder *member) error{
		"the holder stays cut off": func(*world, *member) error { return nil },
		"the holder dies":          func(w *world, holder *member) error { return w.kill(holder) },
		"the holder switches forks": func(w *world, _ *member) error {
			err := w.untilPosition(34) // by then its fork is the shorter one
			w.mu.Lock()
			clear(w.p2pCuts)
			w.mu.Unlock()
			w.peers.meet()
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			scenario(t, 3, func(w *world) error {
				if err := errors.Join(w.pass(20*time.Second), w.untilPosition(30)); err != nil {
					return err
				}
				holder, before := w.holder(), missedInTotals(w.newest())
				for _, m := range w.others(holder) { // or it would give way within the window [L18]
					m.manager.Configure(control.Settings{NoFailover: true})
				}
				window := chain.SlotAt(time.Now().UnixMilli()).WindowLast() + 1
				cut := func(to string) {
					w.mu.Lock()
					defer w.mu.Unlock()
					w.p2pCuts[[2]string{holder.id, to}]++
				}
				for _, m := range w.others(holder) {
					cut(m.id)
				}
				rest := w.peers.nodes[slices.IndexFunc(w.peers.nodes, func(n *node) bool { return n.id == rivals })]
				rest.deaf(true) // still connected, or the holder would notice
				if err := w.untilPosition(17); err != nil {
					return err
				}
				if first, _ := w.newest().Round.Counted(window); first.Signed == 0 {
					return fmt.Errorf("the holder did not count its own fork: %+v", first)
				}
				for _, m := range w.others(holder) {
					m.manager.Configure(control.Settings{})
				}
				cut(rivals)
				rest.deaf(false)
				if err := errors.Join(then(w, holder), w.pass(40*time.Second), w.untilPosition(35)); err != nil {
					return err
				}
				s := w.newest()
				if got, _ := s.Round.Counted(window); got.Missed != 12 || !s.Round.IsFinal(window) {
					return fmt.Errorf("the orphaned window is %+v; final are %v", got, s.Round.Final)
				}
				want := w.missedOnChain(w.others(holder)[0], window, s.Round.Windows[len(s.Round.Windows)-1].First+11)
				if got := missedInTotals(s) - before; got != want || len(w.told("round.missed")) == 0 {
					return fmt.Errorf("the totals have %d missed slots, the chain %d; history: %v", got, want, w.told("round.missed"))
				}
				return nil
			})
		})
	}
}

// The outage is longer than the windows that the state stores. With a single producer, no block shows that time passes.
func TestTheSurvivorCountsAnOutage(t *testing.T) {
	for _, producers := range []int{1, 3} {
		t.Run(fmt.Sprint(producers, " producers"), func(t *testing.T) {
			scenario(t, producers, func(w *world) error {
				if err := w.pass(30 * time.Second); err != nil {
					return err
				}
				others, s := w.others(w.holder()), w.newest()
				gone, survivor := []*member{w.holder(), others[0]}, others[1]
				before, from := missedInTotals(s), s.Round.Windows[len(s.Round.Windows)-1].First+12
				if err := errors.Join(w.killAll(gone...), w.pass(5*time.Minute)); err != nil {
					return err
				}
				if err := errors.Join(w.startAll(gone...), w.settle(), w.pass(time.Minute)); err != nil {
					return err
				}
				s = w.newest()
				want := w.missedOnChain(survivor, from, s.Round.Windows[len(s.Round.Windows)-1].First+11)
				if got := missedInTotals(s) - before; got != want || len(s.Round.Gaps) > 0 {
					return fmt.Errorf("the totals have %d missed slots, the chain %d; gaps: %v", got, want, s.Round.Gaps)
				}
				if !slices.ContainsFunc(s.History, func(e fsm.Event) bool { return e.Kind == "round.filled" }) {
					return errors.New("no gap was filled")
				}
				return nil
			})
		})
	}
}
