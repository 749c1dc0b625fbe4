package operations

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

type planInput struct {
	state *fsm.State
	op    fsm.Operation // the operation being planned
	peers map[string]health.Peer
	at    time.Time
	since time.Time // see control.Cluster.QuorumSince; zero if only a request is checked

	requested bool // op is an operator's request that is not in the log yet
}

// decision is the next action. Exactly one of advance, handoff, giveUp, crash, failTrial, cancel, finish and wait is
// set.
type decision struct {
	advance         *fsm.StartNextStep
	handoff         string               // the member to hand production to
	giveUp          *fsm.ReportOperation // a failure that the leader reports on a member's behalf
	crash           *fsm.NoteCrash
	failTrial       *fsm.FailTrial
	cancel          *fsm.CancelOperation
	finish          *fsm.FinishOperation
	wait            string
	isProblem       bool // wait describes a problem, not just work in progress
	awaitsStability bool // waiting for a changed node to prove stable
}

// planView is the planners' view of an operation and the members.
type planView struct {
	planInput
	step   fsm.Step
	best   chain.Slot
	holder string // holder of the open lease; "" if there is none, or if downtimeAccepted

	downtimeAccepted bool // the operation may stop the only node
	snapshotConsent  bool // the operator accepts downtime for the local chain snapshot that is being planned
}

func newPlanView(in planInput) planView {
	p := planView{planInput: in, step: in.op.Current(), best: control.BestHead(in.state, in.peers)}
	p.downtimeAccepted = in.state.MayInterrupt(in.op)
	if in.state.Lease.Open() && !p.downtimeAccepted {
		p.holder = in.state.Lease.Holder
	}
	return p
}

func (p *planView) millis() int64 { return p.at.UnixMilli() }

// quorumGrace is how long the members get to report and to catch up on their work after a time without a majority.
const quorumGrace = 10 * time.Second

// quorumIsNew reports whether it is too early to judge members by their silence, or by a deadline.
func (in planInput) quorumIsNew() bool { return in.at.Sub(in.since) <= quorumGrace }

// currentInput returns what this member knows now, for planning as the leader.
func (m *Coordinator) currentInput(s *fsm.State, o fsm.Operation) planInput {
	return planInput{state: s, op: o, peers: m.cluster.Peers(), at: m.now(), since: m.cluster.QuorumSince()}
}

// late reports whether the step's deadline has passed.
func (p *planView) late() bool { return p.millis() > p.op.Deadline }

// fault returns the failures of a step that is over or past its deadline.
func (p *planView) fault() string {
	if p.step.Finished() {
		return p.step.Faults()
	}
	var faults []string
	for _, part := range p.step.Assignments {
		switch {
		case part.Fault != "":
			faults = append(faults, part.Member+": "+part.Fault)
		case part.Ended == 0:
			text := fmt.Sprintf("%s did not %s within %s", part.Member, verb(p.step.Name), p.stepLimit())
			switch {
			case p.absenceReason(part.Member) != "":
				text += ": it " + p.absenceReason(part.Member)
			case part.Text != "":
				text += ": " + part.Text
			}
			faults = append(faults, text)
		}
	}
	return strings.Join(faults, "; ")
}

func (p *planView) stepLimit() time.Duration {
	return (time.Duration(p.op.Deadline-p.step.Since) * time.Millisecond).Round(time.Second)
}

// verbs describe a member's task in each step.
var verbs = map[string]string{
	fsm.StepStage:    "install the new version",
	fsm.StepTrigger:  "see the upgrade's trigger",
	fsm.StepSnapshot: "make the chain snapshot",
	fsm.StepArm:      "tell its node where to stop",
	fsm.StepPrepare:  "upload its data in advance",
	fsm.StepCopy:     "copy its node's data and restart the node",
	fsm.StepStore:    "store the backup",
	fsm.StepFetch:    "fetch the backup",
	fsm.StepReplace:  "start its node from the backup",
	fsm.StepCheck:    "check the backup",
	fsm.StepSweep:    "sweep the repository",
	fsm.StepScan:     "scan the repository",
}

func verb(step string) string { return cmp.Or(verbs[step], "bring its node back") }

func (p *planView) wait(format string, args ...any) decision {
	return decision{wait: fmt.Sprintf(format, args...)}
}

// waitBecause returns a decision to wait because of a problem.
func (p *planView) waitBecause(format string, args ...any) decision {
	d := p.wait(format, args...)
	d.isProblem = true
	return d
}

// waitUntil is like waitBecause, but fails the operation after the deadline.
func (p *planView) waitUntil(deadline int64, reason string) decision {
	if other := p.snapshotWaitReason(); other != "" {
		return p.waitBecause("%s", other)
	}
	if p.quorumIsNew() || p.millis() <= max(deadline, p.snapshotWaitDeadline(), p.stabilityDeadline()) {
		return p.waitBecause("%s", reason)
	}
	return p.finish(fsm.Failed, reason)
}

func (p *planView) finish(outcome fsm.Outcome, reason string) decision {
	if part, closed := p.relayNotServing(); closed && outcome == fsm.Done {
		if p.millis()-part.Ended < reopenTimeout.Milliseconds() && !p.late() {
			return p.wait("%s is not serving again yet", part.Member)
		}
		if reason != "" {
			reason += "; "
		}
		reason += part.Member + " does not serve: " + p.peers[part.Member].Report.Unserved
	}
	return decision{finish: &fsm.FinishOperation{ID: p.op.ID, Step: p.step.Name, Number: p.op.StepNumber(), Outcome: outcome, Reason: reason}}
}
