// Package downtime passes an operator's consent to downtime from a request to its operation. That consent is needed to
// stop a node that no other node can cover for.
package downtime

import (
	"context"

	"roundtable/fsm"
)

// ErrUnconfirmed is returned for an operation that needs that consent. Its message states the cost.
var ErrUnconfirmed = &fsm.Refusal{Rule: "operation.downtime", Message: "no other node can cover for this one"}

type key struct{}

// Accept returns a context that records whether consent was given.
func Accept(ctx context.Context, given bool) context.Context {
	return context.WithValue(ctx, key{}, given)
}

// Accepted reports whether a request carries that consent.
func Accepted(ctx context.Context) bool { return ctx.Value(key{}) == true }
