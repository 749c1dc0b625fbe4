package cluster

import (
	"testing"
	"time"
)

func TestWhatBreaksAQuorum(t *testing.T) {
	for name, c := range map[string]struct {
		length           time.Duration
		hasLeader, stuck bool
		breaks           bool
	}{
		"an idle log":           {length: time.Minute, hasLeader: true},
		"an election":           {length: 2 * time.Second},
		"a time without leader": {length: 6 * time.Second, breaks: true},
		"a log that is stuck":   {length: 6 * time.Second, hasLeader: true, stuck: true, breaks: true},
	} {
		var q quorumWatch
		began := time.Unix(1000, 0)
		q.observe(true, 7, 7, began)
		last := uint64(7)
		if c.stuck {
			last++
		}
		now := began
		for now.Sub(began) < c.length {
			now = now.Add(tick)
			q.observe(c.hasLeader, 7, last, now)
		}
		want := began
		if c.breaks {
			want = now
		}
		if got := q.since(now); !got.Equal(want) {
			t.Errorf("at the end of %s: got %s, want %s", name, got, want)
		}
		q.observe(true, 9, 9, now)
		if got := q.since(now.Add(tick)); !got.Equal(want) {
			t.Errorf("after %s: got %s, want %s", name, got, want)
		}
	}
}
