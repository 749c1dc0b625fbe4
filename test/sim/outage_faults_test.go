package sim_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"roundtable/chain"
	"roundtable/cluster/clustertest"
)

// outsider is the id of the node outside the cluster that produces after a yield.
const outsider = "outsider"

// beginFunc is the type of kind.begin.
type beginFunc = func(*world, step, *member) (func() error, error)

// onAllNodes applies a fault of one node to every member that has a node.
func onAllNodes(begin beginFunc) beginFunc {
	return func(w *world, st step, _ *member) (func() error, error) {
		return w.beginOn(w.members[:len(w.members)-w.sched.Witnesses], st, begin)
	}
}

// beginOn applies a fault to several members, and returns the end of all.
func (w *world) beginOn(members []*member, st step, begin beginFunc) (func() error, error) {
	var ends []func() error
	for _, m := range members {
		end, err := begin(w, st, m)
		if err != nil {
			return nil, err
		}
		if end != nil {
			ends = append(ends, end)
		}
	}
	return func() (errs error) {
		for _, end := range ends {
			errs = errors.Join(errs, end())
		}
		return errs
	}, nil
}

// switchHostsOff kills all members but the one that the step names, if any.
func (w *world) switchHostsOff(st step, survivor *member) (func() error, error) {
	return w.beginOn(w.others(survivor), st, kinds["kill"].begin)
}

// skipSlots makes a node skip our slots without a reason: those of the account in st.Way, or else all.
func (w *world) skipSlots(st step, m *member) (func() error, error) {
	accounts := w.peers.accounts
	if st.Way != "" {
		accounts = []string{st.Way}
	}
	m.node.skips.Store(&accounts)
	return func() error { m.node.skips.Store(nil); return nil }, nil
}

func (w *world) killSigner(_ step, m *member) (func() error, error) {
	return w.signer(step{Kind: "signer-dead"}, m)
}

// microforks delays our blocks on their way to the other producers, or with the way "in" theirs to us.
func (w *world) microforks(st step, _ *member) (func() error, error) {
	set := func(delay span) {
		w.mu.Lock()
		defer w.mu.Unlock()
		for _, m := range w.members {
			way := [2]string{m.id, rivals}
			if st.Way == "in" {
				way = [2]string{rivals, m.id}
			}
			w.slow[way] = clustertest.Path{Latency: time.Duration(delay)}
		}
	}
	set(st.By)
	return func() error { set(0); return nil }, nil
}

func (w *world) haltChain(step, *member) (func() error, error) {
	w.peers.halted.Store(true)
	return func() error {
		w.peers.halted.Store(false)
		w.peers.wake()
		w.peers.meet()
		return nil
	}, nil
}

// voteOut takes our first account out of the schedule. Each change begins with the window after the next.
func (w *world) voteOut(step, *member) (func() error, error) {
	elect := func() error {
		w.peers.elect(currentSlot().WindowLast() + 1 + chain.WindowSlots)
		return nil
	}
	return elect, elect()
}

// yieldToOutsider gives production away, and takes it back at the end. With the way "nobody", the outsider never signs.
func (w *world) yieldToOutsider(st step, _ *member) (func() error, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	asked := w.someone()
	if _, err := asked.manager.Yield(ctx, "to the outsider", ""); err != nil {
		return nil, err
	}
	node := w.peers.named(outsider)
	if st.Way != "nobody" {
		state, _ := asked.cluster.View()
		start := time.UnixMilli((state.Yielded.From - 1).UnixMilli())
		w.later(time.Until(start), func() error { return node.Resume(context.Background()) })
	}
	return func() error {
		return errors.Join(node.Pause(context.Background()), w.takeBack())
	}, nil
}

// takeBack ends a yield like an operator, who first waits for the other faults to end.
func (w *world) takeBack() error {
	if len(w.active) > 0 || w.leader() == nil {
		w.later(5*time.Second, w.takeBack)
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	_, err := w.leader().manager.TakeOver(ctx, "")
	if err != nil && strings.Contains(err.Error(), "has not compared its clock") { // it has only just been elected
		w.later(5*time.Second, w.takeBack)
		return nil
	}
	return err
}

// named returns the node with an id, which must exist.
func (p *peers) named(id string) *node {
	return p.nodes[slices.IndexFunc(p.nodes, func(n *node) bool { return n.id == id })]
}

// isCutOff reports whether the injected faults leave a member no way to know if our blocks reach the chain: neither by
// itself, nor from a member that it can talk to.
func (w *world) isCutOff(m *member) bool {
	return !slices.ContainsFunc(w.reachedBy(m), w.seesChain)
}

// reachedBy returns a member and the running members that have an intact link with it.
func (w *world) reachedBy(m *member) []*member {
	return slices.DeleteFunc(slices.Clone(w.members), func(o *member) bool {
		return !o.up() || w.isCut(m.id, o.id) || w.isCut(o.id, m.id)
	})
}

// seesChain reports whether a member's node gets the chain's blocks. Without other producers there may be none to get.
// Then only a majority knows that nobody else signs, and only until it yields.
func (w *world) seesChain(m *member) bool {
	node := m.node.View()
	if node.State != "running" || w.peers.halted.Load() {
		return false
	}
	if w.peers.gaps() {
		return !w.isCut(rivals, m.id)
	}
	hasMajority := len(w.reachedBy(m)) > len(w.members)/2
	return node.Head.Slot+chain.WindowSlots > currentSlot() || (hasMajority && w.newest().Yielded == nil)
}
