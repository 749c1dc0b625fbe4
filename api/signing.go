package api

// Signing shows which block signing keys the chain wants for our producers, and which members have them.
type Signing struct {
	Known       bool         `json:"known"` // a member's node has told what the chain wants; if not, an empty WantedBy means nothing
	Keys        []SigningKey `json:"keys"`
	LastRefusal *GateRefusal `json:"last_refusal,omitempty"` // the newest of any member within the last hour
}

// SigningKey is a key that the chain wants or that a member has.
type SigningKey struct {
	Key      string            `json:"key"`       // abbreviated with "..." if the answering member knows it only from the others
	WantedBy []string          `json:"wanted_by"` // active, pending, proposed, registered
	Ready    bool              `json:"ready"`     // every member with a node can sign with it
	Members  map[string]string `json:"members"`   // ready, retained, needs_restart, missing or unknown, by member
}

// GateRefusal is a request for a signature that a member's gate refused.
type GateRefusal struct {
	Member string `json:"member"`
	Reason string `json:"reason"` // such as signer_error
	Detail string `json:"detail"`
	At     string `json:"at"`
}
