package wire

// TimelineEntry is an element of GET /cluster/timeline: an incident, or a planned change that affects production.
type TimelineEntry struct {
	At        string   `json:"at"`                  // when it began
	Text      string   `json:"text"`                // a self-contained description
	Incident  bool     `json:"incident"`            // GET /cluster/history?incidents=true lists it too
	Members   []string `json:"members"`             // the current members that it affects
	Operation string   `json:"operation,omitempty"` // omitted once the cluster no longer stores the operation
	Actor     string   `json:"actor,omitempty"`     // the requester; omitted for automatic actions
}
