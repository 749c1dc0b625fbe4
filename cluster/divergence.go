package cluster

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"roundtable/fsm"
	"roundtable/internal/logkey"
)

// Raft assumes that disks never lose data. If hosts are restored from VM snapshots, they can commit a second history,
// and raft would splice it onto the first. So each request from a leader is compared with this member's log before raft
// sees it (divergence_check.go). A leader with a different history is a rival: it gets no acknowledgment and no vote,
// so only a history with a majority continues [S14]. Members with the losing history then rebuild their state
// (divergence_resolve.go).

var errDifferentHistory = errors.New("this member has a different history: were hosts restored from VM snapshots?")

// rivalTTL is how long a rival is remembered after its last request. Forgetting it is safe, because its next request is
// compared again.
const rivalTTL = 10 * time.Second

// sender identifies a leader and its term, even if the term number is reused.
type sender struct {
	id      string
	term    uint64
	process uint64 // 0: unknown
}

func senderOf(req *raft.AppendEntriesRequest) sender {
	return sender{string(req.ID), req.Term, requestStamp(req).process}
}

// rival is a current or former leader whose history contradicts ours.
type rival struct {
	sender
	address     string
	reason      string
	incarnation string // its incarnation when detected; a new one means that it has adopted our history
	heard       time.Time
}

// rivals is the set of current rivals. Safe for concurrent use.
type rivals struct {
	log   *slog.Logger
	state func() *fsm.State
	found chan struct{} // capacity 1: signals a new rival
	// conceding is set while this member abandons its history, and so must not help commit more entries.
	conceding atomic.Bool

	mu   sync.Mutex
	byID map[string]rival
}

func (r *rivals) add(from sender, address, reason string) {
	r.log.Error("another member has a different history", logkey.Peer, from.id, logkey.Reason, reason)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.byID[from.id] = rival{from, address, reason, r.state().Members[from.id].Incarnation, time.Now()}
	poke(r.found)
}

// prune forgets the rivals that are silent or have joined our history. The caller holds mu.
func (r *rivals) prune() {
	maps.DeleteFunc(r.byID, func(id string, v rival) bool {
		return time.Since(v.heard) > rivalTTL || r.state().Members[id].Incarnation != v.incarnation
	})
}

func (r *rivals) list() []rival {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.prune()
	return slices.SortedFunc(maps.Values(r.byID), func(a, b rival) int { return strings.Compare(a.id, b.id) })
}

func (r *rivals) has(id string) bool {
	return slices.ContainsFunc(r.list(), func(v rival) bool { return v.id == id })
}

// screen notes a member's request, and reports whether it must be refused. leading is set if the request comes from a
// leader. If a rival becomes leader again, its history is compared afresh.
func (r *rivals) screen(id string, leading *sender) (refused bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.prune()
	v, known := r.byID[id]
	if known && leading != nil && *leading != v.sender {
		delete(r.byID, id)
		known = false
	}
	if known {
		v.heard = time.Now()
		r.byID[id] = v
	}
	return known || r.conceding.Load()
}

// historyFilter filters out requests from other histories. Only the goroutine that feeds raft's main loop uses it.
type historyFilter struct {
	*transport
	last      sender   // sender of the last request that was compared
	committed position // our commit position at that sender's first request; its later commits cannot conflict
}

// refuse rejects a request from another history, and reports whether it did.
func (s *historyFilter) refuse(rpc *raft.RPC) bool {
	var err error
	switch req := rpc.Command.(type) {
	case *raft.AppendEntriesRequest:
		err = s.compare(senderOf(req), req.Addr, func() string { return s.check.conflict(req, s.committed) })
	case *raft.InstallSnapshotRequest:
		var data []byte
		if data, err = io.ReadAll(rpc.Reader); err != nil {
			break
		}
		rpc.Reader = bytes.NewReader(data)
		from := sender{string(req.ID), req.Term, decodeStamp(req.Leader).process}
		at := position{Term: req.LastLogTerm, Index: req.LastLogIndex}
		s.drain() // the comparison reads the snapshot and the log
		err = s.compare(from, req.Addr, func() string { return s.check.snapshotConflict(data, at, s.committed) })
	case raft.WithRPCHeader:
		return s.rivals.screen(string(req.GetRPCHeader().ID), nil) && s.denyVote(*rpc, errDifferentHistory)
	}
	if err != nil {
		rpc.Respond(nil, err)
	}
	return err != nil
}

// compare returns errDifferentHistory if the leader is a known rival, or if conflict finds a contradiction.
func (s *historyFilter) compare(from sender, address []byte, conflict func() string) error {
	if s.rivals.screen(from.id, &from) {
		return errDifferentHistory
	}
	if from != s.last {
		s.drain()
		s.last, s.committed = from, s.check.committed()
	}
	if node := s.node.Load(); node == nil || from.term < node.CurrentTerm() {
		return nil // raft refuses it
	}
	if reason := conflict(); reason != "" {
		s.rivals.add(from, string(address), reason)
		return errDifferentHistory
	}
	return nil
}

// drain waits until raft has finished the previous request. It does so by sending a term 0 request, which raft rejects.
func (s *historyFilter) drain() {
	if s.last.term == 0 { // no previous request, and raft may still be in term 0
		return
	}
	outdated := raft.RPC{Command: &raft.AppendEntriesRequest{RPCHeader: s.self}, RespChan: make(chan raft.RPCResponse, 1)}
	select {
	case s.rpcs <- outdated:
	case <-s.stop:
	}
}

// InstallSnapshot implements raft.Transport. It adds this leader's process id as a stamp.
func (t *transport) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, req *raft.InstallSnapshotRequest,
	resp *raft.InstallSnapshotResponse, data io.Reader) error {
	stamped := *req
	stamped.Leader = stamp{process: t.check.process}.encode()
	return t.NetworkTransport.InstallSnapshot(id, target, &stamped, resp, data)
}

// FollowedBy reports whether a member has accepted an entry of this leader's term, and so shares its history. An earlier
// entry proves nothing: it may be common to both histories.
func (c *Cluster) FollowedBy(id string) bool {
	c.transport.mu.Lock()
	stored := c.transport.stored[raft.ServerID(id)]
	c.transport.mu.Unlock()
	entry, ok := c.check.entry(stored.Index)
	return id == c.cfg.ID || (ok && entry.Term == stored.Term && stored.Term == c.raft.CurrentTerm())
}
