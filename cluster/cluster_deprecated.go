package cluster

import "roundtable/fsm"

// ErrEntryVersion means that a member does not understand a command yet.
//
// Deprecated: use fsm.ErrNotYet.
var ErrEntryVersion error = fsm.ErrNotYet

// Option is the last argument of Propose.
//
// Deprecated: pass the idempotency key itself.
type Option = string

// WithKey returns the argument of Propose for an idempotency key.
//
// Deprecated: pass the key itself.
func WithKey(key string) Option { return key }
