package wire

// Record says whether the cluster is saved in its backup repositories, so that it can be restored.
type Record struct {
	SavedAt    string  `json:"saved_at,omitempty"` // the newest record's time; empty if none is known
	AgeSeconds float64 `json:"age_seconds"`        // its age; -1 if none is known
	Problem    string  `json:"problem,omitempty"`  // why no newer one can be saved
}

// Hold keeps a cluster from signing, paying, writing to repositories, sending messages and accepting tokens, until a
// takeover.
type Hold struct {
	Since string `json:"since"`
	// Record is the name of the record that the cluster was restored from, and SavedAt its time.
	Record  string `json:"record,omitempty"`
	SavedAt string `json:"saved_at,omitempty"`
	// TakenOverAt is when another cluster took over, which was restored from a record.
	TakenOverAt string `json:"taken_over_at,omitempty"`
}
