package control

import "sync"

// tally is this member's own count of the windows that the state lacks. Safe for concurrent use.
type tally struct {
	mu sync.Mutex
}
