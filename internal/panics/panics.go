// Package panics passes a goroutine's panic, through its context, to whoever started the work.
package panics

import (
	"context"
	"runtime/debug"
)

// Handler receives the value and the stack of a panic, on the goroutine that panicked.
type Handler func(value any, stack []byte)

type handlerKey struct{}

// WithHandler returns a context for which Recover calls h. h should cancel that context, since other goroutines may be
// waiting for the one that panicked.
func WithHandler(ctx context.Context, h Handler) context.Context {
	return context.WithValue(ctx, handlerKey{}, h)
}

// Recover stops a panic and passes it to ctx's handler. Without a handler the panic continues. Defer it directly at the
// start of a goroutine. If it also defers a wait for other goroutines, defer Recover after that wait, which would
// otherwise hold up the panic until ctx is canceled.
func Recover(ctx context.Context) {
	h, ok := ctx.Value(handlerKey{}).(Handler)
	if !ok {
		return
	}
	if value := recover(); value != nil {
		h(value, debug.Stack())
	}
}
