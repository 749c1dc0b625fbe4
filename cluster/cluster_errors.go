package cluster

import (
	"errors"
	"strings"
)

// Sentinel errors for errors.Is. A command that the state machine rejects returns a *fsm.Refusal instead.
var (
	// ErrNoLeader means that the command reached no leader: it did not and will not take effect.
	ErrNoLeader = errors.New("no leader")
	// ErrUnknownOutcome means that the response was lost: the command may have taken effect, or may still do so.
	ErrUnknownOutcome = errors.New("outcome unknown")
	// ErrLagging means that the command took effect, but this member had not applied it before the context ended.
	ErrLagging = errors.New("the change is committed, but not yet applied on this member")
	// ErrClosed means that Close was called on this member.
	ErrClosed = errors.New("cluster is closed")
	// ErrStalled means that this member's disk does not respond.
	ErrStalled = errors.New("disk stalled")
	// ErrQuorum means that a membership change would leave raft without a quorum of live voters.
	ErrQuorum = errors.New("the change would lose the quorum")
	// ErrUnknownMember means that raft's configuration has no such member.
	ErrUnknownMember = errors.New("no such member in raft's configuration")
	// ErrTransfer means that the leadership did not move as requested.
	ErrTransfer = errors.New("leadership not transferred")
)

// errNotAppended marks an attempt that certainly added nothing to the log, so it can be retried.
var errNotAppended = errors.New("not appended")

// NoLeaderError is an ErrNoLeader that lists the members that were asked.
type NoLeaderError struct {
	Asked []string // "id (reason)"; empty: no leader was known
}

// Error lists the members that were asked.
func (e *NoLeaderError) Error() string {
	if len(e.Asked) == 0 {
		return "no leader: none is known here"
	}
	return "no leader: asked " + strings.Join(e.Asked, ", ")
}

// Is matches ErrNoLeader.
func (e *NoLeaderError) Is(target error) bool { return target == ErrNoLeader }

// ConfigError is an invalid configuration, with a hint on how to fix it.
type ConfigError struct {
	Message string
	Hint    string
}

// Error returns the message and the hint.
func (e *ConfigError) Error() string {
	if e.Hint == "" {
		return e.Message
	}
	return e.Message + " (" + e.Hint + ")"
}
