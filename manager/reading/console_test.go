package reading

import (
	"testing"
	"time"
)

func TestTheConsoleIsBlamedOnlyWhileTheReaderStands(t *testing.T) {
	refusal := []string{"v.size() <= MAX_SIZE_OF_BYTE_ARRAYS: "}
	var w consoleWatch
	now := time.Now()
	for i, step := range []struct {
		head uint32
		log  []string
		want bool
	}{{5, refusal, false}, {6, refusal, false}, {6, nil, false}, {6, refusal, true}, {6, nil, true}, {7, refusal, false}} {
		now = now.Add(stuckAfter)
		if got := w.observe(step.head, now, func() []string { return step.log }); got != step.want {
			t.Errorf("step %d: got %t", i, got)
		}
	}
}
