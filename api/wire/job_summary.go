package wire

// JobSummary is the part of an Overview about jobs. GET /cluster/jobs has the details.
type JobSummary struct {
	Total        int      `json:"total"`
	Running      int      `json:"running"`       // jobs with a running attempt
	Failing      []string `json:"failing"`       // enabled jobs that have not succeeded since a failed run
	Disabled     []string `json:"disabled"`      // sorted by name, like Failing
	RefusedFiles int      `json:"refused_files"` // total over all members
}

// Values of Alert.Code for jobs. Their Alert.Subject is the job, or the refused file.
const (
	AlertJobFailing       = "job_failing"
	AlertJobOverdue       = "job_overdue"
	AlertJobStuck         = "job_stuck"
	AlertJobInDoubt       = "job_in_doubt"
	AlertJobBehind        = "job_behind"
	AlertJobFileRefused   = "job_file_refused"
	AlertJobFilesDiffer   = "job_files_differ"
	AlertJobFileMissing   = "job_file_missing"
	AlertJobEventsDropped = "job_events_dropped"
	AlertJobItemStuck     = "job_item_stuck"
	AlertJobItemsFull     = "job_items_full"
)
