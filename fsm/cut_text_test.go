package fsm

import (
	"strings"
	"testing"
)

func TestAJobsShortenedMessageIsMarked(t *testing.T) {
	long := strings.Repeat("x", 2*maxJobText)
	all := steps(putJob(byWorker))
	for _, text := range []string{txID("a"), long, long} {
		all = append(all, fireJob(), reportOn(0, ReportAttempt{End: EndFinal, Text: text}))
	}
	isCut := func(r JobResult, size int) bool {
		return strings.HasSuffix(r.Text, "x"+cutMark) && encodedSize(r.Text) == size
	}
	check := func(_ *State, j Job) bool {
		return j.Results[0].Text == txID("a") && isCut(j.Results[1], maxShortText) && isCut(j.Results[2], maxJobText)
	}
	checkJobRules(t, []jobRule{{name: "a transaction's id and two long messages", steps: all, check: check}})
}

func TestAnOlderClusterStoresNoMark(t *testing.T) {
	s := heldAt(markedMessagesSince-1, withoutLease(t))
	long := strings.Repeat("x", 2*maxJobText)
	if got, want := s.jobMessage(long, maxJobText), jobText(long, maxJobText); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
