package schedule

import (
	"fmt"
	"time"

	"roundtable/fsm"
)

// KeepWarning warns how many items would expire immediately under a job's new "keep" setting, or returns "" if none
// would. member is the member that submits the job's file.
func KeepWarning(s *fsm.State, put fsm.PutJob, member string, now time.Time) string {
	expired := func(s *fsm.State) (n int) {
		for _, item := range s.Jobs[put.Spec.ID].Items {
			if item.Expired(now.UnixMilli()) {
				n++
			}
		}
		return n
	}
	after, _ := s.Apply(fsm.Entry{Index: s.Index + 1, At: now.UnixMilli(), By: member, Command: put})
	if n := expired(after) - expired(s); n > 0 {
		return fmt.Sprintf("the new keep setting expires %d of the job's %d items immediately",
			n, len(s.Jobs[put.Spec.ID].Items))
	}
	return ""
}
