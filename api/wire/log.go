package wire

// Values of the parameter "source" of a member's log.
const (
	SourceManager = "manager"
	SourceNodeos  = "nodeos"
)

// LogPage is the response to GET /cluster/members/:id/logs.
type LogPage struct {
	Lines  []LogLine `json:"lines"`  // oldest first
	Next   int64     `json:"next"`   // pass as "after" to get the next page
	Newest int64     `json:"newest"` // more pages follow until Next reaches this value
	Gap    bool      `json:"gap"`    // some lines that follow "after" have already been discarded

	Omitted Omitted `json:"omitted,omitzero"` // older lines than these; only in a page without "after"
}

// LogLine is one message of a manager or its nodeos.
type LogLine struct {
	ID      int64  `json:"id"` // increases monotonically, even across restarts
	At      string `json:"at"`
	Level   string `json:"level"`
	Source  string `json:"source"`
	Message string `json:"message"` // may have several lines
	Fields  string `json:"fields"`  // key=value pairs
	// Output is what a hook, a sidecar or a webhook printed. Unlike the rest, it may contain secrets.
	Output string `json:"output,omitempty"`
}

// SupportFile is one element of the response to GET /cluster/members/:id/support.
type SupportFile struct {
	Name    string `json:"name"`
	Text    string `json:"text"`
	Problem string `json:"problem,omitempty"` // why there is no text
}
