package cluster

import (
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

// logRepeatInterval rate-limits log lines: libraries and rejected members cause the same line several times a second.
const logRepeatInterval = time.Minute

// logLimiter lets each kind of message be logged once per logRepeatInterval, and counts repeats.
type logLimiter struct {
	mu    sync.Mutex
	kinds map[string]*repeatCount
}

type repeatCount struct {
	logged time.Time
	count  int // messages since it was last logged
}

// connectionDetails matches what differs for each connection: addresses, which include the client's port, and the time
// at which a certificate was found to have expired.
var connectionDetails = regexp.MustCompile(` from=\S+|\S+->\S+|current time \S+`)

// due counts a message. If it should be logged, due returns the number of messages of its kind since the last logged
// one, including this one; otherwise 0.
func (r *logLimiter) due(text string) int {
	kind := connectionDetails.ReplaceAllString(text, "")
	r.mu.Lock()
	defer r.mu.Unlock()
	k := r.kinds[kind]
	if k == nil {
		if r.kinds == nil || len(r.kinds) >= 256 {
			r.kinds = map[string]*repeatCount{}
		}
		k = &repeatCount{}
		r.kinds[kind] = k
	}
	k.count++
	if time.Since(k.logged) < logRepeatInterval {
		return 0
	}
	count := k.count
	k.logged = time.Now()
	k.count = 0
	return count
}

// isProbe reports whether an error only means that a client connected and then closed the connection or sent nothing, as
// monitors and load balancers do to check a port.
func isProbe(text string) bool {
	return slices.ContainsFunc([]string{"EOF", "connection reset by peer", "broken pipe", "i/o timeout"}, func(end string) bool { return strings.Contains(text, end) })
}
