package hostloss

import (
	"slices"

	"roundtable/api/wire"
)

// NobodyHasCAKey reports whether an overview shows that no member has the CA key.
func NobodyHasCAKey(o wire.Overview) bool {
	return slices.ContainsFunc(o.Alerts, func(a wire.Alert) bool { return a.Code == "ca_key_missing" })
}

// LastWithCAKey returns a member that has the CA key while no other live member is known to have it, or "". That member
// need not be alive.
func LastWithCAKey(o wire.Overview) string {
	for _, loss := range o.HostLosses {
		if slices.ContainsFunc(loss.Risks, func(r wire.Risk) bool { return r.Need == CA }) {
			return loss.Member
		}
	}
	return ""
}
