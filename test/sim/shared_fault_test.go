package sim_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"
)

// signingFaults keep a node from signing, although it looks fit.
var signingFaults = []string{"decline", "signer-dead"}

// repairs has a function for each node that ends its fault.
type repairs map[string]func() error

// underASharedFault runs a story after no node could sign for 160 s, in each shape of cluster and chain. The lease must
// have moved only now and then.
func underASharedFault(t *testing.T, story func(*world, repairs) error) {
	t.Helper()
	for _, kind := range signingFaults {
		for _, s := range []schedule{
			{Producers: 1, Witnesses: 1}, {Producers: 1}, {Producers: 3, Witnesses: 1}, {Producers: 3},
		} {
			t.Run(fmt.Sprintf("%s, %d nodes, %d producers", kind, 3-s.Witnesses, s.Producers), func(t *testing.T) {
				ledScenario(t, s, "m3", func(w *world) error {
					before := w.newest().Lease.Epoch
					repair, err := w.failAllNodes(kind)
					err = errors.Join(err, w.pass(160*time.Second))
					if got := w.newest().Lease.Epoch - before; got > 10 {
						err = errors.Join(err, fmt.Errorf("got %d new leases in 160 s, want at most 10", got))
					}
					return errors.Join(err, story(w, repair))
				})
			})
		}
	}
}

func (w *world) failAllNodes(kind string) (repairs, error) {
	w.note("%s on all nodes", kind)
	repair := repairs{}
	for _, m := range w.members[:len(w.members)-w.sched.Witnesses] {
		end, err := kinds[kind].begin(w, step{Kind: kind}, m)
		if err != nil {
			return nil, err
		}
		repair[m.id] = end
	}
	return repair, nil
}

func TestARepairedStandbyEndsASharedFault(t *testing.T) {
	underASharedFault(t, func(w *world, repair repairs) error {
		standby := w.previousHolder() // its turn comes last
		if standby == "" {
			return errors.New("the lease was never tried on another node")
		}
		w.note("%s is repaired", standby)
		if err := repair[standby](); err != nil {
			return err
		}
		for range 70 {
			count, err := w.signersDuring(time.Second)
			if err != nil {
				return err
			}
			if count[standby] > 0 {
				return w.signsAlone(standby)
			}
		}
		return fmt.Errorf("got no block within 70 s after the repair of %s", standby)
	})
}

// previousHolder returns the last member that held the lease before the present holder; "" for none.
func (w *world) previousHolder() string {
	s := w.newest()
	for _, l := range slices.Backward(s.Past) {
		if l.Holder != s.Lease.Holder {
			return l.Holder
		}
	}
	return ""
}

func TestARepairedHolderEndsASharedFaultAtOnce(t *testing.T) {
	underASharedFault(t, func(w *world, repair repairs) error {
		if err := w.untilTheLeaseRests(); err != nil {
			return err
		}
		holder := w.holder().id
		w.note("%s is repaired", holder)
		// The slot that is being built may be lost.
		return errors.Join(repair[holder](), w.missesAtMost(1, 20*time.Second), w.signsAlone(holder))
	})
}

// untilTheLeaseRests lets time pass until the lease is 5 to 15 s old, and so is not about to be tried elsewhere.
func (w *world) untilTheLeaseRests() error {
	for range 70 {
		l := w.newest().Lease
		if now := currentSlot(); l.Open() && now >= l.First+10 && now <= l.First+30 {
			return nil
		}
		if err := w.pass(time.Second); err != nil {
			return err
		}
	}
	return errors.New("got no lease that was 5 to 15 s old in 70 s")
}

// A standby that has just released the lease for another reason does not share the holder's fault. Among other producers,
// the holder has signed nothing when it fails.
func TestAnUnrelatedReleaseDoesNotDelayAFailover(t *testing.T) {
	for _, kind := range signingFaults {
		for _, release := range []string{"kill-node", "stop"} {
			for _, producers := range []int{1, 2} {
				t.Run(fmt.Sprintf("%s after %s, %d producers", kind, release, producers), func(t *testing.T) {
					ledScenario(t, schedule{Producers: producers, Witnesses: 1}, "m3", func(w *world) error {
						return w.failsOverAfterARelease(release, kind)
					})
				})
			}
		}
	}
}

func (w *world) failsOverAfterARelease(release, kind string) error {
	round := w.peers.round()
	err := errors.Join(w.untilPosition(round-10), w.begin(step{Kind: release, Who: "m1", For: span(time.Second)}),
		w.untilPosition(round-2), w.pass(300*time.Millisecond)) // the window's first block is the next to be built
	if w.holder() != w.named("m2") {
		return errors.Join(err, errors.New("m2 did not take over"))
	}
	window := currentSlot().WindowLast() + 1
	err = errors.Join(err, w.begin(step{Kind: kind, Who: "m2", For: forever}), w.pass(6*time.Second))
	if l := w.newest().Lease; l.Holder != "m1" || l.First > window+4 {
		return fmt.Errorf("got a lease of %s from slot %d of the window, want one of m1 from slot 4 at the latest",
			l.Holder, int(l.First)-int(window))
	}
	return errors.Join(err, w.signsAlone("m1"))
}

// A holder that got the lease between two windows has signed nothing yet. That must not slow its release.
func TestADeadSignerCostsANewHolderOneSlot(t *testing.T) {
	for _, fault := range []step{{Kind: "signer-dead"}, {Kind: "signer-slow", By: span(time.Second)}} {
		fault.Who = "m2"
		fault.For = forever
		t.Run(fault.Kind, func(t *testing.T) {
			ledScenario(t, schedule{Producers: 4, Witnesses: 1}, "m3", func(w *world) error {
				handoff := step{Kind: "handoff", Who: "m1", To: "m2", When: "now"}
				err := errors.Join(w.untilPosition(14), w.begin(handoff), w.untilPosition(w.peers.round()-4))
				if w.holder() != w.named("m2") {
					return errors.Join(err, errors.New("m2 did not take over"))
				}
				window := currentSlot().WindowLast() + 1
				return errors.Join(err, w.begin(fault), w.pass(10*time.Second),
					w.hasAllBlocks(w.named("m1").node, window+1, window.WindowLast()))
			})
		})
	}
}
