// Package notify holds values whose readers can wait for the next change. It imports no other package of this module.
package notify

import "sync/atomic"

// Value holds a T that can be read, replaced and watched concurrently without a lock. Its zero value holds the zero T.
// It must not be copied after first use.
type Value[T any] struct{ current atomic.Pointer[version[T]] }

type version[T any] struct {
	value   T
	changed chan struct{} // closed by the next Store
}

// Load returns the value.
func (v *Value[T]) Load() T { return v.load().value }

// Watch returns the value and a channel that is closed when it is replaced.
func (v *Value[T]) Watch() (T, <-chan struct{}) {
	now := v.load()
	return now.value, now.changed
}

// Store replaces the value and wakes all watchers.
func (v *Value[T]) Store(value T) {
	if old := v.current.Swap(&version[T]{value, make(chan struct{})}); old != nil {
		close(old.changed)
	}
}

func (v *Value[T]) load() *version[T] {
	if now := v.current.Load(); now != nil {
		return now
	}
	v.current.CompareAndSwap(nil, &version[T]{changed: make(chan struct{})})
	return v.current.Load()
}
