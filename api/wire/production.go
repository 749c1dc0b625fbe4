package wire

// Production answers whether the cluster produces, judging by the chain. In a cluster without a producer, it answers
// whether a node serves recent blocks.
type Production struct {
	Verdict string `json:"verdict"` // that of the worst account
	// Text is the answer as one sentence, such as "Not producing." or "Producing on m2 (host-b)."
	Text string `json:"text"`
	// Since is when the first slot of a running outage began; it is omitted for other verdicts, and once the
	// last signed slot is too old to be remembered.
	Since string `json:"since,omitempty"`
	// Missed counts the slots of a running outage, over all accounts, as far back as they are remembered.
	Missed int `json:"missed,omitempty"`
}

// Values of Production.Verdict, from the worst to the best.
const (
	VerdictOut       = "out"       // slots that were due are not being signed
	VerdictUnknown   = "unknown"   // no member sees our blocks or their absence, and the lease proves no outage
	VerdictProducing = "producing" // the chain has our recent blocks
	VerdictIdle      = "idle"      // no account of ours is in the schedule
)
