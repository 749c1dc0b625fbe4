package drill

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"roundtable/drill/replay"
)

// Distribution summarizes the missed slots per event.
type Distribution struct {
	Total int `json:"total"`
	P50   int `json:"p50"`
	P99   int `json:"p99"`
	Max   int `json:"max"`
}

// Spread summarizes durations in milliseconds.
type Spread struct {
	P50 int `json:"p50"`
	P99 int `json:"p99"`
	Max int `json:"max"`
}

// Report is the result of a drill of one scenario.
type Report struct {
	Scenario       string         `json:"scenario"`
	System         string         `json:"system,omitempty"` // "roundtable", or a baseline
	Runs           int            `json:"runs"`
	Seed           int64          `json:"seed"`
	Fence          string         `json:"fence"`
	Nodeos         string         `json:"nodeos"`
	LatencyMs      int64          `json:"latency_ms,omitempty"` // one-way, between the nodes
	Namespaces     bool           `json:"namespaces,omitempty"` // the members were in network namespaces, not behind proxies
	SlotsDue       int            `json:"slots_due"`
	Missed         Distribution   `json:"missed"`           // Total is for the whole drill; the rest are per event
	Elsewhere      int            `json:"missed_elsewhere"` // slots missed outside any event
	Doubled        int            `json:"doubled"`
	Lost           int            `json:"lost"`  // blocks that were signed, but orphaned
	Forks          int            `json:"forks"` // pairs of nodes whose final chains differ
	Unrecovered    int            `json:"unrecovered"`
	FalseFailovers int            `json:"false_failovers"`
	FirstBlockMs   Spread         `json:"first_block_ms"` // from the event to the next holder's first block
	Baselines      []Baseline     `json:"baselines,omitempty"`
	Note           string         `json:"note,omitempty"`
	Revived        int            `json:"revived"` // managers that exited on purpose and were restarted
	Verdict        string         `json:"verdict"` // set by WriteJSON: "passed", "not judged" or "failed"
	Failures       []string       `json:"failures,omitempty"`
	Doubles        []Double       `json:"doubles,omitempty"`
	Outside        []Signature    `json:"outside,omitempty"` // signed by a node without the lease for that slot
	Events         []Event        `json:"events,omitempty"`
	Epochs         []replay.Epoch `json:"epochs,omitempty"` // from the raft logs
	MissedSlots    []uint64       `json:"-"`                // all missed slots of one sandbox
	Dir            string         `json:"-"`                // the sandbox's folder

	// how the cluster differed from the default, as display text
	Setup           string      `json:"setup,omitempty"`
	Limit           *int        `json:"limit,omitempty"`            // missed slots allowed per event; nil for no limit
	CostlyFailovers int         `json:"costly_failovers,omitempty"` // needless failovers that cost a slot
	AheadMs         Spread      `json:"ahead_ms,omitzero"`          // how far ahead of their slot times blocks were signed
	Soak            *SoakCounts `json:"soak,omitempty"`

	stalls              stallRecord
	eventLimits         []int          // missed slots allowed for each event; nil except in the demo and the Compose drill
	due                 []uint64       // the slots that were due (per sandbox)
	falseFailoverEpochs []replay.Epoch // per sandbox
	ahead               []int          // the samples for AheadMs
}

// Baseline is the result of the same runs on a conventional setup.
type Baseline struct {
	Name        string       `json:"name"`
	Runs        int          `json:"runs"`
	Failures    []string     `json:"failures,omitempty"`
	Missed      Distribution `json:"missed"`
	Doubled     int          `json:"doubled"`
	Unrecovered int          `json:"unrecovered"`
	Lost        int          `json:"lost"`
	Events      []Event      `json:"-"` // for their timelines
}

// Event is one run: the fault or operation, and what it cost.
type Event struct {
	Run          int           `json:"run"`
	At           time.Time     `json:"at"`
	What         string        `json:"what"`
	Fault        string        `json:"fault,omitempty"` // its description, with the random parameters
	PhaseMs      int           `json:"phase_ms"`        // offset of At within its slot
	From         string        `json:"from"`
	HolderLed    bool          `json:"holder_led,omitempty"` // From was also the raft leader
	ReserveMs    *int64        `json:"reserve_ms,omitempty"` // the lease's reserve before the fault; nil if unknown
	To           string        `json:"to"`
	Took         time.Duration `json:"took_ns"`              // time until the cluster reported completion
	Harmless     bool          `json:"harmless,omitempty"`   // the event must not change the holder
	Revived      int           `json:"revived,omitempty"`    // managers that exited on purpose and were restarted
	PreparedAt   time.Time     `json:"prepared_at,omitzero"` // from this time on, the drill itself may change the holder
	HealedAt     time.Time     `json:"healed_at,omitzero"`
	RecoveredAt  time.Time     `json:"recovered_at,omitzero"`
	Failure      string        `json:"failure,omitempty"` // why it did not recover
	FirstSlot    uint64        `json:"first_slot"`
	LastSlot     uint64        `json:"last_slot"`
	Missed       int           `json:"missed"`
	MissedSlots  []uint64      `json:"missed_slots,omitempty"`
	Doubled      int           `json:"doubled"`
	Lost         int           `json:"lost"`
	FirstBlockMs int           `json:"first_block_ms"`     // 0 if no other node signed during the event
	Members      []string      `json:"-"`                  // timeline rows, besides holders and signers
	Timeline     *Timeline     `json:"-"`                  // for the HTML page
	Exposure     *exposure     `json:"exposure,omitempty"` // nil if it was not measured

	unsteady   bool // machine stalls kept the cluster from reaching a steady state before the fault
	noMajority bool // two simultaneous faults cost the cluster its quorum
}

// distributionOf summarizes a sample, leaving Total unset. Percentiles are nearest-rank, so each is an observed value.
func distributionOf(sample []int) Distribution {
	if len(sample) == 0 {
		return Distribution{}
	}
	sorted := slices.Sorted(slices.Values(sample))
	rank := func(p int) int { return sorted[(len(sorted)*p+99)/100-1] }
	return Distribution{P50: rank(50), P99: rank(99), Max: sorted[len(sorted)-1]}
}

// Write prints the report as text.
func (r Report) Write(w io.Writer) { WriteTable(w, []Report{r}) }

// WriteTable prints a row for each scenario and its baselines, and then the findings. The table is 118 columns wide.
func WriteTable(w io.Writer, reports []Report) {
	const row = "%-18s %5v %9v %7v %4v %4v %4v %7v %5v %5v %11v %5v %22v\n"
	fmt.Fprintf(w, "\n"+row, "scenario", "runs", "slots due", "missed", "p50", "p99", "max", "doubled", "lost", "forks", "unrecovered", "false", "first block, ms")
	for _, r := range reports {
		first := "-"
		if r.FirstBlockMs.Max > 0 {
			first = fmt.Sprintf("p50 %d max %d", r.FirstBlockMs.P50, r.FirstBlockMs.Max)
		}
		fmt.Fprintf(w, row, truncate(r.Scenario, 18), r.Runs, r.SlotsDue,
			r.Missed.Total, r.Missed.P50, r.Missed.P99, r.Missed.Max,
			r.Doubled, r.Lost, r.Forks, r.Unrecovered, r.FalseFailovers, first)
		for _, b := range r.Baselines {
			fmt.Fprintf(w, row, truncate("  "+b.Name, 18), b.Runs, "",
				b.Missed.Total, b.Missed.P50, b.Missed.P99, b.Missed.Max,
				b.Doubled, b.Lost, "", b.Unrecovered, "", "")
		}
	}
	for _, r := range reports {
		r.writeFigures(w)
		r.writeFindings(w)
	}
}

func truncate(s string, n int) string {
	if r := []rune(s); len(r) > n {
		return string(r[:n-1]) + "…"
	}
	return s
}

// histogram returns the number of runs for each count of missed slots, such as "0: 12, 1: 37, 2: 1".
func (r Report) histogram() string {
	runs := map[int]int{}
	for _, e := range r.Events {
		runs[e.Missed]++
	}
	var parts []string
	for _, missed := range slices.Sorted(maps.Keys(runs)) {
		parts = append(parts, fmt.Sprintf("%d: %d", missed, runs[missed]))
	}
	return strings.Join(parts, ", ")
}

// writeMissedWithQuorum prints the slots missed in runs that kept their quorum, since no safe system can sign
// without one. It prints nothing if no run lost its quorum.
func (r Report) writeMissedWithQuorum(w io.Writer) {
	kept := map[int]bool{}
	for _, e := range r.Events {
		if !e.noMajority {
			kept[e.Run] = true
		}
	}
	if !slices.ContainsFunc(r.Events, func(e Event) bool { return e.noMajority }) {
		return
	}
	missed := func(events []Event) (n int) {
		for _, e := range events {
			if kept[e.Run] {
				n += e.Missed
			}
		}
		return n
	}
	fmt.Fprintf(w, "%s: missed in the %d runs with a majority: %d", r.Scenario, len(kept), missed(r.Events))
	for _, b := range r.Baselines {
		fmt.Fprintf(w, "; %s: %d", b.Name, missed(b.Events))
	}
	fmt.Fprintln(w)
}

// writeFigures prints the figures that have no column in the table.
func (r Report) writeFigures(w io.Writer) {
	if r.Setup != "" {
		fmt.Fprintf(w, "%s: with %s\n", r.Scenario, r.Setup)
	}
	if r.Soak != nil {
		fmt.Fprintf(w, "%s: missed %d of %d, signed twice %d, %s\n", r.Scenario, r.Missed.Total, r.SlotsDue, r.Doubled, r.Soak)
	} else if r.Missed.Max > 0 && len(r.Events) > 0 {
		fmt.Fprintf(w, "%s: runs by slots missed: %s\n", r.Scenario, r.histogram())
	}
	r.writeMissedWithQuorum(w)
	r.writeExposure(w)
	r.writeRecoveryTimes(w)
	if r.AheadMs.Max >= int(minAhead.Milliseconds()) {
		fmt.Fprintf(w, "%s: blocks were signed ahead of time: p50 %d ms, max %d ms\n", r.Scenario, r.AheadMs.P50, r.AheadMs.Max)
	}
	var reserves []int
	for _, e := range r.Events {
		if e.ReserveMs != nil {
			reserves = append(reserves, int(*e.ReserveMs))
		}
	}
	if ms := distributionOf(reserves); ms.Max > 0 {
		fmt.Fprintf(w, "%s: the reserve before the fault: p50 %d ms, max %d ms\n", r.Scenario, ms.P50, ms.Max)
	}
	if led := slices.DeleteFunc(slices.Clone(r.Events), func(e Event) bool { return !e.HolderLed }); len(led) > 0 {
		fmt.Fprintf(w, "%s: runs in which the holder was also the raft leader: %d\n", r.Scenario, len(led))
	}
	if n := r.FalseFailovers - r.CostlyFailovers; n > 0 {
		fmt.Fprintf(w, "%s: false failovers that cost no slot: %d\n", r.Scenario, n)
	}
}

func (r Report) writeFindings(w io.Writer) {
	if r.Elsewhere > 0 {
		fmt.Fprintf(w, "%s: %d slots were missed outside any event\n", r.Scenario, r.Elsewhere)
	}
	for _, d := range r.Doubles {
		fmt.Fprintf(w, "%s: slot %d was signed twice:\n", r.Scenario, d.Slot)
		for _, s := range d.Signatures {
			fmt.Fprintf(w, "  %s signed block %d %s at %s\n", s.Node, s.Num, s.ID, s.SignedAt)
		}
	}
	for _, s := range r.Outside {
		fmt.Fprintf(w, "%s: %s signed block %d in slot %d at %s without the lease for it\n", r.Scenario, s.Node, s.Num, s.Slot, s.SignedAt)
	}
	for _, f := range r.Failures {
		fmt.Fprintf(w, "%s: failure: %s\n", r.Scenario, f)
	}
	for _, b := range r.Broken() {
		fmt.Fprintf(w, "%s: guarantee violated: %s\n", r.Scenario, b)
	}
	for _, line := range r.stallNotes() {
		fmt.Fprintf(w, "%s: %s\n", r.Scenario, line)
	}
	if r.Revived > 0 {
		fmt.Fprintf(w, "%s: managers that exited on purpose and were restarted: %d\n", r.Scenario, r.Revived)
	}
	if r.Note != "" {
		fmt.Fprintf(w, "%s: %s\n", r.Scenario, r.Note)
	}
	for _, b := range r.Baselines {
		for _, f := range b.Failures {
			fmt.Fprintf(w, "%s: %s: %s\n", r.Scenario, b.Name, f)
		}
	}
}
