package config

import (
	"testing"
	"time"
)

func TestMinReadyFollowsTheStateUnlessItIsSet(t *testing.T) {
	for _, c := range []struct {
		set   bool
		state uint64
		want  time.Duration
	}{
		{false, 95e9, 5 * time.Minute},
		{false, 0, 5 * time.Minute},
		{false, 4 << 20, 20 * time.Second},
		{true, 4 << 20, 5 * time.Minute},
	} {
		conf := Default()
		conf.set = map[string]bool{"upgrade.min_ready": c.set}
		if got := conf.MinReady(c.state); got != c.want {
			t.Errorf("set %t, a state of %d bytes: got %s, want %s", c.set, c.state, got, c.want)
		}
	}
}
