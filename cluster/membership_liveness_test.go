package cluster

import (
	"testing"
	"time"
)

func TestLivenessCountsFromItsChangeOrFromTheQuorum(t *testing.T) {
	var w livenessWatch
	for _, c := range []struct {
		now, quorum int64
		alive       bool
		want        int64
	}{
		{now: 10, alive: true, want: 10},
		{now: 20, alive: true, want: 10},
		{now: 30, want: 30},
		{now: 40, want: 30},
		{now: 50, quorum: 45, want: 45},
	} {
		since := w.observe(map[string]Node{"b": {Alive: c.alive}}, nil, time.Unix(c.quorum, 0), time.Unix(c.now, 0))
		if got := since["b"].Unix(); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
