package drill

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"roundtable/internal/clock"
)

// scenario is a fault or an operation that a drill repeats. act performs it and undoes it; the cluster must then
// recover by itself.
type scenario struct {
	name       string
	help       string         // shown in the command's help
	needs      func(*Options) // sets the options that it requires
	act        func(d *drill, ctx context.Context) (Event, error)
	pickVictim victim  // picks the target of a single-fault scenario; otherwise nil
	limits     *limits // nil if it may miss any number of slots
	// keepsHolder means that the holder must not change; if it does, that is a false failover.
	keepsHolder     bool
	planned         bool   // it may start at any moment, as a planned operation does
	mustMissNothing bool   // no slot may be missed
	fresh           bool   // each run gets a new cluster
	standIn         bool   // it works only with the stand-in
	loadsMachine    bool   // it loads the machine, and so causes stalls itself
	skipBaselines   string // why it is not run on the baselines; "" if it is
}

var scenarios = append([]scenario{
	{name: "handoff", help: "hand production to another member", act: (*drill).handoff, planned: true,
		mustMissNothing: true},
	withLimits(holderLost, faultScenario("kill-holder", "SIGKILL the holder's manager and node", killBoth,
		(*drill).holder)),
	withLimits(holderLost, faultScenario("kill-manager", "SIGKILL the holder's manager and keeper", killManager,
		(*drill).holder)),
	{name: crashScenario, help: "SIGKILL the holder's manager; its node must keep running", act: (*drill).crash,
		pickVictim: (*drill).holder, limits: holderLost, skipBaselines: reasonNoKeeper},
	{name: "reload", help: "replace every manager in turn; the nodes must keep running", act: (*drill).reload,
		planned: true, mustMissNothing: true, skipBaselines: reasonNoKeeper},
	faultScenario("kill-node", "SIGKILL the holder's node", killNode, (*drill).holder),
	missesNothing(keepsHolder(faultScenario("kill-leader", "SIGKILL the raft leader, which is not the holder", killBoth,
		(*drill).leader))),
	missesNothing(keepsHolder(faultScenario("kill-standby", "SIGKILL a standby's manager and node", killBoth,
		(*drill).standby))),
	withLimits(holderLost, faultScenario("freeze-manager", "SIGSTOP the holder's manager for 0.1 to 60 s",
		freezeManager, (*drill).holder)),
	withLimits(holderCannotSign, faultScenario("freeze-node", "SIGSTOP the holder's node for 0.1 to 60 s", freezeNode,
		(*drill).holder)),
	withLimits(holderLost, faultScenario("freeze-holder",
		"SIGSTOP the holder's manager and node for 0.1 to 60 s", freezeBoth, (*drill).holder)),
	missesNothing(keepsHolder(faultScenario("freeze-leader",
		"SIGSTOP the raft leader, which is not the holder, for 0.1 to 60 s", freezeBoth, (*drill).leader))),
	withLimits(holderLost, faultScenario("partition", "cut the holder off: raft, gossip and p2p, both ways", partition,
		(*drill).holder)),
	faultScenario("partition-oneway", "cut one direction of the holder's links", oneWayPartition, (*drill).holder),
	faultScenario("split-brain", "cut the holder off from the other members, but not from the chain", splitBrain,
		(*drill).holder),
	withLimits(holderDiskHung, notForBaselines(faultScenario("disk-stall", "the holder's disk stops accepting writes",
		diskStall, (*drill).holder), reasonRaftLog)),
	withLimits(leaderDiskHung, notForBaselines(faultScenario("disk-stall-leader",
		"the raft leader's disk stops accepting writes", diskStall, (*drill).leader), reasonRaftLog)),
	faultScenario("clock-step", "the clock of the holder's manager and node jumps by up to 20 s", clockStep,
		(*drill).holder),
	notForBaselines(faultScenario("signer-slow", "the holder's signer answers late, or not at all", signerFault,
		(*drill).holder), reasonSigner),
	withLimits(holderCannotSign, notForBaselines(faultScenario("signer-hangs", "the holder's signer does not answer",
		signerHangs, (*drill).holder), reasonSigner)),
	withLimits(holderCannotSign, notForBaselines(faultScenario("signer-dead", "the holder's signer refuses connections",
		signerDead, (*drill).holder), reasonSigner)),
	{name: "rolling-restart", help: "restart every member in turn; the holder hands off first", act: (*drill).restartMembers,
		planned: true, mustMissNothing: true},
	{name: "restart", help: "restart every node in one rolling operation", act: (*drill).restart, planned: true,
		mustMissNothing: true, skipBaselines: reasonNoOperations},
	{name: "upgrade", help: "upgrade every node in one rolling operation, and downgrade in the next run",
		needs: needVersions, act: (*drill).upgrade, planned: true, mustMissNothing: true,
		skipBaselines: reasonNoOperations},
	{name: "backup", help: "make a snapshot backup and a data backup of a standby; the latter stops its node",
		act: (*drill).backup, keepsHolder: true, planned: true, mustMissNothing: true,
		skipBaselines: reasonNoOperations},
	{name: "restore", help: "make a backup and restore it to a standby", act: (*drill).restore, keepsHolder: true,
		planned: true, mustMissNothing: true, skipBaselines: reasonNoOperations},
	{name: "attach", help: "attach a producing node, hand production over, and detach the node again",
		needs: withOutside, act: (*drill).attach, planned: true, mustMissNothing: true, fresh: true,
		skipBaselines: reasonNoOperations},
	{name: "load", help: "keep every core busy, and send each member the costliest requests; see --length", needs: needTLS,
		act: (*drill).overload, pickVictim: (*drill).holder, keepsHolder: true, loadsMachine: true},
	{name: "mix", help: "any fault on any member, including two at once and faults during a handoff",
		needs: combinedNeeds(faults), act: (*drill).mix},
}, slices.Concat(watchdogScenarios, degradedScenarios)...)

// Reasons for not running a scenario on the baselines.
const (
	reasonNoKeeper     = "their nodeos has no keeper"
	reasonNoOperations = "they have no such operation"
	reasonRaftLog      = "the drill stalls only Roundtable's raft log"
	reasonSigner       = "their nodeos holds the key itself"
)

func needVersions(o *Options) { o.Versions = true }

// Scenarios returns the names that Run accepts.
func Scenarios() []string {
	names := make([]string, len(scenarios))
	for i, s := range scenarios {
		names[i] = s.name
	}
	return names
}

// Describe returns a line of help for each scenario.
func Describe() string {
	var b strings.Builder
	for _, s := range scenarios {
		fmt.Fprintf(&b, "  %-17s %s\n", s.name, s.help)
	}
	return b.String()
}

func scenarioOf(name string) (scenario, error) {
	i := slices.IndexFunc(scenarios, func(s scenario) bool { return s.name == name })
	if i < 0 {
		return scenario{}, fmt.Errorf("drill: unknown scenario %q: choose from %s", name, strings.Join(Scenarios(), ", "))
	}
	return scenarios[i], nil
}

func keepsHolder(s scenario) scenario {
	s.keepsHolder = true
	return s
}

func missesNothing(s scenario) scenario {
	s.mustMissNothing = true
	return s
}

func withLimits(l *limits, s scenario) scenario {
	s.limits = l
	return s
}

func notForBaselines(s scenario, why string) scenario {
	s.skipBaselines = why
	return s
}

// faultScenario returns a scenario that injects one fault into the member that pickVictim chooses.
func faultScenario(name, help string, f fault, pickVictim victim) scenario {
	return scenario{name: name, help: help, needs: f.needs, pickVictim: pickVictim,
		act: func(d *drill, ctx context.Context) (Event, error) {
			m, err := pickVictim(d, ctx)
			if err != nil {
				return Event{What: name}, err
			}
			return d.inject(ctx, f, m)
		}}
}

// inject applies a fault to a member, waits for its duration, and undoes it.
func (d *drill) inject(ctx context.Context, f fault, m *Member) (e Event, err error) {
	injected := f.randomize(d.rand)
	length := d.logUniform(f.minLength, f.maxLength)
	if d.length != nil {
		length = d.length(length)
	}
	d.faultDuration = length
	e = Event{What: injected.describe(f.name) + " of " + m.ID, From: m.ID, At: time.Now()}
	if f.selfHeals {
		length = 0
	} else {
		e.What += " for " + length.Round(time.Millisecond).String()
	}
	if holder := d.recordLease(ctx, &e); holder != "" {
		e.From = holder
	}
	e.At = time.Now()
	e.FirstSlot = slotAt(e.At)
	if err := injected.inject(d, ctx, m); errors.Is(err, ErrNoTarget) {
		e.What += ", which found no target"
	} else if err != nil {
		return e, fmt.Errorf("%s: %w", f.name, err)
	}
	waitErr := d.sleepAndRevive(ctx, length)
	e.HealedAt = time.Now()
	if err := injected.undo(d, context.WithoutCancel(ctx), m); err != nil {
		return e, fmt.Errorf("undo %s: %w", f.name, err)
	}
	e.Took = time.Since(e.At)
	return e, waitErr
}

// logUniform returns a random duration, with every order of magnitude equally likely.
func (d *drill) logUniform(least, most time.Duration) time.Duration {
	return time.Duration(float64(least) * math.Pow(float64(most)/float64(least), d.rand.Float64()))
}

func (d *drill) handoff(ctx context.Context) (Event, error) {
	v, err := d.currentView(ctx)
	if err != nil {
		return Event{What: "handoff"}, err
	}
	via := d.anyMember()
	to, err := d.otherMember(v.Holder)
	if err != nil {
		return Event{What: "handoff"}, err
	}
	return d.handTo(ctx, via, v.Holder, to.ID)
}

// handTo performs a handoff and then watches a few more slots.
func (d *drill) handTo(ctx context.Context, via *Member, from, to string) (Event, error) {
	e := Event{What: "handoff to " + to, From: from, To: to, At: time.Now()}
	e.FirstSlot = slotAt(e.At)
	err := d.Handoff(ctx, via, to)
	e.Took = time.Since(e.At)
	if err == nil {
		err = clock.Sleep(ctx, trailingSlots*500*time.Millisecond)
	}
	e.LastSlot = slotAt(time.Now())
	return e, err
}

// Handoff asks a member for a handoff and waits for its outcome.
func (s *Sandbox) Handoff(ctx context.Context, via *Member, to string) error {
	limit := handoffTimeout
	if s.hasGaps() {
		limit += time.Duration(12*s.opts.Producers) * 500 * time.Millisecond // wait for a gap between our windows
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return s.system.handoff(ctx, s, via, to)
}

// restartMembers restarts every member as an operator would: first the standbys, then the holder after a handoff.
func (d *drill) restartMembers(ctx context.Context) (Event, error) {
	v, err := d.currentView(ctx)
	if err != nil {
		return Event{What: "rolling restart"}, err
	}
	e := Event{What: "rolling restart", From: v.Holder, At: time.Now()}
	e.FirstSlot = slotAt(e.At)
	list := slices.DeleteFunc(slices.Clone(d.Members), func(m *Member) bool { return m.ID == v.Holder })
	if len(list) == 0 {
		return e, errNoStandby
	}
	last, err := d.Member(v.Holder)
	if err != nil {
		return e, err
	}
	for _, m := range append(list, last) {
		if m == last {
			if err := d.Handoff(ctx, list[0], list[d.rand.IntN(len(list))].ID); err != nil {
				return e, fmt.Errorf("handoff: %w", err)
			}
		}
		if err := d.restartManager(ctx, m); err != nil {
			return e, err
		}
	}
	e.Took = time.Since(e.At)
	return e, nil
}

// mix injects one or two random faults into random members, sometimes during a handoff, which may fail.
func (d *drill) mix(ctx context.Context) (Event, error) {
	v, err := d.currentView(ctx)
	if err != nil {
		return Event{What: "mix"}, err
	}
	target := d.anyMember()
	if m, err := d.Member(v.Holder); err == nil && d.rand.IntN(2) == 0 { // the holder is the most important target
		target = m
	}
	if len(d.Members) > 1 && d.rand.IntN(4) == 0 { // also request a handoff, which may be refused or lost
		via := d.anyMember()
		to, err := d.otherMember(v.Holder)
		if err != nil {
			return Event{What: "mix"}, err
		}
		lead := time.Duration(d.rand.IntN(1200)) * time.Millisecond
		done := make(chan struct{})
		go func() {
			defer close(done)
			_ = d.Handoff(ctx, via, to.ID)
		}()
		defer func() { <-done }()
		if err := clock.Sleep(ctx, lead); err != nil {
			return Event{What: "mix"}, err
		}
	}
	list := slices.DeleteFunc(slices.Clone(faults), func(f fault) bool { return (f.standInOnly && !d.simulated()) || (f.sandboxOnly && d.opts.Secure) })
	first := list[d.rand.IntN(len(list))]
	if d.rand.IntN(3) > 0 {
		return d.inject(ctx, first, target)
	}
	return d.injectTwo(ctx, first, target, list[d.rand.IntN(len(list))], d.anyMember())
}

// injectTwo injects fault f while fault g is in effect.
func (d *drill) injectTwo(ctx context.Context, f fault, m *Member, g fault, n *Member) (Event, error) {
	injected := g.randomize(d.rand)
	overlap := d.logUniform(100*time.Millisecond, 4*time.Second) // so short that Plan.Longest is not applied
	if m == n && f.name == g.name {
		return d.inject(ctx, f, m)
	}
	at := time.Now()
	slot := slotAt(time.Now())
	d.faultDuration = overlap
	if err := injected.inject(d, ctx, n); err != nil && !errors.Is(err, ErrNoTarget) {
		return Event{What: g.name, At: at, FirstSlot: slot}, err
	}
	err := clock.Sleep(ctx, overlap)
	e := Event{}
	if err == nil {
		e, err = d.inject(ctx, f, m)
	}
	e.What = fmt.Sprintf("%s of %s, then %s", injected.describe(g.name), n.ID, e.What)
	e.At = at
	e.FirstSlot = slot
	e.HealedAt = time.Now()
	e.noMajority = m != n && f.blocksRaftVote() && g.blocksRaftVote() && len(d.voters()) < 5
	return e, errors.Join(err, injected.undo(d, context.WithoutCancel(ctx), n))
}
