package cluster

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"roundtable/internal/backoff"
	"roundtable/internal/clock"
)

// rpcTimeout bounds one raft RPC. Heartbeats have streams of their own, so that a slow disk does not delay them.
const rpcTimeout = 2 * time.Second

// transport is raft's network transport with four changes that raft offers no other way to make. There are more in
// membership_lost_log.go (for refilling a lost log), election_transfer.go, raft_heartbeat.go and divergence.go.
//
// 1. Raft backs off for up to 10 s after repeated failures to reach a follower (failureWait), so a restarted member
// would lag that long. Here failed replication is retried promptly, as long as this member leads and the follower
// belongs to the group.
//
// 2. A follower normally learns of a commit with the next entry or after CommitTimeout. The commit method notifies it
// immediately with an empty append request, like one that raft itself would send. For a committed entry of the leader's
// own term, such a request stays valid forever, and raft tolerates its loss, delay and duplication.
//
//  3. Raft sends heartbeats every tenth to fifth of the timeout, which costs most of an idle manager's CPU. Here the
//     interval is up to a third of the timeout, on ticks that all followers share: one wake-up sends them all. The
//     first heartbeat of a term, and any overdue one (to a distant follower), are sent at once.
//
// 4. A follower recognizes its snapshot's last index only while no entry follows it. If the response to the first
// entries after a snapshot is lost, the follower rejects the retry, and raft sends the same snapshot forever. Here a
// rejected request is resent with its first entry as the previous entry. If the follower has that entry, the logs match
// up to it.
type transport struct {
	*raft.NetworkTransport
	self raft.RPCHeader
	pace time.Duration             // heartbeat interval; a fraction of a slot
	node atomic.Pointer[raft.Raft] // nil until raft is created
	stop <-chan struct{}
	// rpcs feeds raft's main loop with requests from the network, and with the local request that makes this member
	// start an election (election.go).
	rpcs chan raft.RPC
	// election is raft's election timeout.
	election time.Duration
	// filling reports whether this member started without a log and is still catching up, so it must not vote yet
	// (membership_lost_log.go).
	filling func() bool
	// leavesElection reports whether this member must not campaign now (election_older.go). It may be nil.
	leavesElection func() bool
	// rejectedBy is a follower that refused a heartbeat because it believes that this member was removed or was never a
	// voter (election_step_aside.go); nil if there is none.
	rejectedBy atomic.Pointer[raft.ServerID]
	// rivalTerm is the term of the last heartbeat passed to raft's main loop instead of the fast path. It reveals a
	// newer leader even while that loop is blocked on the disk (raft_heartbeat.go).
	rivalTerm atomic.Uint64
	// check detects leaders whose logs have diverged from ours. rivals tracks them, so that their requests never reach
	// raft (divergence.go).
	check  *historyCheck
	rivals *rivals

	mu       sync.Mutex
	commits  map[raft.ServerID]*raft.AppendEntriesRequest // the newest unsent notification per follower
	sending  map[raft.ServerID]bool
	beats    map[raft.ServerID]time.Time // time of the last heartbeat
	stored   map[raft.ServerID]position
	inflight sync.WaitGroup
}

const retryDelay = 100 * time.Millisecond

// AppendEntries implements raft.Transport.
func (t *transport) AppendEntries(id raft.ServerID, target raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if heartbeat := req.PrevLogEntry == 0 && len(req.Entries) == 0 && req.LeaderCommitIndex == 0; heartbeat {
		t.paceHeartbeat(id)
		err := t.NetworkTransport.AppendEntries(id, target, t.check.stamped(req), resp)
		if refusedWith(err, errBanned) || refusedWith(err, errUnconfirmed) {
			t.rejectedBy.Store(new(id))
		}
		return err
	}
	err := t.replicate(id, target, req, resp)
	if err != nil || resp.Success {
		return err
	}
	if resp.Term != req.Term || len(req.Entries) == 0 || resp.LastLog <= req.PrevLogEntry {
		return nil
	}
	rest := *req
	rest.PrevLogEntry = req.Entries[0].Index
	rest.PrevLogTerm = req.Entries[0].Term
	rest.Entries = req.Entries[1:]
	return t.replicate(id, target, &rest, resp)
}

// replicate sends entries until the follower responds or this member no longer replicates to it.
func (t *transport) replicate(id raft.ServerID, target raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	req = t.check.stamped(req)
	err := t.NetworkTransport.AppendEntries(id, target, req, resp)
	for err != nil && t.stillReplicating(id, target, req.Term) {
		timer := time.NewTimer(retryDelay)
		select {
		case <-timer.C:
		case <-t.stop:
			timer.Stop()
			return err
		}
		if t.stillReplicating(id, target, req.Term) {
			err = t.NetworkTransport.AppendEntries(id, target, req, resp)
		}
	}
	if err == nil && resp.Success {
		t.recordStored(id, req)
	}
	return err
}

// paceHeartbeat waits until the next heartbeat to a follower is due: the first tick after its last one.
func (t *transport) paceHeartbeat(id raft.ServerID) {
	t.mu.Lock()
	now := time.Now()
	last := t.beats[id]
	wait := max(0, last.Add(clock.UntilTick(last, t.pace)).Sub(now))
	t.beats[id] = now.Add(wait)
	t.mu.Unlock()
	if wait == 0 {
		return
	}
	timer := time.NewTimer(wait)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-t.stop:
	}
}

// stillReplicating reports whether this member still leads in that term and the follower is still configured.
func (t *transport) stillReplicating(id raft.ServerID, target raft.ServerAddress, term uint64) bool {
	node := t.node.Load()
	if node == nil || node.State() != raft.Leader || node.CurrentTerm() != term {
		return false
	}
	for _, s := range node.GetConfiguration().Configuration().Servers {
		if s.ID == id && s.Address == target {
			return true
		}
	}
	return false
}

// commit notifies the other members that an entry of this leader's term is committed.
func (t *transport) commit(index, term uint64) {
	for _, s := range t.node.Load().GetConfiguration().Configuration().Servers {
		if string(s.ID) == string(t.self.ID) {
			continue
		}
		req := &raft.AppendEntriesRequest{
			RPCHeader: t.self, Term: term, PrevLogEntry: index, PrevLogTerm: term, LeaderCommitIndex: index,
		}
		t.mu.Lock()
		if old := t.commits[s.ID]; old == nil || old.LeaderCommitIndex < index {
			t.commits[s.ID] = req
		}
		if !t.sending[s.ID] {
			t.sending[s.ID] = true
			t.inflight.Add(1)
			go t.sendCommits(s)
		}
		t.mu.Unlock()
	}
}

func (t *transport) sendCommits(s raft.Server) {
	defer t.inflight.Done()
	for {
		t.mu.Lock()
		req := t.commits[s.ID]
		delete(t.commits, s.ID)
		if req == nil {
			t.sending[s.ID] = false
			t.mu.Unlock()
			return
		}
		t.mu.Unlock()
		t.sendCommit(s, t.check.stamped(req))
	}
}

// sendCommit is best effort, with CommitTimeout as the fallback. A follower outside the quorum may be notified before
// it has the entry; it then rejects the request, which is retried shortly.
func (t *transport) sendCommit(s raft.Server, req *raft.AppendEntriesRequest) {
	for attempt := range 6 {
		var resp raft.AppendEntriesResponse
		err := t.NetworkTransport.AppendEntries(s.ID, s.Address, req, &resp)
		if err != nil || resp.Success || resp.Term != req.Term {
			return
		}
		timer := time.NewTimer(backoff.Delay(time.Millisecond, 32*time.Millisecond, attempt))
		select {
		case <-timer.C:
		case <-t.stop:
			timer.Stop()
			return
		}
	}
}
