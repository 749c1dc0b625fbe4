package wire

// HostLoss describes what the cluster would lose if one member's host died now.
type HostLoss struct {
	Member string `json:"member"`
	Risks  []Risk `json:"risks"`
}

// Risk is one capability that would be lost with the host.
type Risk struct {
	Need string `json:"need"` // majority, standby, chain, finalizer, ca, jobs, backups, notify or settings
	// Severity is Warning if production or a configured failover would stop, or if the remaining members' settings
	// differ from this member's. Otherwise it is Info, or "unknown".
	Severity string `json:"severity"`
	Text     string `json:"text"`
}
