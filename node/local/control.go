package local

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/internal/netutil"
	"roundtable/node"
	"roundtable/node/gate"
	"roundtable/node/nodeapi"
)

// maxCachedBlocks covers more than a day, so that slots can be counted after a loss of the quorum even if the node
// keeps no block log.
const maxCachedBlocks = 240_000

// pauseRequestTTL is how long the last pause or resume request overrides the monitor's older view.
const pauseRequestTTL = time.Second

// hostPorts strips suffixes such as :blk from p2p addresses, to match the members' records. It never returns nil.
func hostPorts(peers []string) []string {
	list := make([]string, len(peers))
	for i, p := range peers {
		list[i] = netutil.HostPort(p)
	}
	return list
}

// View combines the state of the process and the chain.
func (n *Node) View() control.NodeView {
	st := n.Supervisor.Status()
	v, _ := n.Monitor.View()
	out := control.NodeView{
		State: string(st.State), Run: uint64(st.Starts), Healthy: v.Healthy && st.State == node.StateRunning, Reason: v.Reason,
		Head: v.Head, LIB: v.LIB, Paused: v.Paused, PausedKnown: v.PausedKnown, Peers: v.Peers,
		Configured: hostPorts(n.start.Peers()), ChainID: v.ChainID, ScheduleVer: v.Schedule.Version, Version: v.Version, Finalizers: n.start.Finalizers(),
		Savanna: v.Savanna, Votes: control.Votes(v.Votes), FinalAt: v.LIBAt, FinalSlot: v.LIBSlot,
		Refused: control.Refusal{Reason: v.LastNotProducing, At: v.LastNotProducingAt, Others: v.VotePause() > node.OwnVotes},
	}
	out.Stalled = v.Stalled
	out.Unsynced = v.LIB - min(v.LIB, n.blockSync.lastSynced(st.Starts))
	if !v.Syncing { // an old block's finalizer policy is not the current one
		out.Voters = v.Voters
	}
	if v.ScheduleKnown {
		out.Schedule = v.Schedule.Names()
	}
	if problem := n.SignerProblem(); problem != "" { // this also explains a halted chain
		out.Healthy = false
		out.Reason = problem
	}
	if n.Gate != nil {
		out.Signing = n.signingReport()
		if why := n.cannotSignReason(v.Schedule); why != "" && v.Running { // this also explains a stalled head
			out.Healthy, out.Reason = false, cmp.Or(n.SignerProblem(), why)
		}
	}
	if st.State != node.StateRunning {
		out.Reason = "the node is " + StateText(st.State)
		if st.Reason != "" {
			out.Reason += ": " + st.Reason
		} else if exit := st.LastExit; st.State == node.StateStarting && exit != nil && !exit.Asked {
			out.Reason += " again, after it ended with " + exit.String()
		}
	}
	if why := n.untrustedReason.Load(); why != "" {
		out.Healthy = false
		out.Reason = "its nodeos needs a rollout: " + why
		out.Outdated = true
	}
	w := n.work.Load()
	out.Started = st.StartedAt
	out.WorkedAt = w.at
	if st.PID != 0 && n.now().Sub(w.at) < progressTTL {
		out.Work = w.text
	}
	if v.PeersKnown {
		out.Connected = hostPorts(v.PeerAddresses)
	}
	if v.PeerHead > v.Head.Num+1 && n.now().Sub(v.HeadAt) < peerSyncGrace {
		out.Behind = v.PeerHead - v.Head.Num
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	out.Unseen, out.Admission = n.newestUnseen(v.Head), n.admission.current(v.Healthy, st.Starts)
	if n.forkedAt.After(st.StartedAt) {
		out.ForkedAt = n.forkedAt
	}
	if n.now().Sub(n.requestedAt) < pauseRequestTTL && n.requestedAt.After(st.StartedAt) {
		out.Paused = n.requestedPause
		out.PausedKnown = true
	}
	return out
}

// peerSyncGrace is how long a node with a stalled head still counts as behind a peer that claims a newer head.
const peerSyncGrace = 20 * time.Second

// maxFollowLag is how many blocks n.slots may lag behind the head that get_info reports.
const maxFollowLag = 2

// newestUnseen returns the newest slot whose block may be on the chain but is missing from n.slots. The caller holds
// n.mu.
func (n *Node) newestUnseen(head chain.Block) chain.Slot {
	switch count := uint32(len(n.slots)); {
	case count == 0 || n.firstCached+count-1+maxFollowLag < head.Num:
		return head.Slot
	case n.firstCached > 1:
		return n.slots[0] - 1
	}
	return 0
}

// StateText returns a human-readable description of a state.
func StateText(s node.State) string { return health.NodeStateText(string(s)) }

// Changed returns a channel that is closed at the next change of the monitor's view, including the process state. New
// blocks do not count.
func (n *Node) Changed() <-chan struct{} { return n.Monitor.Turned() }

// Pause pauses production.
func (n *Node) Pause(ctx context.Context) error { return n.requestPause(ctx, true, n.Client.Pause) }

// Resume resumes production.
func (n *Node) Resume(ctx context.Context) error { return n.requestPause(ctx, false, n.Client.Resume) }

func (n *Node) requestPause(ctx context.Context, paused bool, call func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, chain.SlotMillis*time.Millisecond)
	defer cancel()
	view, _ := n.Monitor.View()
	reverses := n.pauses.order(paused, view, n.Supervisor.Status().Starts, n.now())
	err := call(ctx)
	if reverses && err == nil {
		n.pauses.warn(n.log, paused, n.now())
	}
	n.mu.Lock()
	n.requestedPause = paused
	n.requestedAt = n.now()
	if err != nil { // a nodeos waiting for a signature may still execute the request later
		n.requestedAt = time.Time{}
	}
	n.mu.Unlock()
	n.Monitor.Poke()
	return err
}

// Block requests a block from the node.
func (n *Node) Block(ctx context.Context, num uint32) (chain.Block, bool, error) {
	b, err := n.Client.BlockInfo(ctx, num)
	switch {
	case errors.Is(err, nodeapi.ErrUnknownBlock):
		return chain.Block{}, false, nil
	case err != nil:
		return chain.Block{}, false, err
	}
	return b.Block(), true, nil
}

// recordBlock caches a block of the node's chain. A repeated number means a fork switch, which discards the later
// blocks.
func (n *Node) recordBlock(b chain.Block) {
	n.mu.Lock()
	defer n.mu.Unlock()
	kept := int(b.Num) - int(n.firstCached)
	if kept < 0 || kept > len(n.slots) { // after a gap the older blocks cannot be used for counting
		kept = 0
	}
	n.slots = n.slots[:kept]
	if kept == maxCachedBlocks {
		n.slots = slices.Delete(n.slots, 0, maxCachedBlocks/4)
	}
	n.firstCached = b.Num - uint32(len(n.slots))
	n.slots = append(n.slots, b.Slot)
}

// Signed counts the chain's blocks in the slot range. It returns false if too few blocks are cached, if the cache lags
// the node, or if the node has not synced that far.
func (n *Node) Signed(first, last chain.Slot) (int, bool) {
	v, _ := n.Monitor.View()
	return n.countSigned(v, first, last)
}

func (n *Node) countSigned(v *node.View, first, last chain.Slot) (int, bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.slots) == 0 || n.newestUnseen(v.Head) >= first || (v.Syncing && last > n.slots[len(n.slots)-1]) {
		return 0, false
	}
	start, _ := slices.BinarySearch(n.slots, first)
	end, _ := slices.BinarySearch(n.slots, last+1)
	return max(end-start, 0), true
}

// ControlGate adapts the gate for the controllers; nil on a reader.
func (n *Node) ControlGate() control.Gate {
	if n.Gate == nil {
		return nil
	}
	return controlGate{n.Gate}
}

type controlGate struct{ *gate.Gate }

// Permit passes the committed lease on to the gate.
func (g controlGate) Permit(epoch uint64, first, last chain.Slot) {
	g.Gate.Permit(gate.Permit{Epoch: epoch, First: first, Last: last})
}

// Close permanently closes the epoch.
func (g controlGate) Close(epoch uint64) control.SignedSlot {
	return record(g.Gate.Close(epoch))
}

// Changed returns a channel that is closed at the gate's next event.
func (g controlGate) Changed() <-chan struct{} { return g.Events() }

// View converts the gate's status.
func (g controlGate) View() control.GateView {
	s := g.Brief()
	return control.GateView{
		Permitted: s.Permit.Epoch, Closed: s.Closed, Started: s.LastStarted, Wanted: s.Wanted, Signed: record(s.Last), Given: s.Given,
		SignerFailed: s.SignerFailed, Sealed: s.Sealed, Confirmed: s.Confirmed,
	}
}

// gateHistorySlots is how many recent slots the gate is guaranteed to have records for.
const gateHistorySlots = 500

// GaveSignature reports whether nodeos got a signature for a slot.
func (g controlGate) GaveSignature(slot chain.Slot) (gave, known bool) {
	r, found := g.Record(slot)
	return r.Given, found || g.Brief().Highest < slot+gateHistorySlots
}

func record(s gate.Signed) control.SignedSlot {
	return control.SignedSlot{Epoch: s.Epoch, Block: chain.Block{Slot: s.Slot, Num: s.Num, ID: s.ID}}
}

var (
	_ control.Node = (*Node)(nil)
	_ control.Gate = controlGate{}
)
