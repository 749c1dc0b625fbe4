package wire

// Names of the server-sent events of GET /cluster/events, and the type of each one's data.
const (
	EventHistory   = "history"   // Event; the only one with an id, from which a stream can resume
	EventGap       = "gap"       // Gap
	EventLease     = "lease"     // Lease
	EventOperation = "operation" // Operation
	EventBackup    = "backup"    // Backup
	EventPlan      = "plan"      // Plan
	EventAlerts    = "alerts"    // []Alert: all current alerts
)

// Event is an element of GET /cluster/history.
type Event struct {
	Index   uint64 `json:"index"`
	At      string `json:"at"`
	Kind    string `json:"kind"`
	By      string `json:"by"`
	Actor   string `json:"actor,omitempty"` // the requester, such as token:alice; omitted for automatic actions
	Subject string `json:"subject"`
	Text    string `json:"text"`
	Since   string `json:"since,omitempty"` // start and end, if the event covers a period
	Until   string `json:"until,omitempty"`

	Outage *Outage `json:"outage,omitempty"` // set for an incident that cost slots
}

// Gap reports that a resumed stream has missed events that are no longer in the history.
type Gap struct {
	After  string `json:"after"`  // id of the last event that the client has
	Oldest uint64 `json:"oldest"` // index of the oldest remaining event
}
