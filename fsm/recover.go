package fsm

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"roundtable/chain"
)

// Recovery describes how a cluster that lost its majority continues with one member (docs/design/cluster.md).
type Recovery struct {
	By   string   // the surviving member
	Lost []string // the other members; their nodes are off
	At   int64    // Unix ms, by the surviving member's clock
	// Beyond is the last slot that the lost members may have signed. The surviving member's log lacks any entries
	// that they committed without it.
	Beyond chain.Slot
}

// Recovered returns the state from which the surviving member continues. A log entry cannot do this, since it would
// need a quorum. That member becomes a voter. The lost members are removed, and can rejoin with an empty log; only
// those that are Unconfirmed are banned.
//
// The lease is fenced by a new released epoch without a holder, covering every slot that the lost members may have
// signed. So no older lease can be extended or transferred, and the next grant starts after those slots. Jobs whose
// actions the lost members may have sent are marked as possibly run already [J6]. Repeating a recovery with a later
// Beyond only extends the ranges.
func (s *State) Recovered(r Recovery) *State {
	next, isRepeat := s.withoutLost(r)
	if isRepeat {
		return next
	}
	gone := strings.Join(slices.Sorted(slices.Values(r.Lost)), ", ")
	text := fmt.Sprintf("without %s; epoch %d signs nothing, the next one from slot %d",
		gone, next.Lease.Epoch, next.Lease.Last+1)
	line := Event{Kind: "cluster.recovered", Subject: r.By, Text: text, Data: Details{Lost: gone}}
	next.record(Entry{Index: s.Index, At: r.At, By: r.By}, line)
	return next
}

// withoutLost is Recovered without its line in the history.
func (s *State) withoutLost(r Recovery) (_ *State, isRepeat bool) {
	next := *s
	members := map[string]Member{}
	lost := maps.Clone(s.Lost)
	for id, m := range s.Members {
		if id == r.By {
			m.Nonvoter = false
		}
		if !slices.Contains(r.Lost, id) {
			members[id] = m
		} else if m.P2P != "" {
			lost = putBounded(lost, id, m.P2P, maxMembers, func(string) int64 { return 0 })
		}
	}
	for _, id := range r.Lost {
		if s.Unconfirmed(id) { // ban it, or it could rejoin as a voter
			next.ban(id, r.At)
		}
	}
	isRepeat = len(members) == len(s.Members) && s.Lease.Fenced()
	next.Members = members
	next.Lost = lost
	recorded := s.lastRecorded()
	for _, id := range r.Lost {
		next.forgetMember(Entry{At: r.At}, id)
	}
	if len(lost) > 0 {
		next.Level = max(next.Level, 2)
	}
	next.markPossibleRepeats(Entry{Index: s.Index, At: r.At, By: r.By},
		LogGap{recorded, max(r.At, r.Beyond.UnixMilli())})
	if isRepeat {
		next.Lease.Last = max(s.Lease.Last, r.Beyond)
		return &next, true
	}
	first := max(s.Lease.Last, s.LastBlock.Slot) + 1
	next.grant(Lease{Epoch: s.Lease.Epoch + 1, First: first, Last: max(r.Beyond, first), Released: true}, chain.Block{})
	next.LastBlock = chain.Block{} // the lost members' last block is unknown, so the next holder waits for none
	return &next, false
}

// Fenced reports whether a recovery revoked the lease and none was granted since.
func (l Lease) Fenced() bool { return l.Epoch > 0 && l.Holder == "" && l.Released }
