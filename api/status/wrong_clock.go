package status

import (
	"fmt"
	"time"

	"roundtable/internal/textutil"
)

// maxHarmlessOffset is how far a clock can be off without putting any certificate in doubt.
const maxHarmlessOffset = time.Minute

// wrongClockText names a member's clock if it may explain why connections to that member fail, or returns "". Gossip
// needs no certificates, so the offset is known even then.
func (s *Snapshot) wrongClockText(id string) string {
	offset := time.Duration(s.Peers[id].Report.OffsetMs) * time.Millisecond
	if !s.Peers[id].Alive || offset.Abs() <= maxHarmlessOffset {
		return ""
	}
	direction := "ahead"
	if offset < 0 {
		direction = "behind"
	}
	return fmt.Sprintf("the clock of %s is %s %s, which can make certificates invalid: correct it first",
		id, textutil.FormatDuration(offset.Abs()), direction)
}
