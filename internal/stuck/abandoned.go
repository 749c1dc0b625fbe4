package stuck

import (
	"crypto/sha256"
	"maps"
	"os"
	"slices"
	"sync"
	"time"
)

const (
	minRetryDelay = time.Minute
	// maxRemountRetries limits the threads that one name can cost on a host whose mounts change all the time.
	maxRemountRetries = 8
)

// call is an abandoned call that has not returned.
type call struct {
	abandoned time.Time
	mounts    [sha256.Size]byte // the mount table at that time
}

var (
	mu    sync.Mutex
	calls = map[string][]*call{} // by name, oldest first
)

func abandon(name string) *call {
	c := &call{abandoned: time.Now(), mounts: mountTable()}
	mu.Lock()
	defer mu.Unlock()
	calls[name] = append(calls[name], c)
	return c
}

func pending(name string) []*call {
	mu.Lock()
	defer mu.Unlock()
	return slices.Clone(calls[name])
}

func forget(name string, gone ...*call) {
	mu.Lock()
	defer mu.Unlock()
	calls[name] = slices.DeleteFunc(calls[name], func(c *call) bool { return slices.Contains(gone, c) })
	if len(calls[name]) == 0 {
		delete(calls, name)
	}
}

func mountTable() [sha256.Size]byte {
	text, _ := os.ReadFile("/proc/self/mountinfo") // without it, only time allows another call
	return sha256.Sum256(text)
}

// Blocked reports whether calls of this name are held back. A call can stay in a share that has been detached and
// mounted anew, so another is let through when the mounts have changed, and otherwise at doubling intervals.
func Blocked(name string) bool {
	all := pending(name)
	if len(all) == 0 {
		return false
	}
	first := all[0]
	last := all[len(all)-1]
	if len(all) <= maxRemountRetries && last.mounts != mountTable() {
		return false
	}
	return time.Since(last.abandoned) < max(minRetryDelay, last.abandoned.Sub(first.abandoned))
}

// Wait describes the abandoned calls of one name.
type Wait struct {
	Name  string
	Since time.Time // when the first was abandoned
}

// Abandoned lists what this process has stopped waiting for, and has not returned since, sorted by name.
func Abandoned() []Wait {
	mu.Lock()
	defer mu.Unlock()
	var all []Wait
	for _, name := range slices.Sorted(maps.Keys(calls)) {
		all = append(all, Wait{Name: name, Since: calls[name][0].abandoned})
	}
	return all
}
