package main

import (
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/internal/firststart"
)

func TestANewMemberIsReadyOnlyWithARecentBlock(t *testing.T) {
	now := time.Now()
	for age, want := range map[time.Duration]bool{time.Second: true, time.Hour: false} {
		self := wire.Member{ID: "m1", Node: "running", Fit: true, Suffrage: "voter"}
		self.Head.Num, self.Head.Slot = 12, chain.SlotAt(now.Add(-age).UnixMilli())
		o := wire.Overview{At: wire.FormatMillis(now.UnixMilli()), Member: "m1", Members: []wire.Member{self}}
		if got, _ := firststart.StageOf(o); (got == firststart.Synced) != want {
			t.Errorf("with a head that is %v old: got stage %d, want ready = %v", age, got, want)
		}
	}
}
