package main

import (
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/chain"
)

func TestANewMemberIsReadyOnlyWithARecentBlock(t *testing.T) {
	now := time.Now()
	for age, want := range map[time.Duration]bool{time.Second: true, time.Hour: false} {
		self := wire.Member{ID: "m1", Node: "running", Fit: true, Suffrage: "voter"}
		self.Head.Num, self.Head.Slot = 12, chain.SlotAt(now.Add(-age).UnixMilli())
		if got := memberProgress(wire.Overview{At: wire.FormatMillis(now.UnixMilli())}, self); (got == "") != want {
			t.Errorf("with a head that is %v old: got %q, want ready = %v", age, got, want)
		}
	}
}
