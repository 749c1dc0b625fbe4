package wire

// Values of Member.Finalizer. Finality.State is never FinalizerStandby.
const (
	FinalizerActive  = "active"  // one of its BLS keys is in the chain's active or pending finalizer policy
	FinalizerStandby = "standby" // it has a BLS key, which is in neither policy
	FinalizerNone    = "none"    // it has no BLS key
	FinalizerUnknown = "unknown" // no running node has reported the policy, or the member has not reported its keys
)

// FinalityOff is the Finality.State of a chain without instant finality (Savanna), which has no finalizers.
const FinalityOff = "off"

// Finality shows our finalizer as the members' nodes see it on the chain. It does not depend on the [finalizer]
// settings.
type Finality struct {
	// State is "active" if the chain's finalizer policy contains one of our keys, "none" if it does not, "off" without
	// instant finality, and "unknown" if no running node has reported the policy. The other fields are only set if
	// State is "active".
	State string `json:"state"`
	// Member is the member with the active key. If empty, either a node outside this cluster votes for us or no node
	// does.
	Member string `json:"member,omitempty"`
	// Key is the active public BLS key. It is truncated, ending in "...", if no member has it, and empty if it is
	// unknown which of the member's keys is active.
	Key string `json:"key,omitempty"`
	// LastVoteAt is the time of the newest block that the key voted for; empty if the nodes have seen no vote since
	// they started. Votes are polled every 2 s, so it is normally a few seconds old. Longer gaps raise
	// finalizer_silent.
	LastVoteAt string `json:"last_vote_at,omitempty"`
}
