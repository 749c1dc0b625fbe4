package health

// Stability says how a node has fared with its present version, configuration and program. The zero value means that it
// has run them for long, or that the member's program is older. Times are Unix ms by the member's clock.
type Stability struct {
	// Unproven is set until the node has run for upgrade.min_ready without a crash.
	Unproven bool `json:"u,omitempty"`
	// ReadyAt is when that time ends, or has just ended; 0 while the node is not running.
	ReadyAt int64 `json:"r,omitempty"`
	// Untried is set until the node has signed a window. For a standby, that may last.
	Untried bool `json:"w,omitempty"`
	// Replaced is set if the node's next start would run another program under the same version.
	Replaced bool `json:"p,omitempty"`
	// Program identifies the running program, if that is replaced or has replaced another.
	Program uint32 `json:"g,omitempty"`
	// Checks is set if the member checks its replaced program as soon as a restart or rollout begins.
	Checks bool `json:"k,omitempty"`
	// CheckedFor is the last operation for which it has done so, and Refusal why the program failed.
	CheckedFor uint64 `json:"o,omitempty"`
	Refusal    string `json:"f,omitempty"`

	// EndedAt is the time of a recent exit that nobody asked for, even if it does not count as a crash.
	EndedAt int64 `json:"x,omitempty"`
	// CrashedAt is the time of a recent crash: an exit by the node's own fault, or a repeated end by its host.
	CrashedAt int64  `json:"c,omitempty"`
	Exit      string `json:"e,omitempty"` // how it ended
	Early     bool   `json:"y,omitempty"` // it crashed before it had ever proved this version and configuration
	ChangedAt int64  `json:"b,omitempty"` // with a crash: when it got what it crashed with
}

// Failing reports whether the node has crashed, and has not proved itself since.
func (s Stability) Failing() bool { return s.Unproven && s.CrashedAt != 0 }
