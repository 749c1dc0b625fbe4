package manager

import (
	"testing"

	"roundtable/fsm"
)

func TestRole(t *testing.T) {
	lease := fsm.Lease{Epoch: 7, Holder: "m1", Incarnation: "aa"}
	released := lease
	released.Released = true
	members := map[string]fsm.Member{"m1": {ID: "m1"}, "m2": {ID: "m2"}, "w1": {ID: "w1", Witness: true}}
	for _, c := range []struct {
		id, incarnation string
		lease           fsm.Lease
		want            string
	}{
		{"m1", "aa", lease, "holder of epoch 7"},
		{"m1", "bb", lease, "standby; m1 holds epoch 7"}, // the lease belongs to the previous process
		{"m2", "cc", lease, "standby; m1 holds epoch 7"},
		{"m2", "cc", released, "standby; nobody holds the lease"},
		{"m2", "cc", fsm.Lease{}, "standby; nobody holds the lease"},
		{"w1", "dd", lease, "witness; m1 holds epoch 7"},
		{"m9", "ee", lease, "not a member yet"},
	} {
		if got := role(&fsm.State{Members: members, Lease: c.lease}, c.id, c.incarnation); got != c.want {
			t.Errorf("%s with %+v: %q, want %q", c.id, c.lease, got, c.want)
		}
	}
}
