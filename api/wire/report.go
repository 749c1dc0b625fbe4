package wire

import "roundtable/chain"

// SlotReport is the response to GET /cluster/report: how reliably the cluster produced during some days in UTC.
type SlotReport struct {
	Cluster   string   `json:"cluster"`
	Producers []string `json:"producers"`
	From      string   `json:"from"` // the first and the last day, such as 2026-12-01
	To        string   `json:"to"`

	ReportTotal
	Days    []ReportDay `json:"days"`    // each day up to today, oldest first
	Outages []Outage    `json:"outages"` // those that reach into the period, each whole, oldest first

	Uncounted []Uncounted `json:"uncounted"` // times within the period that the totals leave out, oldest first
	// CountedSince is set if the period begins before the first slot that the cluster has a count for.
	CountedSince string `json:"counted_since,omitempty"`
	// MissedWithoutRecord is set if the period has slots that were missed before the cluster kept outage records.
	MissedWithoutRecord bool `json:"missed_without_record,omitempty"`
}

// ReportTotal sums the slots of a day or of a period, over all accounts.
type ReportTotal struct {
	Due    int `json:"due"`
	Signed int `json:"signed"`
	Missed int `json:"missed"`
	Minor  int `json:"minor"` // missed slots that belong to no listed outage
	// Percent is the share of signed slots, rounded down to three decimals; nil if none was due.
	Percent *float64 `json:"percent,omitempty"`
}

// ReportDay is one day of a SlotReport.
type ReportDay struct {
	Date string `json:"date"`
	ReportTotal
}

// Outage is a run of missed slots with its root cause, or several runs with one cause.
type Outage struct {
	Since     string     `json:"since"`
	Until     string     `json:"until,omitempty"` // the end of the last missed slot; omitted while the outage lasts
	FirstSlot chain.Slot `json:"first_slot"`
	LastSlot  chain.Slot `json:"last_slot"`
	Missed    int        `json:"missed"`
	Times     int        `json:"times"` // the number of runs
	Accounts  []string   `json:"accounts"`

	Cause   string   `json:"cause"`             // a code, such as chain_lost or unknown
	Members []string `json:"members,omitempty"` // those that the cause is about
	Text    string   `json:"text"`              // the cause in words
	Detail  string   `json:"detail,omitempty"`  // such as nodeos' own words
	Also    []string `json:"also,omitempty"`    // its consequences, and what else held meanwhile, in words
}
