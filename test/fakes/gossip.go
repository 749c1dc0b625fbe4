package fakes

// Gossiper is the delegate of a gossip participant that is not a member. It announces Meta, and has no streams.
type Gossiper struct{ Meta []byte }

// NodeMeta returns Meta.
func (g Gossiper) NodeMeta(int) []byte { return g.Meta }

// NotifyMsg drops the message.
func (Gossiper) NotifyMsg([]byte) {}

// GetBroadcasts returns none.
func (Gossiper) GetBroadcasts(int, int) [][]byte { return nil }

// LocalState returns none.
func (Gossiper) LocalState(bool) []byte { return nil }

// MergeRemoteState drops the state.
func (Gossiper) MergeRemoteState([]byte, bool) {}
