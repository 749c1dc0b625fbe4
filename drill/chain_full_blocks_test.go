package drill

import (
	"testing"
	"time"
)

func TestFullBlocksMustShowInTheLedger(t *testing.T) {
	for every, full := range map[time.Duration]bool{40 * time.Millisecond: true, 462 * time.Millisecond: false} {
		var ledger []Signature
		for i := range 12 {
			at := slotTime(119).Add(time.Duration(i+1) * every)
			ledger = append(ledger, Signature{Slot: 120 + uint64(i), SignedAt: at.Format(time.RFC3339Nano)})
		}
		var r Report
		r.recordLeadTimes(ledger, 120, 131)
		r.summarize()
		if r.requireAhead(); r.OK() != full {
			t.Errorf("a block every %v: %+v %v", every, r.AheadMs, r.Failures)
		}
	}
}
