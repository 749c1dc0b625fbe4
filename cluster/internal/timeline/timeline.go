// Package timeline lets a member notice that its host was put back from an image.
//
// A member records when it runs, and tells the others only what it has saved. So if another member has heard from it at
// a time that falls into a gap of the record, the record is an old copy. A restart, a power loss or a full disk leaves
// no such evidence, and a new home has no gaps. The package does no I/O and reads no clock.
package timeline

import (
	"time"

	"roundtable/chain"
)

const (
	// Step is how often a running member extends its record. A younger image may go unnoticed.
	Step = chain.Slot(5 * time.Second / time.Millisecond / chain.SlotMillis)
	// longestPause is the longest pause within a run. A process that resumes from an image of memory sees a longer one.
	longestPause = 3 * Step
	keptRuns     = 32
)

// Run is a time in which a member ran without a break.
type Run struct {
	First chain.Slot `json:"first"`
	Last  chain.Slot `json:"last"`
}

// Heard is what another member has said about its runs.
type Heard struct {
	Run    Run        `json:"run"`              // its newest
	Before chain.Slot `json:"before,omitempty"` // the end of the previous one
}

// Record is a member's memory of its own runs and those of the others. The zero value is that of a new home.
type Record struct {
	Runs  []Run            `json:"runs,omitempty"` // oldest first
	Heard map[string]Heard `json:"heard,omitempty"`
	// WentBack is set from the discovery that the member went back in time until that can do no more harm.
	WentBack bool `json:"went_back,omitempty"`

	running bool // the newest run is this process's
}

// Newest returns the newest run, or zero.
func (r *Record) Newest() Run {
	if len(r.Runs) == 0 {
		return Run{}
	}
	return r.Runs[len(r.Runs)-1]
}

// Extend records that the member is running. The record only moves forward, even if the clock does not.
func (r *Record) Extend(now chain.Slot) {
	last := r.Newest().Last
	now = max(now, last+1)
	if r.running && now <= last+longestPause {
		r.Runs[len(r.Runs)-1].Last = now
		return
	}
	r.running = true
	r.Runs = append(r.Runs[max(0, len(r.Runs)+1-keptRuns):], Run{now, now})
}

// Hear records the run that another member reports; zero is ignored.
func (r *Record) Hear(member string, run Run) {
	if run == (Run{}) {
		return
	}
	h := r.Heard[member]
	if h.Run.First != run.First {
		h.Before = h.Run.Last
	}
	if h.Run = run; r.Heard == nil {
		r.Heard = map[string]Heard{}
	}
	r.Heard[member] = h
}

// Lacks reports whether a slot lies between two runs, and further than margin from both.
func (r *Record) Lacks(slot, margin chain.Slot) bool {
	for i := 1; i < len(r.Runs); i++ {
		if r.Runs[i-1].Last+margin < slot && slot+margin < r.Runs[i].First {
			return true
		}
	}
	return false
}

// MarkWentBack sets WentBack. It drops the gaps, so that the same evidence does not count again.
func (r *Record) MarkWentBack() {
	r.WentBack, r.Runs = true, []Run{r.Newest()}
}
