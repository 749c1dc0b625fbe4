package block

import (
	"sync"
	"weak"
)

// Large is the size from which it pays to share a block's bytes among clients.
const Large = 256 << 10

// Shared gives one copy of a value to all who need it at the same time, and keeps none for later. The zero Shared is
// ready for use.
type Shared[T any] struct {
	mu    sync.Mutex
	value weak.Pointer[T]
}

// Get returns the copy that is still in memory, or else the result of load. The caller must keep the pointer alive for
// as long as it uses the value's bytes.
func (s *Shared[T]) Get(load func() (*T, error)) (*T, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if value := s.value.Value(); value != nil {
		return value, nil
	}
	value, err := load()
	s.value = weak.Make(value)
	return value, err
}
