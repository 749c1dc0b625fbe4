package control

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/internal/logkey"
)

// A node that lacks some of our blocks replaces them if it produces. Neither the time nor the kind of a request shows
// that its sender knows this, so the leader never grants the lease to such a node. Only a request that names the block
// at stake does, and the member that receives it proposes the grant [L17].

// giveUpFlag is how a handoff or a takeover names the block at stake.
const giveUpFlag = "--give-up-block"

// blockAtStake returns the block that a request must name before a node may produce without our blocks: our last final
// block if the node lacks it, otherwise the first block after its head.
func blockAtStake(s *fsm.State, r health.Report) uint32 {
	if discardsFinal(s, r) {
		return s.Final.Num
	}
	return r.Head.Num + 1
}

// discardsFinal reports whether a node lacks the final block that the state has recorded.
func discardsFinal(s *fsm.State, r health.Report) bool { return s.Final.Num != 0 && missingFinal(s, r) }

func giveUpCommand(s *fsm.State, id string, r health.Report) string {
	return fmt.Sprintf("roundtable handoff %s %s %d", id, giveUpFlag, blockAtStake(s, r))
}

// giveUpAdvice returns what an operator can do about a member whose node lacks our blocks.
func giveUpAdvice(s *fsm.State, id string, r health.Report) string {
	return "start a node with newer data, or to lose those blocks for good, run: " + giveUpCommand(s, id, r)
}

// lostBlocksReason returns which blocks a member's node would replace if it got the lease now, or "". It does not judge
// a node whose head is unknown. While the holder's node runs, the reports trail the state, and Unfit compares the heads.
func lostBlocksReason(s *fsm.State, peers map[string]health.Peer, id string, now chain.Slot) string {
	r := peers[id].Report
	holderProduces := !vacant(s, now) && runsOurChain(s, peers[s.Lease.Holder])
	if holderProduces || r.Head.Num == 0 {
		return ""
	}
	if problem := missingBlocksProblem(s, r, true); problem != "" {
		return problem
	}
	if mayLackUnrecordedBlocks(s, peers, r.Head.Slot) {
		return fmt.Sprintf("its node may lack final blocks that only %s has", s.Lease.Holder)
	}
	return ""
}

// LostBlocksAdvice returns why a member's node gets no lease without a request that gives up blocks, and that request.
// It returns "" if the node lacks none, or if another running node is ahead of it.
func LostBlocksAdvice(s *fsm.State, peers map[string]health.Peer, id string, now chain.Slot) string {
	r := peers[id].Report
	reason := lostBlocksReason(s, peers, id, now)
	if reason == "" || !s.Members[id].MaySign() || hasBetterSource(s, peers, id) {
		return ""
	}
	return reason + ": " + giveUpAdvice(s, id, r)
}

// hasBetterSource reports whether another running node has blocks of ours that a member's node lacks.
func hasBetterSource(s *fsm.State, peers map[string]health.Peer, id string) bool {
	r := peers[id].Report
	others := OthersHead(s, peers, id)
	if r.Forked {
		return others >= finalSlot(s)
	}
	return others > r.Head.Slot
}

// refuseLostBlocks refuses an ordinary handoff to a node that lacks our blocks.
func refuseLostBlocks(s *fsm.State, peers map[string]health.Peer, to string, now chain.Slot) error {
	reason := lostBlocksReason(s, peers, to, now)
	if reason == "" {
		return nil
	}
	advice := giveUpAdvice(s, to, peers[to].Report)
	if hasBetterSource(s, peers, to) {
		advice = "another member's node has newer blocks: choose that member, or wait until this node has them"
	}
	return Refuse(fsm.ErrHandoff, ExplainUnfit(to, reason), advice)
}

// giveUp is an operator's consent to lose blocks. The zero value gives up none.
type giveUp struct {
	block  uint32 // must equal blockAtStake
	member string // who is to produce; "" for the best candidate
}

// giveUpCandidate returns the member that a request to give up blocks applies to, or why there is none. An operation
// does not exclude a member, since the health check of a restore waits for the node's first blocks.
func giveUpCandidate(in leaseInput) (id, reason string) {
	s := in.state
	list := rankBy(s, in.peers, in.at, true, unhealthyReason, "", recentLosses(s))
	list = slices.DeleteFunc(list, func(c Candidate) bool {
		if in.giveUp.member != "" {
			return c.ID != in.giveUp.member
		}
		m := s.Members[c.ID]
		return m.Maintenance || m.Paused || m.NoFailover
	})
	for _, c := range list {
		if c.Fit && !hasBetterSource(s, in.peers, c.ID) {
			return c.ID, ""
		}
	}
	return "", cmp.Or(UnfitReasons(list), "no candidate has the newest blocks that are left")
}

// grantByGivingUp decides on a request that gives up blocks.
func grantByGivingUp(in leaseInput) leaseDecision {
	s := in.state
	if in.giveUp.block == 0 {
		return leaseDecision{}
	}
	id, why := giveUpCandidate(in)
	if id == "" {
		return leaseDecision{reason: why}
	}
	r := in.peers[id].Report
	if lostBlocksReason(s, in.peers, id, in.now) == "" {
		return leaseDecision{reason: fmt.Sprintf("the node of %s lacks none of our blocks, so omit %s", id, giveUpFlag)}
	}
	if atStake := blockAtStake(s, r); atStake != in.giveUp.block {
		return leaseDecision{reason: fmt.Sprintf("%s would give up block %d, not block %d", id, atStake, in.giveUp.block)}
	}
	d := grantTo(in, id, fmt.Sprintf("a handoff by an operator, who gave up block %d", in.giveUp.block))
	if d.grant != nil {
		d.grant.Rollback = discardsFinal(s, r)
	}
	return d
}

// takeOverHint returns the takeover that gives up blocks if only that can end a vacancy, or "".
func takeOverHint(in leaseInput) string {
	id, _ := giveUpCandidate(in)
	if id == "" || lostBlocksReason(in.state, in.peers, id, in.now) == "" {
		return ""
	}
	return fmt.Sprintf("start a node with newer data, or to lose the blocks that %s lacks for good, run: %s %s %d",
		id, takeOverCommand, giveUpFlag, blockAtStake(in.state, in.peers[id].Report))
}

// HandoffGivingUp grants a vacant lease to a member whose node lacks our blocks, if block is the one at stake. It returns
// the id of the operation that shows the outcome: a new handoff, or the one that waits for that node's health check.
func (m *Manager) HandoffGivingUp(ctx context.Context, to string, block uint32, key string) (uint64, error) {
	var in leaseInput
	var grant *fsm.Grant
	err := Recheck(ctx, Fresh, func() error {
		s, _ := m.cluster.View()
		in = m.leaseInput(s)
		in.giveUp = giveUp{block: block, member: to}
		d := planLease(in)
		grant = d.grant
		return refuseGiveUp(in, d)
	})
	if err != nil {
		return 0, err
	}
	if o, working := in.state.OperationStopping(to); working {
		return o.ID, Propose(ctx, m.cluster, *grant, "")
	}
	_, parent := handoffInProgress(in.state)
	start := NewHandoff(to, "now", parent, m.now())
	start.Vacant = true
	id, err := m.cluster.Propose(ctx, start, key)
	if err != nil {
		return 0, err
	}
	deadline := m.now().Add(startTimeout).UnixMilli()
	err = Propose(ctx, m.cluster, fsm.GrantHandoff{Grant: *grant, Operation: id, Deadline: deadline}, "")
	if OnlyRefusals(err) {
		m.cancelUngranted(ctx, id)
	}
	return id, err
}

// cancelUngranted ends a handoff whose grant was refused, so that it does not block the next request until it expires.
func (m *Manager) cancelUngranted(ctx context.Context, id uint64) {
	cancel := fsm.FinishOperation{ID: id, Outcome: fsm.Canceled, Reason: "the lease was not granted"}
	if err := Propose(ctx, m.cluster, cancel, ""); err != nil {
		m.log.Warn("cannot cancel a handoff whose grant was refused", "operation", id, logkey.Err, err)
	}
}

// refuseGiveUp returns the error for a decision without a grant.
func refuseGiveUp(in leaseInput, d leaseDecision) error {
	if d.grant != nil {
		return nil
	}
	advice := "nothing was changed; see: roundtable status"
	if d.command == takeOverCommand {
		advice = cmp.Or(takeOverHint(in), advice)
	}
	return Refuse(fsm.ErrHandoff, d.reason, advice)
}
