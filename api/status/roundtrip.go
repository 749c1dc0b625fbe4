package status

import "time"

// HeartbeatNeeded returns the raft.heartbeat required for a round trip between two voters, or 0 if the given one is
// enough to keep a leader.
func HeartbeatNeeded(rtt, heartbeat time.Duration) time.Duration {
	if rtt <= maxRoundTrip(heartbeat) {
		return 0
	}
	return heartbeatFor(rtt)
}
