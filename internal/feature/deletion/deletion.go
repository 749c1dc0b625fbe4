// Package deletion describes what a store does with deleted objects. Package store detects the behavior, and the
// `backup check` and `doctor` commands report it.
package deletion

import "roundtable/internal/lib/hint"

// Effect says whether deleting an object frees its space.
type Effect string

// The effects.
const (
	Frees    Effect = "frees"    // the store keeps no versions
	Expires  Effect = "expires"  // a lifecycle rule removes the deleted version later
	Keeps    Effect = "keeps"    // the deleted version stays forever
	Destroys Effect = "destroys" // a lifecycle rule may remove or archive objects that were not deleted
	Unknown  Effect = "unknown"  // the store did not say
)

// Finding is an effect with its explanation. It contains no secret.
type Finding struct {
	Effect Effect `json:"effect"`
	Detail string `json:"detail"`
	Hint   string `json:"hint,omitempty"`
	Rule   string `json:"rule,omitempty"` // the lifecycle rule that Hint asks for, in the provider's JSON

	RulesRead bool `json:"-"` // for Keeps and Unknown: lifecycle rules are known to spare live objects
}

// Err returns the finding as an error if the store cannot be trusted with data, and otherwise nil.
func (f Finding) Err() error {
	if f.Effect != Destroys {
		return nil
	}
	return hint.New(f.Detail, f.Hint)
}
