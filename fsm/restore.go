package fsm

import (
	"maps"
	"slices"

	"roundtable/chain"
)

// Restoration describes how a cluster whose members are all lost is founded again from a record of its state.
type Restoration struct {
	Members []string // the members whose homes are made now, the founder first
	At      int64    // Unix ms
	Record  string   // the record's name
	Named   bool     // the operator chose it, although it may not be the newest
	Saved   int64    // when it was written, in Unix ms
	Origin  string   // see Generation

	Repository string   // the name of the repository that has the record
	Stored     []string // the IDs of the backups that are in it now
}

// Restored returns the first state of the restored cluster. It is that of a recovery without any survivor, but held:
// the old members may be running, so nothing is known about them until an operator's takeover.
func (s *State) Restored(r Restoration) (*State, error) {
	e := Entry{Index: s.Index, At: r.At, By: r.Members[0]}
	since := s.lastRecorded()
	if s.Generation.Unsaved != nil {
		since = min(since, *s.Generation.Unsaved)
	}
	next := *s
	next.Level = max(s.Level, HoldSince)
	next.Generation = Generation{Origin: r.Origin, Number: s.Generation.Number}
	next.Handoffs = nil
	next.SnapshotPause = SnapshotPause{}
	next.keepStoredBackups(r)
	for _, o := range s.RunningOperations() {
		_ = next.endOperation(e, o.ID, "", Canceled, "the cluster was restored") // it is running
	}
	recovered, _ := next.withoutLost(Recovery{By: e.By, Lost: s.MemberIDs(), At: r.At, Beyond: s.Lease.Last})
	next = *recovered
	next.replaceMembers(slices.AppendSeq(s.MemberIDs(), maps.Keys(s.Lost)), r)
	next.addHistory(e, ClusterRestored, s.Cluster.Name, "from the record of %s", chain.UTC(r.Saved))
	hold := Hold{Index: s.Index, At: r.At, Since: since, Record: r.Record, Saved: r.Saved}
	if !r.Named {
		hold.NewestIn = r.Repository
	}
	return &next, next.beginHold(e, hold, Yield{Reason: "the cluster was restored"})
}

// keepStoredBackups forgets the backups that were removed after the record. It also forgets those that were being made:
// they may have been finished since, and a sweep would delete them as failed.
func (s *State) keepStoredBackups(r Restoration) {
	for id, b := range maps.Clone(s.Backups) {
		wasRemoved := b.State == BackupDone && b.Repository == r.Repository && !slices.Contains(r.Stored, id)
		if wasRemoved || b.State == BackupRunning {
			s.Backups = without(s.Backups, id)
		}
	}
}

// replaceMembers locks the old members out. The CA stays the same, so their certificates are still valid.
func (s *State) replaceMembers(old []string, r Restoration) {
	for _, n := range s.Invites {
		if n.Used != 0 { // it may have a certificate without being a member yet
			old = append(old, n.Member)
		}
	}
	for _, id := range old {
		s.Banned = withKey(s.Banned, id, r.At)
	}
	s.Invites = nil
	for _, id := range r.Members {
		admission := Invite{ID: "restored-" + id, Member: id, Created: r.At, Expires: r.At, Used: r.At}
		s.Invites = withKey(s.Invites, admission.ID, admission)
		s.Banned = without(s.Banned, id)
	}
}
