package store

import "roundtable/internal/hint"

// Stores differ in what they do with deleted objects. This file describes the behaviors, which the `backup check` and
// `doctor` commands report.

// DeletionEffect says whether deleting an object frees its space.
type DeletionEffect string

// The effects.
const (
	DeletionFrees    DeletionEffect = "frees"    // the store keeps no versions
	DeletionExpires  DeletionEffect = "expires"  // a lifecycle rule removes the deleted version later
	DeletionKeeps    DeletionEffect = "keeps"    // the deleted version stays forever
	DeletionDestroys DeletionEffect = "destroys" // a lifecycle rule may remove or archive objects that were not deleted
	DeletionUnknown  DeletionEffect = "unknown"  // the store did not say
)

// DeletionFinding is an effect with its explanation. It contains no secret.
type DeletionFinding struct {
	Effect DeletionEffect `json:"effect"`
	Detail string         `json:"detail"`
	Hint   string         `json:"hint,omitempty"`
	Rule   string         `json:"rule,omitempty"` // the lifecycle rule that Hint asks for, in the provider's JSON

	RulesRead bool `json:"-"` // for DeletionKeeps and DeletionUnknown: lifecycle rules are known to spare live objects
}

// Err returns the finding as an error if the store cannot be trusted with data, and otherwise nil.
func (f DeletionFinding) Err() error {
	if f.Effect != DeletionDestroys {
		return nil
	}
	return hint.New(f.Detail, f.Hint)
}
