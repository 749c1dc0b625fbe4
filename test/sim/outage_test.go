package sim_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/chain"
)

// outageSeeds run by default. They were picked so that each kind of chain and most kinds of fault occur. In 1444, a
// survivor without a quorum sees the outside node stop. In 1923, the managers start just after our window, under a new
// schedule. In 219, a takeover meets the outside node's first block. In 1404, only the last slot of a window
// is declined. In 1498, an outage goes on unseen.
var outageSeeds = []uint64{2, 9, 10, 16, 21, 23, 33, 39, 58, 73, 81, 219, 1404, 1444, 1498, 1923}

// TestOutagesAreTold checks what the operator learns about production, under random faults on a random chain. Every
// member runs the real API, announcer and heartbeat (outage_monitor_test.go). What they show and send
// (outage_record_test.go) and finally report (outage_report_test.go) must agree with the final chain
// (outage_ledger_test.go), as outage_rules_test.go defines.
func TestOutagesAreTold(t *testing.T) {
	if raced || testing.Short() {
		t.Skip("many runs")
	}
	seeds := outageSeeds
	if first, last := seedRange(t, 0); last > 0 {
		seeds = nil
		for seed := first; seed <= last; seed++ {
			seeds = append(seeds, seed)
		}
	}
	for _, seed := range seeds {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) { tryOutage(t, drawOutage(seed)) })
	}
}

// outagePlan is a schedule whose steps may overlap, with more choices about the chain and the operator.
type outagePlan struct {
	schedule
	secondAccount int           // its position in the chain's schedule; 0: we have one account
	reorders      bool          // the schedule's order changes within the first three minutes
	repeat        time.Duration // notify.repeat
}

const secondProducer = "bp2"

func tryOutage(t *testing.T, p outagePlan) {
	defer deterministic(p.Seed)()
	debug.SetGCPercent(400) // the receiver's sockets rule out an exact repeat anyway, and a small heap is faster
	receiver := newReceiver(t, p.repeat)
	run := &outageRun{}
	var w *world
	var err error
	bubble(t, func() {
		w = makeWorld(p.schedule, p.prepare)
		w.receiver = receiver
		err = errors.Join(run.play(w), w.safe(), w.close())
	})
	run.messages = receiver.received()
	if err := errors.Join(err, w.fatal); err != nil {
		t.Errorf("the run failed: %v", err)
	}
	for _, rule := range outageRules {
		if err := rule.check(run); err != nil {
			t.Errorf("rule %q: %v", rule.name, err)
		}
	}
	verbose := os.Getenv("ROUNDTABLE_SEED") != ""
	if verbose {
		t.Logf("log of the members:\n%s", w.log.buf.String())
	}
	if verbose || t.Failed() {
		t.Logf("repeat with ROUNDTABLE_SEED=%d; second account at %d, reordered: %v, in %v%v",
			p.Seed, p.secondAccount, p.reorders, p.schedule, run)
	}
}

func drawOutage(seed uint64) (p outagePlan) {
	d := dice{rand.New(rand.NewPCG(seed, 29))}
	p.Seed = seed
	p.Producers = pick(d.Rand, 1, 1, 3, 3, 3, 21)
	p.Witnesses = pick(d.Rand, 0, 0, 1)
	p.Wire = d.long(500*time.Microsecond, 20*time.Millisecond)
	p.P2P = d.long(time.Millisecond, 80*time.Millisecond)
	p.Phase = d.between(0, 2*time.Minute)
	p.repeat = pick(d.Rand, 4*time.Hour, 4*time.Hour, 100*time.Second)
	if p.Producers > 1 {
		p.secondAccount = pick(d.Rand, 0, 0, 1+d.IntN(p.Producers-1))
		p.reorders = d.IntN(4) == 0
		// Before Savanna, a fork of ours could be the longest or become final, and our nodes would never return.
		p.Savanna = d.IntN(2) == 0 || p.secondAccount > 0 || p.reorders
	}
	first := d.outageFault(p)
	first.After = d.between(15*time.Second, 15*time.Second+p.roundTime())
	p.Steps = []step{first}
	second := d.outageFault(p)
	second.After = d.between(0, time.Duration(first.For)+time.Minute)
	// A yield needs a healthy cluster, and the end of a fault would also end another of its kind.
	if d.IntN(3) == 0 && second.Kind != "yield" && second.Kind != first.Kind {
		p.Steps = append(p.Steps, second)
	}
	if d.IntN(2) == 0 { // the world begins at 01:00 on January 1, and the run now spans the month's end
		p.Phase += span(31*24*time.Hour - time.Hour - 3*time.Minute)
	}
	return p
}

func (p outagePlan) roundTime() time.Duration {
	return time.Duration(p.Producers*chain.WindowSlots*chain.SlotMillis) * time.Millisecond
}

// outageFault draws a fault. Most last until the rules about an outage apply, and some until all must be silent.
func (d dice) outageFault(p outagePlan) step {
	ids := []string{"m1", "m2", "m3"}
	anyone := pick(d.Rand, ids...)
	node := pick(d.Rand, "holder", pick(d.Rand, ids[:len(ids)-p.Witnesses]...))
	way := pick(d.Rand, "", "in", "out")
	faults := []step{
		{Kind: "all-skip"}, {Kind: "all-skip"}, {Kind: "all-decline"}, {Kind: "all-signers"}, {Kind: "all-nodes"},
		{Kind: "hosts-off", Who: anyone}, {Kind: "hosts-off", Who: anyone}, {Kind: "hosts-off"}, {Kind: "halt"},
		{Kind: "yield", Way: pick(d.Rand, "", "nobody")},
		{Kind: pick(d.Rand, "kill", "kill-node", "signer-dead"), Who: node},
		{Kind: "partition", Who: anyone, Way: way},
		{Kind: "link", Who: anyone, To: pick(d.Rand, without(ids, anyone)...), Way: way},
	}
	if p.Producers > 1 {
		faults = append(faults, step{Kind: "chain-lost"}, step{Kind: "chain-lost", Way: way}, step{Kind: "voted-out"},
			step{Kind: "microforks", Way: way, By: d.between(600*time.Millisecond, 2*time.Second)})
	}
	if p.secondAccount > 0 {
		faults = append(faults, step{Kind: "all-skip", Way: producer}, step{Kind: "all-skip", Way: secondProducer})
	}
	st := pick(d.Rand, faults...)
	told := p.roundTime() + timeToTell + 2*sampleInterval
	usual := d.between(told, told+30*time.Second)
	short := d.long(2*time.Second, timeToTell)
	st.For = pick(d.Rand, short, short, short, usual, usual, usual, usual, usual+span(timeToFallSilent-time.Minute))
	if st.Kind == "yield" {
		st.For = max(st.For, span(p.roundTime()+10*time.Second)) // it takes effect after a window of ours
	}
	return st
}

// stopsProduction reports whether a fault alone keeps the whole cluster from getting blocks onto the chain.
func stopsProduction(st step) bool {
	all := []string{"all-skip", "all-decline", "all-signers", "all-nodes", "hosts-off", "halt", "chain-lost"}
	return slices.Contains(all, st.Kind) || (st.Kind == "yield" && st.Way == "nobody")
}

// prepare sets up the chain before any node runs.
func (p outagePlan) prepare(w *world) {
	w.history.off = true
	if p.secondAccount > 0 {
		w.peers.accounts = append(w.peers.accounts, secondProducer)
		w.peers.producers[p.secondAccount] = secondProducer
		w.peers.withoutUs[p.secondAccount] = secondProducer
	}
	if p.reorders {
		names := w.peers.producers
		w.peers.neighbors = &neighbors{reordered: slices.Concat(names[1:], names[:1])}
	}
	if p.Steps[0].Kind == "yield" {
		w.plainNode(outsider)
	}
}

// play starts the cluster and injects the faults. It ends when the rules about production have applied to some samples.
func (r *outageRun) play(w *world) error {
	if err := errors.Join(w.startAll(w.members...), w.settle()); err != nil {
		return err
	}
	first := w.firstLeased()
	var begin, end time.Duration
	for _, st := range w.sched.Steps {
		begin += time.Duration(st.After)
		end = max(end, begin+time.Duration(st.For))
		w.later(begin, func() error { return r.inject(w, st) })
	}
	healed := time.Now().Add(end)
	const timeToRecover = 10 * time.Minute
	for time.Since(healed) < timeToRecover {
		if err := errors.Join(w.pass(sampleInterval), r.takeSample(w)); err != nil {
			return err
		}
		r.ledger = w.readLedger(first)
		twoSamplesAgo := time.Now().Add(-2 * sampleInterval)
		if time.Since(healed) > timeToTell+sampleInterval && r.ledger.verdictAt(twoSamplesAgo) == wire.VerdictProducing {
			return r.readReport(w, first)
		}
	}
	return fmt.Errorf("production is not steady %v after the last fault; %s", timeToRecover, w.leaseReason())
}

// inject begins a fault, and records it.
func (r *outageRun) inject(w *world, st step) error {
	if m := w.who(st.Who); m != nil {
		st.Who = m.id
	}
	now := time.Now()
	r.faults = append(r.faults, injection{st, now, now.Add(time.Duration(st.For))})
	err := w.begin(st)
	if st.Kind == "yield" && err == nil {
		r.yieldedFrom = w.newest().Yielded.From
	}
	return err
}
