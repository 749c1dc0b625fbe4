package fsm

// Job limits. They keep raft snapshots small and the log's write rate low. Sizes are bytes of JSON.
const (
	MaxJobs          = 64
	MaxJobID         = 40
	MaxJobSpec       = 4 << 10  // per definition
	maxTotalSpecSize = 48 << 10 // all definitions together
	MaxHourlyFirings = 36_000   // all schedules together
	MaxJobState      = 1 << 10
	MaxJobRetries    = 16
	MaxJobActions    = 8       // per transaction
	MaxParallel      = 8       // concurrent pieces per range
	MaxAttempts      = 32      // running in the whole cluster
	MaxTransaction   = 2 << 10 // packed bytes
	MaxTransactions  = 16      // unresolved in the whole cluster
	MaxItems         = 1024    // all jobs together
	MaxItemsSize     = 160 << 10
	maxItemSize      = 512
	MaxWorkers       = 32
	MaxAbilities     = 8 // per worker

	maxSigners     = 4 // per transaction
	maxJobQueue    = 4
	maxJobResults  = 8
	maxDisplaced   = 24
	maxJobText     = 300 // for the newest result and a firing in progress
	maxShortText   = 66  // for older results; fits a transaction id
	maxJobDigest   = 16
	maxIncarnation = 64
	maxFileFaults  = 8 // per member

	// announceInterval is the minimum time between a job's job.failing events, in ms. Otherwise a job that fails every
	// other second would flood the history.
	announceInterval = 10 * 60 * 1000
)

// Sentinel refusals for jobs.
var (
	ErrJob   = &Refusal{"job.invalid", "invalid job", ""}
	ErrNoJob = &Refusal{"job.unknown", "no such job", "list them with: roundtable job list"}

	ErrJobProgram = &Refusal{"job.program", "a job that runs a program cannot be added through the API",
		"copy its file to jobs.d on each member that may run it"}
	ErrJobFile = &Refusal{"job.file", "the job is defined by a file",
		"change or delete the file in jobs.d on each member; roundtable job show lists them"}
	ErrJobLimit = &Refusal{"job.limit", "a job limit is reached", "remove a job, or run jobs less often"}
	ErrJobBusy  = &Refusal{"job.busy", "the job is busy", "wait until its firing has ended, or disable it first"}
	ErrJobInUse = &Refusal{"job.in_use", "the job's record is still needed", "to remove it anyway, add --force"}

	ErrJobDisabled = &Refusal{"job.disabled", "the job is disabled", "enable it with: roundtable job enable"}
	ErrJobInDoubt  = &Refusal{"job.in_doubt", "the firing may have taken effect", "settle it with: roundtable job settle"}
	ErrJobSettle   = &Refusal{"job.settle", "the firing cannot be settled", "see: roundtable job show"}
	ErrJobStale    = &Refusal{"job.stale", "the job's state has changed", ""}
	ErrAttempt     = &Refusal{"job.attempt", "the attempt has ended", "stop this work, and claim the next"}
	ErrReportOrder = &Refusal{"job.order", "the report is out of order", "number an attempt's reports 1, 2, 3, ..."}
	ErrReport      = &Refusal{"job.report", "invalid report", ""}
	ErrGap         = &Refusal{"job.gap", "blocks were left out", "report the last finished block as the cursor"}
	ErrTransaction = &Refusal{"job.transaction", "the transaction could take effect twice", ""}
	ErrWorker      = &Refusal{"job.worker", "the worker name is in use with another token", "give each worker its own name"}
	ErrItemLimit   = &Refusal{"job.items", "the list of items is full", "keep items for a shorter time"}
)

// jobText truncates text until its JSON encoding has at most size bytes. Escaping can turn one byte into six.
func jobText(text string, size int) string {
	text = truncate(text, size)
	for over := encodedSize(text) - size; over > 0; over = encodedSize(text) - size {
		text = truncate(text, len(text)-max(over/6, 1))
	}
	return text
}
