package schedule

import (
	"testing"
	"time"

	"roundtable/fsm"
)

func TestJobsAvoidReaders(t *testing.T) {
	withReader := func(changes ...func(*fsm.JobSpec)) *bench {
		b := newBench(t, everyMinute, changes...)
		m := b.state.Members["b"]
		m.Reader = true
		b.state.Members["b"] = m
		return b
	}
	pinned := func(s *fsm.JobSpec) { s.Member = "b" }

	b := withReader()
	for range 2 {
		b.expect(time.Minute, "c")
		b.end(fsm.EndFinal)
	}
	withReader(pinned).expect(time.Minute, "b")
	b = withReader(pinned, byAction)
	b.expect(time.Minute, "")
	b.stuck("takes no transactions")
}
