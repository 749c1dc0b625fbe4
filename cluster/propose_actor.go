package cluster

import "context"

type actorKey struct{}

// WithActor names who requested a change, such as "token:alice". Propose, Remove and TransferLeadership copy it from the
// context into the history.
func WithActor(ctx context.Context, actor string) context.Context {
	return context.WithValue(ctx, actorKey{}, actor)
}

// Actor returns the name set by WithActor; "" for none.
func Actor(ctx context.Context) string {
	actor, _ := ctx.Value(actorKey{}).(string)
	return actor
}
