package status

import "time"

// HeartbeatNeeded returns the raft.heartbeat that a round trip between two voters needs, or 0 if they can keep a leader
// with the given one.
func HeartbeatNeeded(rtt, heartbeat time.Duration) time.Duration {
	if rtt <= maxRoundTrip(heartbeat) {
		return 0
	}
	return heartbeatFor(rtt)
}
