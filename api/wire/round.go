package wire

import (
	"roundtable/chain"
	"roundtable/fsm"
)

// Round is the response to GET /cluster/round.
type Round struct {
	Version       uint32          `json:"version"`  // of the on-chain schedule
	Schedule      []string        `json:"schedule"` // empty if not known yet
	Window        uint64          `json:"window"`
	WindowFirst   chain.Slot      `json:"window_first"`
	WindowFirstAt string          `json:"window_first_at"`
	Producers     []ProducerRound `json:"producers"` // our producers
	Windows       []Window        `json:"windows"`   // our finished windows, newest first
	Due           int             `json:"due"`       // summed over Windows
	Signed        int             `json:"signed"`
	Missed        int             `json:"missed"`

	Now     *Turn   `json:"now,omitempty"`     // the current window; nil if the schedule is unknown
	Next    *Turn   `json:"next,omitempty"`    // our next window; nil if we are not scheduled
	Current *Window `json:"current,omitempty"` // our window in progress
	Day     Total   `json:"last_24h"`
	Week    Total   `json:"last_7d"`
	Month   Total   `json:"last_30d"`
	Hours   []Total `json:"hours,omitempty"` // hours in which we had slots, newest first; not in the overview

	Uncounted []Uncounted `json:"uncounted,omitempty"` // periods missing from the totals, newest first
	// CountedSince is when this cluster began counting slots, if less than 30 days ago.
	CountedSince string `json:"counted_since,omitempty"`
	// UnconfirmedSince is set while AlertChainLost is raised: later blocks may exist only on our nodes.
	UnconfirmedSince string `json:"unconfirmed_since,omitempty"`
	// ConfirmedUntil is the time of the newest block that both our nodes and an external API have.
	ConfirmedUntil string `json:"confirmed_until,omitempty"`

	Yielded *Yielded `json:"yielded,omitempty"`
}

// Uncounted is a period in which no member counted our slots.
type Uncounted struct {
	Since string `json:"since"`
	Until string `json:"until,omitempty"` // omitted until counting resumes
}

// Turn is a producer's window.
type Turn struct {
	Producer string     `json:"producer"`
	First    chain.Slot `json:"first"`
	FirstAt  string     `json:"first_at"`
	Seconds  float64    `json:"seconds"`        // until it begins; 0 once it has begun
	Slot     int        `json:"slot,omitempty"` // 1 to 12, while it is in progress
	Ours     bool       `json:"ours"`
}

// Total sums the slots of our finished windows.
type Total struct {
	At     string `json:"at,omitempty"` // start of the hour
	Due    int    `json:"due"`
	Signed int    `json:"signed"`
	Missed int    `json:"missed"`
}

// ProducerRound is the state of one of our producers.
type ProducerRound struct {
	Producer   string        `json:"producer"`
	State      fsm.Producing `json:"state"`
	InSchedule bool          `json:"in_schedule"`
}

// Window counts the slots of one of our windows.
type Window struct {
	Producer string     `json:"producer"`
	First    chain.Slot `json:"first"`
	FirstAt  string     `json:"first_at"`
	Due      int        `json:"due"`
	Signed   int        `json:"signed"`
	Missed   int        `json:"missed"`
	Slots    string     `json:"slots,omitempty"` // one character per slot: s signed, m missed, . unknown or in the future

	Provisional bool   `json:"provisional,omitempty"` // will be recounted once irreversible
	CountedBy   string `json:"counted_by,omitempty"`  // the responding member, if its count is not committed yet
	Unconfirmed bool   `json:"unconfirmed,omitempty"` // see Round.UnconfirmedSince
}
