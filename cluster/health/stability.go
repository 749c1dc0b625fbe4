package health

// Stability describes how stable a node has been with its current version, configuration and binary. The zero value
// means that these have not changed for a long time, or that the member's release predates this type. Times are Unix ms
// by the member's clock.
type Stability struct {
	// NotYetStable is set until the node has run for upgrade.min_ready without a crash.
	NotYetStable bool `json:"u,omitempty"`
	// ReadyAt is when the min_ready period will end, or recently ended; 0 while the node is not running.
	ReadyAt int64 `json:"r,omitempty"`
	// Untried is set until the node has signed a window. A standby may stay untried indefinitely.
	Untried bool `json:"w,omitempty"`
	// Replaced is set if the node's next start would run a different binary under the same version tag.
	Replaced bool `json:"p,omitempty"`
	// Program identifies the running binary, if it has been replaced or is a replacement.
	Program uint32 `json:"g,omitempty"`
	// Checks is set if the member validates a replaced binary when a restart or rollout begins.
	Checks bool `json:"k,omitempty"`
	// CheckedFor is the last operation for which the binary was validated, and Refusal is why validation failed.
	CheckedFor uint64 `json:"o,omitempty"`
	Refusal    string `json:"f,omitempty"`

	// EndedAt is the time of a recent unrequested exit, even if it does not count as a crash.
	EndedAt int64 `json:"x,omitempty"`
	// CrashedAt is the time of a recent crash: the node failed by itself, or its host repeatedly killed it.
	CrashedAt int64  `json:"c,omitempty"`
	Exit      string `json:"e,omitempty"` // how the crashed node exited
	Early     bool   `json:"y,omitempty"` // it crashed before this version and configuration were ever proven
	ChangedAt int64  `json:"b,omitempty"` // when the node first ran the setup that crashed
}

// Failing reports whether the node has crashed and has not yet run for upgrade.min_ready since.
func (s Stability) Failing() bool { return s.NotYetStable && s.CrashedAt != 0 }
