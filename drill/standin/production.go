package standin

import (
	"slices"
	"time"
)

// fillTime is how long a block takes to fill under --sim-full-blocks (B4).
const fillTime = 20 * time.Millisecond

// production carries out the decisions of plan.go. Main thread only.
type production struct {
	node    *Node
	rules   productionRules
	log     productionLog
	signers signers
	ledger  *ledger

	started   bool
	paused    bool
	stale     bool                // not yet synced, and stale production is off (B14)
	producing bool                // the node is signing its slots, so it defers received blocks (B19)
	failed    bool                // the last step dropped a block
	highest   map[string]position // highest block of each of our producers (B16)

	draft *draft    // the block in progress, if any
	wake  time.Time // when step is due, by the node's clock; zero for never
}

func newProduction(n *Node, s signers, l *ledger) *production {
	o := n.opts
	return &production{
		node: n, log: newProductionLog(n), signers: s, ledger: l,
		rules: productionRules{
			hasProducer:        len(n.producers) > 0,
			leap:               n.chain.leap,
			offset:             time.Duration(o.num("produce-block-offset-ms")) * time.Millisecond,
			maxIrreversibleAge: time.Duration(o.num("max-irreversible-block-age")) * time.Second,
			terminateAt:        uint32(o.num("terminate-at-block")),
		},
		paused:  o.flag("pause-on-startup"),
		stale:   !o.flag("enable-stale-production"),
		highest: map[string]position{},
	}
}

// launch is called once the chain has a head, and before the network starts.
func (p *production) launch() {
	if p.rules.hasProducer {
		p.log.launching(len(p.node.producers))
	}
	// Leap mode applies only blocks listed in c.arrived, so add any that the previous run left unapplied.
	c := p.node.chain
	if best, _ := c.forks.heads(); c.leap && best.id != c.head.id {
		c.arrived.add(best)
	}
}

// start is called once HTTP is up (B6).
func (p *production) start() {
	p.started = true
	p.planNextSlot(true)
}

// untilStep returns how long the main loop may do other work: at most one slot, because the clock can be shifted.
func (p *production) untilStep() time.Duration {
	if p.wake.IsZero() {
		return slotDuration
	}
	return min(p.wake.Sub(p.node.clock.now()), slotDuration)
}

// step finishes the block in progress, if any, and moves on to the next slot.
func (p *production) step() {
	d := p.draft
	p.failed = false
	if d == nil {
		p.planNextSlot(false)
		return
	}
	p.draft = nil
	p.log.timer(d.num())
	err := p.finish(d)
	p.failed = err != nil
	if p.failed {
		p.log.failed(err)
	}
	if p.failed && !p.rules.leap { // Leap retries immediately (B27)
		p.wake = slotStart(p.situation().slot())
		p.log.waitingAfterFailure(p.wake)
	} else {
		p.planNextSlot(true)
	}
	p.log.returned(d.num(), err == nil) // logged after the start of the next block (B7)
}

// planNextSlot plans the next slot and acts on the plan. See announcesUnsigned for the meaning of prompted.
func (p *production) planNextSlot(prompted bool) {
	s := p.situation()
	next := s.plan()
	if p.mustCatchUp(next) {
		prompted = p.catchUp() || prompted
		s = p.situation()
		next = s.plan()
	}
	if p.node.quitting { // a new head can make the node exit (fact 69)
		return
	}
	p.wake = next.wake
	switch next.action {
	case actionTerminate:
		p.log.terminating(s.head.num, s.terminateAt)
		p.node.quit()
	case actionHold: // p.producing is unchanged (B22)
	case actionFollow:
		p.producing = false
		if next.obstacle != nil {
			p.log.notProducing(*next.obstacle)
		}
		if s.announcesUnsigned(prompted) {
			p.log.starting(s)
		}
	case actionWait:
		p.producing = true
		p.log.waitingForWindow(next.wake)
	case actionProduce:
		p.producing = true
		p.draft = &draft{parent: p.node.chain.head, slot: next.slot, producer: s.producer, authority: s.authority}
		p.log.starting(s)
		if p.node.opts.flag("sim-full-blocks") {
			stall(fillTime)
			p.wake = p.node.clock.now()
		}
	}
}

func (p *production) situation() situation {
	c := p.node.chain
	_, irreversible := c.forks.heads()
	s := situation{
		productionRules: p.rules, now: p.node.clock.now(),
		head: c.head.position(), irreversible: irreversible.position(),
		limit: c.limit, stale: p.stale, paused: p.paused, votes: c.finalizers.missing(),
	}
	s.producer = c.sched.producer(s.slot())
	s.ours = slices.Contains(p.node.producers, s.producer)
	s.authority = c.sched.authAt(s.slot(), s.producer)
	s.hasKey = p.signers.canSign(s.authority)
	s.highest = p.highest[s.producer]
	return s
}

// remember records a block that was produced or applied (B16).
func (p *production) remember(n *node) {
	if name := n.block.Producer; slices.Contains(p.node.producers, name) && n.num > p.highest[name].num {
		p.highest[name] = n.position()
	}
}

// pause does not affect a block in progress (B20).
func (p *production) pause() {
	p.paused = true
	p.log.paused()
}

// resume clears a pause, pause_at_block and the missing-votes timeout (B15, B21).
func (p *production) resume() {
	p.paused = false
	p.node.chain.limit = 0
	p.node.chain.finalizers.forgetUnanswered()
	if p.producing {
		p.log.resumed()
		return
	}
	p.log.resumedNow()
	p.planNextSlot(true)
}

// isPaused returns the response to /v1/producer/paused (fact 25).
func (p *production) isPaused() bool { return p.paused || p.node.chain.finalizers.missing().any() }
