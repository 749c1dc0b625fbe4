package wire

import "encoding/json"

// RemoteWorker is an element of GET /cluster/workers.
type RemoteWorker struct {
	Name    string   `json:"name"`
	Can     []string `json:"can"`
	Actor   string   `json:"actor"`   // the token it uses
	Via     string   `json:"via"`     // the member that it contacted
	Seen    string   `json:"seen"`    // last contact; updated about once a minute while it polls for work
	Working []string `json:"working"` // the jobs of its running attempts
}

// ClaimRequest is the body of POST /cluster/work/claim.
type ClaimRequest struct {
	Worker string   `json:"worker"` // must be unique among workers
	Can    []string `json:"can"`    // its capabilities; it gets jobs that require one of them
}

// ReportRequest is the body of POST /cluster/work/report: a WorkReport and the attempt that it belongs to.
type ReportRequest struct {
	Job     string `json:"job"`
	Attempt uint64 `json:"attempt"`
	Order   uint32 `json:"order"` // 1 for the attempt's first report, then 2, 3, ...

	Cursor   uint32          `json:"cursor,omitempty"`
	State    json.RawMessage `json:"state,omitempty"`
	Progress uint64          `json:"progress,omitempty"`
	Items    []WorkItem      `json:"items,omitempty"`
	Message  string          `json:"message,omitempty"`
	Final    bool            `json:"final,omitempty"`
	Later    bool            `json:"later,omitempty"`
	Error    string          `json:"error,omitempty"`
}

// NewReportRequest returns the request that sends r as a report on w.
func NewReportRequest(w Work, order uint32, r WorkReport) ReportRequest {
	return ReportRequest{
		Job: w.Job, Attempt: w.Attempt, Order: order,
		Cursor: r.Cursor, State: r.State, Progress: r.Progress, Items: r.Items, Message: r.Message,
		Final: r.Final, Later: r.Later, Error: r.Error,
	}
}

// Report returns the report that q carries.
func (q ReportRequest) Report() WorkReport {
	return WorkReport{
		Cursor: q.Cursor, State: q.State, Progress: q.Progress, Items: q.Items, Message: q.Message,
		Final: q.Final, Later: q.Later, Error: q.Error,
	}
}

// Reported is the response to a report that was committed to the raft log.
type Reported struct {
	Order uint32 `json:"order"`
	Ended bool   `json:"ended"` // the report has ended its attempt
}
