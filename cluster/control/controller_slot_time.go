package control

import (
	"time"

	"roundtable/chain"
)

const slotTime = chain.SlotMillis * time.Millisecond

// timeOf returns the time in the header of a slot's block. nodeos signs the block before that time.
func timeOf(s chain.Slot) time.Time { return time.UnixMilli(s.UnixMilli()) }

func slotAt(t time.Time) chain.Slot { return chain.SlotAt(t.UnixMilli()) }

func untilNextSlot(t time.Time) time.Duration { return timeOf(slotAt(t) + 1).Sub(t) }
