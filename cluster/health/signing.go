package health

// Signing is a member's report on its block signing keys and its gate. It is zero for a witness.
type Signing struct {
	Keys    []SigningKey `json:"k,omitempty"` // its signer's keys, and those the chain requires for our producers
	More    bool         `json:"m,omitempty"` // Keys is truncated
	Known   bool         `json:"c,omitempty"` // its node is synced and has reported the required keys
	Unmet   KeyStages    `json:"u,omitempty"` // stages that require keys this member cannot sign with
	Problem string       `json:"p,omitempty"` // a problem with its key file
	Refusal Refusal      `json:"r,omitzero"`  // its gate's last refusal, if recent

	Unregistered []string `json:"n,omitempty"` // its producers that were unregistered, according to its node
}

// SigningKey is one public key in a report.
type SigningKey struct {
	Public string    `json:"-"` // EOS...; only in a member's own report
	ID     string    `json:"i"` // the characters of Public that follow EOS, enough to distinguish any two
	State  KeyState  `json:"s,omitempty"`
	Wanted KeyStages `json:"w,omitempty"`
}

// KeyState is what a member can do with a key.
type KeyState uint8

// The states of a key.
const (
	KeyMissing  KeyState = iota // the signer does not have it
	KeyLoaded                   // the signer has it, but nodeos has not been started with it yet
	KeyReady                    // the member can sign with it
	KeyRetained                 // removed from the key file, but kept because the chain may still need it
)

// KeyStages is a set of the stages that a signing key passes through on the chain.
type KeyStages uint8

// The stages, from the last to the first.
const (
	StageActive     KeyStages = 1 << iota // the schedule in force
	StagePending                          // the next schedule
	StageProposed                         // the schedule after the pending one; nodeos does not show it under Savanna
	StageRegistered                       // the system contract's table, from which schedules are made
)

// Names lists the stages in the set.
func (s KeyStages) Names() []string {
	names := []string{}
	for i, name := range []string{"active", "pending", "proposed", "registered"} {
		if s&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return names
}

// Refusal is a request for a signature that a gate refused.
type Refusal struct {
	Reason string `json:"r"`
	Detail string `json:"d"`
	At     int64  `json:"t"` // Unix ms
}
