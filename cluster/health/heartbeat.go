package health

// Heartbeat describes a member's calls to an outside monitor (notify.heartbeat_file). It is zero if none is configured.
type Heartbeat struct {
	On bool `json:"o,omitempty"`
	// AgeMs is the time since the monitor last accepted a call from this member; 0: never. Unlike a timestamp, it does
	// not depend on the members' clocks agreeing.
	AgeMs   int64  `json:"a,omitempty"`
	Problem string `json:"p,omitempty"` // why its last call failed
}
