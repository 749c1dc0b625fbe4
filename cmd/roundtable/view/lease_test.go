package view

import (
	"strings"
	"testing"

	"roundtable/api/wire"
)

func TestReserveLine(t *testing.T) {
	for want, r := range map[string]wire.Reserve{
		"0 ms of at most 2000: why": {Ms: new(int64(0)), LimitMs: 2000, Reason: "why"},
		"fixed at 4 slots: why":     {Fixed: true, Ms: new(int64(2000)), LimitMs: 2000, Reason: "why"},
		"unknown: why":              {LimitMs: 2000, Reason: "why"},
	} {
		if got := reserveLine(r); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestLeaseLineOfALateExtension(t *testing.T) {
	got := leaseLine(wire.Lease{Epoch: 1, Holder: "a", Last: 99, Slot: 100})
	if !strings.Contains(got, "extension is due") {
		t.Error(got)
	}
}

func TestARecoveryLeavesNoHolderToName(t *testing.T) {
	l := wire.Lease{Epoch: 2, Released: true, SlotsLeft: -1, Reason: "no member is fit"}
	for want, got := range map[string]string{
		"nobody since the recovery":                                      holderLine(wire.Overview{Leader: "m1", Lease: l}),
		"unknown without a quorum":                                       holderLine(wire.Overview{Lease: l}),
		"epoch 2, without a holder since the recovery: no member is fit": leaseLine(l),
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
