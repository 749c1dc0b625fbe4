package episodes

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"roundtable/api/wire"
)

// A verb is a command or a fault. Its usage is a regular expression for the arguments: see placeholders.
type verb struct {
	usage string
	play  func(*episode, step)
}

// verbOf returns the zero verb if there is none of that name.
func verbOf(s step) verb {
	if v, ok := hostFaults[s.verb]; ok {
		return v
	}
	return otherVerbs[s.verb]
}

var otherVerbs = map[string]verb{
	"away":        {"TIME", (*episode).hideRepository},
	"backup":      {"(data|snapshot)", (*episode).backup},
	"bonus":       {"(block|cron) TIME", (*episode).addBonus},
	"cancel":      {"", (*episode).cancel},
	"edit":        {"(WHO (good|bad)|all (good|bad|late|killed|produces))", (*episode).edit},
	"handoff":     {"WHO", (*episode).handoff},
	"idle":        {"TIME", (*episode).idleOthers},
	"key":         {"", (*episode).toggleKey},
	"leader":      {"WHO", (*episode).moveLeader},
	"maintenance": {"(WHO|all) TIME", (*episode).maintenance},
	"overlay":     {"(good|bad|late|killed|produces)", (*episode).overlay},
	"prune":       {"", (*episode).prune},
	"recover":     {"WHO", func(e *episode, s step) { e.recoverOn(e.choose(s.args[0])) }},
	"reload":      {"WHO", (*episode).reload},
	"restart":     {"(WHO|all)", (*episode).restart},
	"restore":     {"WHO", (*episode).restore},
	"takeover":    {"WHO", (*episode).takeOver},
	"upgrade":     {"(good|format|exits|dies|late|killed|produces)( --.+)?", (*episode).upgrade},
	"verify":      {"", (*episode).verify},
}

var hostFaults = map[string]verb{
	"back":   {"TIME", (*episode).putBack},
	"cut":    {"WHO TIME (members|everybody)", (*episode).cut},
	"deaf":   {"WHO TIME", (*episode).dropGossip},
	"freeze": {"WHO TIME", (*episode).freeze},
	"full":   {"WHO TIME (data|home|both)", (*episode).fillDisks},
	"image":  {"(WHO(,WHO)*|all) (stopped|running)", (*episode).takeImages},
	"kill":   {"(node|manager|keeper) WHO", (*episode).kill},
	"lose":   {"WHO", (*episode).lose},
	"power":  {"(WHO|all) TIME", func(e *episode, s step) { e.takeDown(s, (*host).powerOff) }},
	"stop":   {"(WHO|all) TIME", func(e *episode, s step) { e.takeDown(s, (*host).stop) }},
	"unplug": {"WHO TIME", (*episode).unplug},
	"wipe":   {"WHO", (*episode).wipe},
}

// An episode is a few steps that overlap, on a cluster that was sound before.
type episode struct {
	*cluster
	steps    steps
	began    time.Time
	followed []string // the hints; only for the test's own goroutine
	tasks    sync.WaitGroup
	running  atomic.Int32         // steps that have not ended
	waiting  atomic.Int32         // those of them that only wait for a command's result
	same     atomic.Pointer[host] // the last one that a step has chosen
	canceled atomic.Bool          // the operator has tried to cancel an operation
	hasBonus atomic.Bool
}

// play starts the steps, and returns when all faults have ended. Commands may still be waiting for their operations.
func (e *episode) play() {
	e.same.Store(e.hosts[0])
	for _, s := range e.steps {
		e.awaitPhase(s)
		time.Sleep(s.delay)
		e.story.Print("STEP ", s.text)
		e.spawn(func() { verbOf(s).play(e, s) })
	}
	if !e.within(commandLimit, func() bool { return e.running.Load() == e.waiting.Load() }) {
		e.complain("hang: the steps have not ended after %s", commandLimit)
	}
}

func (e *episode) spawn(f func()) {
	e.running.Add(1)
	e.tasks.Go(func() {
		defer e.running.Add(-1)
		f()
	})
}

// awaitPhase waits until an operation has reached the step's phase, or none will.
func (e *episode) awaitPhase(s step) {
	const rolloutDelay = 8 * time.Second // an automatic rollout has begun by then
	began := time.Now()
	e.within(2*time.Minute, func() bool {
		running := e.view.Load().Operations
		idle := e.running.Load() == 0 && len(running) == 0 && (s.phase == "idle" || time.Since(began) > rolloutDelay)
		return s.phase == "" || idle || slices.ContainsFunc(running, func(op wire.Operation) bool {
			return len(slices.DeleteFunc(slices.Clone(op.Steps), func(at wire.Step) bool { return at.Name != s.phase })) >= s.nth
		})
	})
}

// busy reports whether an operation is working on a host.
func (c *cluster) busy(h *host) bool {
	return slices.ContainsFunc(c.view.Load().Operations, func(op wire.Operation) bool {
		return slices.Contains(assignees(op), h.ID)
	})
}

// choose returns the host with a role, or a standby if none has it. "other" is a standby that is not busy.
func (e *episode) choose(role string) *host {
	view := e.view.Load()
	for _, h := range e.hosts {
		standby := h.hasNode && h.ID != view.Lease.Holder
		roles := map[string]bool{
			h.ID: true, "holder": h.ID == view.Lease.Holder, "leader": h.ID == view.Leader, "standby": standby,
			"busy": e.busy(h), "other": standby && !e.busy(h), "same": h == e.same.Load(),
		}
		if roles[role] {
			e.same.Store(h)
			return h
		}
	}
	return e.choose("standby")
}

// chooseAmong is choose for a role that may be "all". The result has only hosts from the list.
func (e *episode) chooseAmong(list []*host, role string) []*host {
	if role == "all" {
		return list
	}
	if h := e.choose(role); slices.Contains(list, h) {
		return []*host{h}
	}
	return list[:1]
}
