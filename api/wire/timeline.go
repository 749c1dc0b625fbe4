package wire

// TimelineEntry is an element of GET /cluster/timeline: an incident, or a planned change that concerns production.
type TimelineEntry struct {
	At        string   `json:"at"`                  // when it began
	Text      string   `json:"text"`                // self-contained
	Incident  bool     `json:"incident"`            // GET /cluster/history?incidents=true lists it too
	Members   []string `json:"members"`             // the current members that it concerns
	Operation string   `json:"operation,omitempty"` // omitted once the cluster has forgotten the operation
	Actor     string   `json:"actor,omitempty"`     // the requester; omitted for automatic actions
}
