package operations

import "time"

// RequestOptions are the part of a request that all kinds of operation share.
type RequestOptions struct {
	// Limit is the time for each step of a backup operation, or for each node of a rolling one, from stopping it to the
	// health check. 0 uses the configured limit.
	Limit time.Duration
	Queue time.Duration // how long it may queue behind another operation; 0: refuse instead
	Key   string        // the idempotency key; "" for none

	// AcceptDowntime allows stopping a node that no other node can cover for.
	AcceptDowntime bool
	// AcceptHistoryLoss allows a restore that is incompatible with the node's history. Task.ReplaceHistory implies it.
	AcceptHistoryLoss bool
}
