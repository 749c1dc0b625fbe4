package cluster

import "github.com/hashicorp/raft"

// SetHeartbeatHandler implements raft.Transport. Raft handles heartbeats outside its main loop, so that a slow disk
// does not delay them. But a heartbeat that changes the term or the role must go through the main loop. Otherwise a
// deposed leader's main loop would not notice, and would append its next entry under the new term. Two members would
// then have different entries with the same index and term, which raft never repairs (hashicorp/raft, issue 695).
func (t *transport) SetHeartbeatHandler(fastPath func(raft.RPC)) {
	t.NetworkTransport.SetHeartbeatHandler(func(rpc raft.RPC) {
		req, ok := rpc.Command.(*raft.AppendEntriesRequest)
		if ok && t.rivals.screen(string(req.ID), new(senderOf(req))) {
			rpc.Respond(nil, errDifferentHistory)
			return
		}
		if node := t.node.Load(); ok && node != nil && keepsTermAndRole(req.Term, node) {
			fastPath(rpc)
			return
		}
		if ok {
			t.rivalTerm.Store(req.Term)
		}
		select {
		case t.rpcs <- rpc:
		case <-t.stop:
			rpc.Respond(nil, raft.ErrTransportShutdown)
		}
	})
}

// keepsTermAndRole reports whether a heartbeat with this term leaves the member's term and role unchanged.
func keepsTermAndRole(term uint64, node *raft.Raft) bool {
	own := node.CurrentTerm()
	return term < own || (term == own && node.State() == raft.Follower)
}
