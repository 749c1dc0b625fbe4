package control

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/internal/logkey"
)

// A host that is restored from an image has an old safety.dat, so its node may contradict votes that it has
// forgotten (docs/design/nodeos.md, fact 38). Those votes were for blocks from before the restore. Once a later block
// is final on its chain, the node can only vote for descendants of that block, and the old votes no longer matter
// (fact 68).
//
// Not every restore can be detected, so after every boot, the host's key may be activated only once such a block is
// final. That normally takes no longer than catching up. A member that detects a restore also logs a warning and waits
// longer.

const (
	// wentBackMargin is the extra wait after a detected restore. It allows for a clock that is still behind, and for
	// blocks that arrived early.
	wentBackMargin = 30 * slotsPerSecond
	// voteMargin is the maximum age, at node startup, of a block that the node may still vote for, plus a few seconds
	// (fact 68).
	voteMargin     = 35 * slotsPerSecond
	slotsPerSecond = chain.Slot(1000 / chain.SlotMillis)
)

// finalSinceStart reports whether the node has a final block that is newer than any possible restore of its host. A
// restore starts both the manager and the node, so restarting only one of them does not count.
func (m *Manager) finalSinceStart(n NodeView) bool {
	unsupported := n.Started.IsZero() || (n.FinalSlot == 0 && n.LIB > 1) // other Node implementations may not set these
	return unsupported || n.FinalSlot > min(m.started, chain.SlotAt(n.Started.UnixMilli()))
}

// WatchTimeline looks for evidence that this member's host was restored, and collects such evidence about the others,
// until ctx is canceled. saved is the data last passed to save, if any; save must be durable. recordedVote returns a
// key's last vote according to the safety.dat that the node started with, or 0.
func (m *Manager) WatchTimeline(ctx context.Context, saved []byte, save func([]byte) error,
	recordedVote func(key string) chain.Slot,
) {
	c := &timelineController{Manager: m, save: save, recordedVote: recordedVote}
	c.load(saved)
	m.Loop(ctx, c)
}

type timelineController struct {
	*Manager
	record       Timeline
	save         func([]byte) error
	recordedVote func(key string) chain.Slot

	saved     TimelineRun // the last saved period of uptime; only this one may be reported
	nextSave  chain.Slot
	failing   bool       // the last save failed
	safeAfter chain.Slot // record.WentBack is cleared once a block after this slot is final
	alarm     string     // pending alarm text
}

func (*timelineController) Name() string { return "timeline" }

func (c *timelineController) Reconcile(ctx context.Context, s *fsm.State) (time.Duration, error) {
	now := c.slotNow()
	peers := c.cluster.Peers()
	var n NodeView
	if c.node != nil {
		n = c.node.View()
	}
	for id, p := range peers {
		if id != c.id {
			c.record.Hear(id, TimelineRun{First: p.Report.Timeline.First, Last: p.Report.Timeline.Last})
		}
	}
	// The keys are unknown until the node starts. Until then, an old uptime period must not be reported as current.
	hasKey := len(n.Finalizers) > 0 || len(c.record.Runs) > 0
	due := now >= c.nextSave && (hasKey || len(c.record.Heard) > 0)
	if due && hasKey {
		c.record.Extend(now)
	}
	changed := c.updateWentBack(n, peers, now)
	c.voteState.wentBack.Store(c.record.WentBack)
	var err error
	if due || changed {
		c.nextSave = now + TimelineStep
		c.store()
	}
	c.voteState.timeline.Store(c.timelineReport(s, now))
	if leader, _ := c.cluster.Leader(); c.alarm != "" && leader != "" {
		alarm := fsm.RaiseAlarm{Name: "finality", Subject: c.id, Text: c.alarm}
		if err = Propose(ctx, c.cluster, alarm, fmt.Sprintf("went-back-%s-%d", c.id, c.safeAfter)); err == nil {
			c.alarm = ""
		}
	}
	return c.untilSlot(now + 1), err
}

// load reads a saved record. A corrupt one proves nothing, and is replaced.
func (c *timelineController) load(saved []byte) {
	if err := json.Unmarshal(saved, &c.record); err != nil && saved != nil {
		c.log.Warn("the record of this member's runs is damaged; starting a new one", logkey.Err, err)
		c.record = Timeline{}
	}
}

// store saves the record. It logs only the first of a series of failures.
func (c *timelineController) store() {
	text, _ := json.Marshal(c.record) // cannot fail
	err := c.save(append(text, '\n'))
	if err == nil {
		c.saved = c.record.Newest()
	} else if !c.failing {
		c.log.Warn("cannot record that this member is running", logkey.Err, err)
	}
	c.failing = err != nil
}

// updateWentBack sets or clears record.WentBack, and reports whether the record changed.
func (c *timelineController) updateWentBack(n NodeView, peers map[string]health.Peer, now chain.Slot) (changed bool) {
	switch evidence := c.evidence(n, peers); {
	case evidence != "":
		c.log.Warn("this member went back in time, and so did its safety.dat", logkey.Reason, evidence)
		c.record.MarkWentBack()
		c.safeAfter = now + wentBackMargin
		c.alarm = "went back in time, and so did its safety.dat: " + evidence
		return true
	case !c.record.WentBack:
	case c.safeAfter == 0: // a previous process detected the restore, perhaps with a wrong clock
		c.safeAfter = now + wentBackMargin
	case n.FinalSlot > c.safeAfter || c.node == nil:
		c.log.Info("this member can vote safely again", "final_block", n.LIB)
		c.record.WentBack = false
		return true
	}
	return false
}

// evidence describes any proof that this member was active during a gap in its record, or returns "".
func (c *timelineController) evidence(n NodeView, peers map[string]health.Peer) string {
	stamp := func(slot chain.Slot) string { return time.UnixMilli(slot.UnixMilli()).UTC().Format(time.RFC3339) }
	for id, p := range peers {
		if t := p.Report.Timeline; t.Peer == c.id && c.record.Lacks(t.PeerRan, 0) {
			return fmt.Sprintf("%s heard from it at %s, but its home has no record of running then", id, stamp(t.PeerRan))
		}
	}
	if v := n.Votes; v.Next == "" && slices.Contains(n.Finalizers, v.Key) && c.record.Lacks(v.Own, voteMargin) {
		// A node that ran without this manager has recorded its votes, except the last ones before a power loss.
		if recorded := c.recordedVote(v.Key); recorded != 0 && recorded+voteMargin < v.Own {
			return fmt.Sprintf("the chain shows it voted at %s, but its record ended at %s", stamp(v.Own), stamp(recorded))
		}
	}
	return ""
}

// timelineReport reports this member's uptime, and when one peer's previous uptime ended. The peer changes each second,
// since not all fit in one report.
func (c *timelineController) timelineReport(s *fsm.State, now chain.Slot) health.Timeline {
	t := health.Timeline{First: c.saved.First, Last: c.saved.Last}
	restarted := slices.DeleteFunc(s.MemberIDs(), func(id string) bool { return c.record.Heard[id].Before == 0 })
	if len(restarted) > 0 {
		t.Peer = restarted[int(now/slotsPerSecond)%len(restarted)]
		t.PeerRan = c.record.Heard[t.Peer].Before
	}
	return t
}
