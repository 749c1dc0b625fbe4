package sim_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/fsm"
)

// told returns the lines of a kind in the history, oldest first.
func (w *world) told(kind string) (list []fsm.Event) {
	for _, e := range w.newest().History {
		if e.Kind == kind {
			list = append(list, e)
		}
	}
	return list
}

// outage is an absence after which the cluster comes to rest.
func (w *world) outage(d time.Duration, members ...*member) error {
	if err := w.absence(d, members...); err != nil {
		return err
	}
	return w.settle()
}

// absence kills members, waits, and starts them again.
func (w *world) absence(d time.Duration, members ...*member) error {
	for _, m := range members {
		if err := w.kill(m); err != nil {
			return err
		}
	}
	if err := w.pass(d); err != nil {
		return err
	}
	for _, m := range members {
		if err := w.start(m); err != nil {
			return err
		}
	}
	return nil
}

// TestTheHistoryTellsOfALostQuorum, once and with the slots that the chain lacks, whoever was killed and leads afterwards. An ordinary failover
// is no lost quorum; it names the holder that was lost.
func TestTheHistoryTellsOfALostQuorum(t *testing.T) {
	for name, who := range map[string]func(w *world, holder *member) []*member{
		"all managers":          func(w *world, _ *member) []*member { return w.members },
		"all but the holder":    func(w *world, h *member) []*member { return w.others(h) },
		"all but one standby":   func(w *world, h *member) []*member { return append(w.others(h)[:1:1], h) },
		"the holder, no quorum": func(_ *world, h *member) []*member { return []*member{h} },
	} {
		for _, length := range []time.Duration{5 * time.Second, time.Minute} {
			t.Run(fmt.Sprint(name, " for ", length), func(t *testing.T) {
				play(t, 31, func(w *world) error {
					if err := w.pass(20 * time.Second); err != nil {
						return err
					}
					holder, from := w.holder(), uint64(w.peers.next())
					gone := who(w, holder)
					if err := w.outage(length, gone...); err != nil {
						return err
					}
					if err := w.pass(5 * time.Second); err != nil {
						return err
					}
					lines := w.told(fsm.QuorumLost)
					if len(gone) == 1 {
						granted := w.told("lease.granted")
						if lost, ok := granted[len(granted)-1].Failover(); len(lines) != 0 || !ok || lost != holder.id || !strings.Contains(granted[len(granted)-1].Text, "not heard since") {
							return fmt.Errorf("a failover from %s: %+v, %+v", holder.id, granted[len(granted)-1], lines)
						}
						return nil
					}
					missed := w.missedSince(from)
					if len(lines) != 1 || len(missed) == 0 {
						return fmt.Errorf("%d slots were missed, the history says: %+v", len(missed), lines)
					}
					// The dead holder's last range was missed as well, and the new one's first slots may be.
					first, last := uint64(chain.SlotAt(lines[0].Since)), uint64(chain.SlotAt(lines[0].Until))-1
					if lowest, highest := slices.Min(missed), slices.Max(missed); first < lowest || first > lowest+fsm.MaxLease || last+4 < highest || last > highest+1 {
						return fmt.Errorf("slots %d to %d were missed, the history says %d to %d: %s", lowest, highest, first, last, lines[0].Text)
					}
					return nil
				})
			})
		}
	}
}

// propose proposes a command through any member.
func (w *world) propose(c fsm.Command) (uint64, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	return w.someone().cluster.Propose(ctx, c, "")
}

// TestWhatIsPlannedHappensOnce although the leader is killed before, or all managers are down at that time.
func TestWhatIsPlannedHappensOnce(t *testing.T) {
	for name, c := range map[string]struct {
		down  time.Duration // of all managers; 0: only the leader is killed
		begun int
	}{"another leader": {0, 1}, "back in time": {90 * time.Second, 1}, "too late": {10 * time.Minute, 0}} {
		t.Run(name, func(t *testing.T) {
			play(t, 32, func(w *world) error {
				at := w.someone().clock.Now().Add(15 * time.Second).UnixMilli()
				index, err := w.propose(fsm.PlanHandoff{Handoff: fsm.PlannedHandoff{When: "now", At: at}})
				if err != nil {
					return err
				}
				if _, err := w.propose(fsm.PatchCluster{Maintenance: new(true), Until: at}); err != nil {
					return err
				}
				gone := []*member{w.leader()}
				if c.down > 0 {
					gone = w.members
				}
				if err := w.outage(max(c.down, 10*time.Second), gone...); err != nil {
					return err
				}
				if err := w.pass(30 * time.Second); err != nil {
					return err
				}
				s := w.newest()
				if len(s.Operations) != c.begun || len(s.Handoffs) != 0 || c.begun == 1 && s.Operations[0].Outcome != fsm.Done {
					return fmt.Errorf("%s: %+v, planned still: %v", fsm.HandoffID(index), s.Operations, s.Handoffs)
				}
				if skipped := w.told("plan.skipped"); len(skipped) != 1-c.begun || len(skipped) == 1 && !strings.HasSuffix(skipped[0].Text, "the cluster had no leader at that time") {
					return fmt.Errorf("skipped: %+v", skipped)
				}
				if ended := w.told("maintenance.ended"); s.Cluster.Maintenance || len(ended) != 1 {
					return fmt.Errorf("maintenance %v, ended %+v", s.Cluster.Maintenance, ended)
				}
				return nil
			})
		})
	}
}
