package sim_test

import (
	"context"
	"errors"
	"fmt"
	mathrand "math/rand"
	"math/rand/v2"
	"runtime"
	"slices"
	"strconv"
	"testing"
	"time"

	"roundtable/api/wire"
)

// imagePlan is a schedule in which hosts are put back from images.
type imagePlan struct {
	Hosts      []int // those that are put back
	SameMoment bool
	Stopped    bool          // the images are of stopped hosts
	Downtime   time.Duration // until the hosts run again
	Late       []int         // those whose managers the rest cannot reach at first
	Partition  time.Duration // for how long; 0: not at all
	Rebooted   bool          // the hosts that are not put back restart too
	Impatient  bool          // the operator tries a takeover on every member, again and again
	Compact    bool          // raft snapshots are frequent
}

func drawImagePlan(d dice, s schedule) imagePlan {
	members := max(s.Members, 3)
	order, majority := d.Perm(members), members/2+1
	p := imagePlan{
		Hosts: order[:pick(d.Rand, 1, majority, majority, majority, members)], Late: order[majority:],
		SameMoment: d.IntN(2) == 0, Stopped: d.IntN(2) == 0, Downtime: time.Duration(d.long(time.Second, 30*time.Second)),
		Rebooted: d.IntN(4) == 0, Impatient: d.IntN(2) == 0, Compact: d.IntN(3) == 0,
	}
	if d.IntN(4) > 0 {
		p.Partition = time.Duration(d.long(2*time.Second, time.Minute))
	}
	if s.Fill > 0 { // a holder that is put back itself cannot be back before the slots that it signed early
		p.Downtime += 6 * time.Second
	}
	return p
}

// TestPutBackSeeds puts hosts back from images. No slot is signed twice, all states become equal, and the cluster
// produces again, alone or by the command that status prints. No transfer is paid twice, and periodic jobs go on.
func TestPutBackSeeds(t *testing.T) {
	t.Attr("ci", "core also-race")
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	first, last := seedRange(t, seedsByDefault/5)
	diverged, hinted := 0, 0
	for seed := first; seed <= last; seed++ {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			mathrand.Seed(int64(seed)) //nolint:staticcheck // the libraries use the global generator
			s, d := draw(seed, 0), dice{rand.New(rand.NewPCG(seed, 13))}
			s.Steps, s.Overlaps, s.Producers = nil, false, pick(d.Rand, 1, 3, 3)
			s.Savanna = s.Producers > 1 && d.IntN(2) == 0
			p := drawImagePlan(d, s)
			s.Compact = p.Compact
			scheduledScenario(t, s, withFolders(t), func(w *world) error {
				w.note("plan: %+v on %v", p, s)
				if err := errors.Join(w.addPayingJobs(), w.playImagePlan(d, p)); err != nil {
					return err
				}
				helped, err := w.healWithHints()
				if helped {
					hinted++
				}
				if lost := w.setAside(); len(lost) > 0 {
					diverged++
					// In a reboot, the host that went down first may lack an entry that the restored one has forgotten.
					if len(p.Hosts) == 1 && !p.Rebooted {
						return fmt.Errorf("one host was put back, and %v set a history aside, want none", lost)
					}
				}
				if err == nil && len(p.Hosts) == 1 && !p.Rebooted && p.Partition == 0 {
					err = w.checkNoOutage(0)
				}
				if err != nil {
					return err
				}
				return w.awaitPayments(time.Now())
			})
		})
	}
	t.Logf("of %d schedules, %d set a history aside, and %d needed the printed takeover", last-first+1, diverged, hinted)
}

func compactOften(w *world) {
	for _, m := range w.members {
		m.config.SnapshotThreshold, m.config.TrailingLogs = 16, 8
	}
}

// split returns the members with these numbers, and the others.
func (w *world) split(numbers []int) (named, others []*member) {
	for i, m := range w.members {
		if slices.Contains(numbers, i) {
			named = append(named, m)
		} else {
			others = append(others, m)
		}
	}
	return named, others
}

func (w *world) playImagePlan(d dice, p imagePlan) error {
	hosts, survivors := w.split(p.Hosts)
	atOnce := 1
	if p.SameMoment {
		atOnce = len(hosts)
	}
	for group := range slices.Chunk(hosts, atOnce) {
		if err := errors.Join(w.takeImages(p.Stopped, group...), w.settle(), w.moveRoles(d)); err != nil {
			return fmt.Errorf("before any host was put back: %w", err)
		}
	}
	if late, early := w.split(p.Late); p.Partition > 0 {
		w.cutManagers(p.Downtime+p.Partition, late, early)
	}
	var err error
	if p.Rebooted {
		err = w.killAll(survivors...)
		w.later(p.Downtime, func() error { return w.startAll(survivors...) })
	}
	if len(hosts) == len(w.members) || !w.peers.gaps() { // final blocks that only the lost history names are lost with it
		w.peers.recorded.Store(nil)
	}
	err = errors.Join(err, w.putBack(p.Downtime, hosts...))
	for end := time.Now().Add(p.Partition + 5*time.Second); err == nil && time.Now().Before(end); {
		if p.Impatient {
			w.tryTakeover(pick(d.Rand, w.members...))
		}
		err = w.pass(300 * time.Millisecond)
	}
	return errors.Join(err, w.moveRoles(d))
}

// moveRoles lets time pass with a few handoffs and elections, so that epochs and terms differ between histories.
func (w *world) moveRoles(d dice) (err error) {
	for range d.IntN(4) {
		st := step{Kind: pick(d.Rand, "handoff", "leadership"), Who: d.anyone(), To: d.anyone(), When: "now"}
		err = errors.Join(err, w.begin(st), w.pass(time.Duration(d.between(time.Second, 4*time.Second))))
	}
	return errors.Join(err, w.pass(time.Duration(d.long(500*time.Millisecond, 20*time.Second))))
}

// cutManagers separates two groups of managers for a while. Their nodes stay connected.
func (w *world) cutManagers(d time.Duration, these, those []*member) {
	each := func(do func(from, to string)) {
		for _, a := range these {
			for _, b := range those {
				do(a.id, b.id)
				do(b.id, a.id)
			}
		}
	}
	each(w.hub.Cut)
	w.later(d, func() error { w.note("the partition ends"); each(w.hub.Reconnect); return nil })
}

func (w *world) tryTakeover(m *member) {
	if !m.up() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	if _, err := m.manager.TakeOver(ctx, ""); err == nil {
		w.note("takeover at %s", m.id)
	}
}

// healWithHints waits until one member signs a whole round. helped is set if that took the takeover that status advises.
func (w *world) healWithHints() (helped bool, err error) {
	if err = w.settle(); err != nil {
		advises := func(a wire.Alert) bool { return a.Hint == "roundtable takeover" }
		if m := w.leader(); m != nil && m.up() && slices.ContainsFunc(w.alerts(m), advises) {
			w.tryTakeover(m)
			helped, err = true, w.settle()
		}
	}
	if err != nil {
		return helped, err
	}
	return helped, w.signsAlone(w.holder().id)
}
