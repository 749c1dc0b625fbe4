package control

import (
	"time"

	"roundtable/chain"
)

// A host that is restored from a VM snapshot forgets what it did since. A Timeline lets its member notice that.
//
// A member records the periods in which it is running, and reports only times that it has already saved to disk. So if
// another member heard from it at a time that falls into a gap in the record, the record must be an old copy. A
// restart, a power loss or a full disk cannot produce such evidence, and a new home has no gaps. This file does no I/O
// and reads no clock.

const (
	// TimelineStep is how often a running member extends its record. A rollback by less than this may go unnoticed.
	TimelineStep = chain.Slot(5 * time.Second / time.Millisecond / chain.SlotMillis)
	// maxPause is the longest pause within a run. A process resumed from a memory snapshot sees a longer one.
	maxPause = 3 * TimelineStep
	maxRuns  = 32
)

// TimelineRun is a period in which a member ran continuously.
type TimelineRun struct {
	First chain.Slot `json:"first"`
	Last  chain.Slot `json:"last"`
}

// TimelineHeard is what another member has reported about its runs.
type TimelineHeard struct {
	Run    TimelineRun `json:"run"`              // its newest run
	Before chain.Slot  `json:"before,omitempty"` // when its previous run ended
}

// Timeline holds a member's own runs and those of the others. A new home starts with the zero value.
type Timeline struct {
	Runs  []TimelineRun            `json:"runs,omitempty"` // oldest first
	Heard map[string]TimelineHeard `json:"heard,omitempty"`
	// WentBack is set when a rollback of this host is detected, and stays set until the danger has passed.
	WentBack bool `json:"went_back,omitempty"`

	running bool // this process started the newest run
}

// Newest returns the newest run, or zero.
func (r *Timeline) Newest() TimelineRun {
	if len(r.Runs) == 0 {
		return TimelineRun{}
	}
	return r.Runs[len(r.Runs)-1]
}

// Extend records that the member is running. The record only moves forward, even if the clock does not.
func (r *Timeline) Extend(now chain.Slot) {
	last := r.Newest().Last
	now = max(now, last+1)
	if r.running && now <= last+maxPause {
		r.Runs[len(r.Runs)-1].Last = now
		return
	}
	r.running = true
	r.Runs = append(r.Runs[max(0, len(r.Runs)+1-maxRuns):], TimelineRun{now, now})
}

// Hear records the run that another member reports; zero is ignored.
func (r *Timeline) Hear(member string, run TimelineRun) {
	if run == (TimelineRun{}) {
		return
	}
	h := r.Heard[member]
	if h.Run.First != run.First {
		h.Before = h.Run.Last
	}
	h.Run = run
	if r.Heard == nil {
		r.Heard = map[string]TimelineHeard{}
	}
	r.Heard[member] = h
}

// Lacks reports whether a slot falls in a gap between two runs, more than margin from both.
func (r *Timeline) Lacks(slot, margin chain.Slot) bool {
	for i := 1; i < len(r.Runs); i++ {
		if r.Runs[i-1].Last+margin < slot && slot+margin < r.Runs[i].First {
			return true
		}
	}
	return false
}

// MarkWentBack sets WentBack. It discards the older runs, so that their gaps do not trigger another detection.
func (r *Timeline) MarkWentBack() {
	r.WentBack, r.Runs = true, []TimelineRun{r.Newest()}
}
