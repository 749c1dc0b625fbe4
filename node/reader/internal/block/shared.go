package block

import (
	"sync"
	"weak"
)

// Large is the minimum block size that is worth sharing among clients.
const Large = 256 << 10

// Shared gives concurrent users a single copy of a value, without keeping it alive. The zero Shared is ready for use.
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
