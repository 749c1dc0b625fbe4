package manager

import (
	"testing"
	"time"
)

func TestWhenThePeersOfARelayAreBack(t *testing.T) {
	for name, tc := range map[string]struct {
		usual  usualPeers
		served time.Duration
		want   bool
	}{
		"unknown peers may still dial":  {usualPeers{}, 5 * time.Second, false},
		"unknown peers have had time":   {usualPeers{}, reconnectTime, true},
		"all are connected":             {usualPeers{true, []string{"seed"}}, 5 * time.Second, true},
		"the producer is missing":       {usualPeers{true, []string{"seed", "producer"}}, 5 * time.Second, false},
		"the producer is gone for good": {usualPeers{true, []string{"seed", "producer"}}, reconnectTime, true},
	} {
		if got := tc.usual.areBack([]string{"seed"}, tc.served); got != tc.want {
			t.Errorf("%s: got %t, want %t", name, got, tc.want)
		}
	}
}
