// Package controltest provides a fake cluster for tests: the real state machine behind one log that all members have
// applied, and a fake node.
package controltest

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// The process incarnations of members a, b and c.
const (
	IncarnationA = "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
	IncarnationB = "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
	IncarnationC = "cccccccccccccccccccccccccccccccc"
)

// Now is the current time in World: slot 103.
var Now = time.UnixMilli(chain.Slot(103).UnixMilli())

// World returns the state and reports of three members. Member "a" holds the lease for slots 100..104.
func World() (*fsm.State, map[string]health.Peer) {
	s := fsm.New()
	s.Cluster = fsm.Cluster{Name: "t", ChainID: strings.Repeat("c1", 32), Producers: []string{"bp"}, Slots: 4}
	s.Lease = fsm.Lease{Epoch: 3, Holder: "a", Incarnation: IncarnationA, First: 100, Last: 104}
	s.Round.Schedule = []string{"bp"}
	peers := map[string]health.Peer{}
	for id, inc := range map[string]string{"a": IncarnationA, "b": IncarnationB, "c": IncarnationC} {
		s.Members[id] = fsm.Member{ID: id, Incarnation: inc, EntryVersion: fsm.EntryVersion}
		peers[id] = health.Peer{Alive: true, Seen: Now, Report: health.Report{Member: id, Incarnation: inc, Node: "running", Fit: true, Head: chain.Block{Slot: 101, Num: 50}}}
	}
	return s, peers
}

// Group is a simulated raft group: one log that every member has applied, with the real state machine.
type Group struct {
	mu          sync.Mutex
	State       *fsm.State
	changed     chan struct{}
	Reports     map[string]health.Peer
	DiskStalled bool
	QuorumBegan time.Time // the result of QuorumSince
	OtherVoters bool      // the result of HasOtherVoters
	// Before is called before each proposal is applied. If it fails, the proposer gets the error and nothing is
	// applied.
	Before     func(fsm.Command) error
	Admit      func(fsm.Command) (fsm.Command, error) // the leader's admission check; may be nil
	Log        []fsm.Command                          // applied commands
	Answers    map[string][]chain.Block               // results of Signed; unlisted members are unreachable
	BeforeLast health.Report                          // the newest report before the last proposal
	Newest     health.Report                          // the newest report
	// CatchUp is called by Barrier to bring a member that has just started up to date. It may be nil.
	CatchUp func()

	barrierErr error
}

// ErrLost is the error for a lost response to a proposal.
var ErrLost = errors.New("the answer was lost")

// NewGroup returns a group with a state and the members' reports.
func NewGroup(s *fsm.State, peers map[string]health.Peer) *Group {
	return &Group{State: s, Reports: peers, changed: make(chan struct{})}
}

// View implements control.Cluster.
func (g *Group) View() (*fsm.State, <-chan struct{}) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.State, g.changed
}

// Propose implements control.Cluster.
func (g *Group) Propose(_ context.Context, c fsm.Command, key string) (uint64, error) {
	if g.Before != nil {
		if err := g.Before(c); err != nil {
			return 0, err
		}
	}
	if g.Admit != nil {
		var err error
		if c, err = g.Admit(c); err != nil {
			return 0, err
		}
	}
	return g.Apply(fsm.Entry{At: Now.UnixMilli(), Key: key, Command: c})
}

// Apply commits an entry at the next index, without calling Before or Admit. It is for tests that choose the entry's
// time, proposer or actor.
func (g *Group) Apply(e fsm.Entry) (uint64, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.BeforeLast = g.Newest
	e.Index = g.State.Index + 1
	next, result := g.State.Apply(e)
	if result.Err == nil {
		g.Log = append(g.Log, e.Command)
	}
	g.State = next
	close(g.changed)
	g.changed = make(chan struct{})
	return result.Index, result.Err
}

// Insist implements control.Cluster. The group's leader never changes, so one attempt is all there is.
func (g *Group) Insist(ctx context.Context, c fsm.Command, _ time.Duration) error {
	_, err := g.Propose(ctx, c, "")
	return err
}

// AnsweredLease implements control.Cluster. Every member has applied the log, so the answer is the applied lease.
func (g *Group) AnsweredLease() (fsm.Lease, <-chan struct{}) {
	s, changed := g.View()
	return s.Lease, changed
}

// QuorumSince implements control.Cluster.
func (g *Group) QuorumSince() time.Time { return g.QuorumBegan }

// HasOtherVoters implements control.Cluster.
func (g *Group) HasOtherVoters() bool { return g.OtherVoters }

// Set changes the state directly, to set up a test.
func (g *Group) Set(f func(*fsm.State)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	next := *g.State
	f(&next)
	g.State = &next
}

// Replace sets another state.
func (g *Group) Replace(s *fsm.State) {
	g.Locked(func() { g.State = s })
}

// Locked runs f, which may use the group's fields while other goroutines use the group. f must not call its methods.
func (g *Group) Locked(f func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	f()
}

// FailBarriers makes Barrier return err from now on, as without a leader. nil ends that.
func (g *Group) FailBarriers(err error) {
	g.Locked(func() { g.barrierErr = err })
}

// Peers implements control.Cluster.
func (g *Group) Peers() map[string]health.Peer {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.Reports
}

// Barrier implements control.Cluster.
func (g *Group) Barrier(context.Context) error {
	if g.CatchUp != nil {
		g.CatchUp()
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.barrierErr
}

// Publish implements control.Cluster.
func (g *Group) Publish(r health.Report) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.Newest = r
}

// IsLeader implements control.Cluster.
func (g *Group) IsLeader() bool { return true }

// Leader implements control.Cluster.
func (g *Group) Leader() (id, addr string) { return "a", "a:1" }

// TransferLeadership implements control.Cluster.
func (g *Group) TransferLeadership(context.Context, string) error { return nil }

// Signed implements control.Cluster.
func (g *Group) Signed(_ context.Context, member string, slot chain.Slot) ([]chain.Block, error) {
	blocks, ok := g.Answers[member]
	if !ok {
		return nil, ErrLost
	}
	return slices.DeleteFunc(slices.Clone(blocks), func(b chain.Block) bool { return b.Slot != slot }), nil
}

// Stalled implements control.Cluster.
func (g *Group) Stalled() bool { return g.DiskStalled }

// Report changes the members' reports.
func (g *Group) Report(change func(id string, p *health.Peer)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	next := map[string]health.Peer{}
	for id, p := range g.Reports {
		change(id, &p)
		next[id] = p
	}
	g.Reports = next
}
