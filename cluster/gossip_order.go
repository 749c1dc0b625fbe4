package cluster

import "time"

// A heartbeat arrives up to three times: by UDP, and on two streams. A copy must not refresh a member that has died
// since, and a late one must not replace a newer one. So heartbeats have serial numbers. These are taken from the
// sender's clock, so that they also grow across a restart.

// maxPacketDelay is how long a UDP packet is assumed to travel at most.
const maxPacketDelay = 10 * time.Second

// nextSerial returns the serial of the heartbeat that follows another.
func nextSerial(last int64, now time.Time) int64 { return max(last+1, now.UnixMilli()) }

// newestBeat describes the newest heartbeat that was received from a manager.
type newestBeat struct {
	serial  int64
	arrived time.Time
}

// isNewerThan reports whether it was sent after a heartbeat that arrives now, and has traveled for at most maxDelay.
//
// A serial can fall, if its sender restarts with its clock set back. But whatever was sent after this heartbeat had
// arrived is newer, whatever its serial.
func (n newestBeat) isNewerThan(serial int64, maxDelay time.Duration) bool {
	return serial != 0 && serial < n.serial && time.Since(n.arrived) <= maxDelay
}

// isCopy reports whether a serial is that of this heartbeat. Those of entry version 12 have none, and travel only once.
func (n newestBeat) isCopy(serial int64) bool { return serial != 0 && serial == n.serial }
