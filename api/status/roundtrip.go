package status

import "time"

// HeartbeatNeeded returns the raft.heartbeat required for a given round-trip time between two voters, or 0 if heartbeat
// is already long enough for a stable leader.
func HeartbeatNeeded(rtt, heartbeat time.Duration) time.Duration {
	if rtt <= maxRoundTrip(heartbeat) {
		return 0
	}
	return heartbeatFor(rtt)
}
