package capability

// FollowerTracker is a control.Cluster that knows which members have accepted an entry from it as the current leader.
type FollowerTracker interface {
	FollowedBy(member string) bool
}
