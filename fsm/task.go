package fsm

// The kinds of backup operations. Each is performed by one member. Since version 4.
const (
	KindBackup  = "backup"
	KindRestore = "restore" // of one member's node
	KindVerify  = "verify"  // check that a backup can be read, or that a node starts on it
	KindSweep   = "sweep"   // delete failed, expired and unreferenced data from a repository
	KindScan    = "scan"    // add a repository's unknown backups to the catalogue
)

// The steps of backup operations. StepQueued and StepValidate come first; a snapshot backup also uses StepSnapshot. The
// leader performs StepValidate, and the member performs the rest.
const (
	StepPrepare = "prepare" // store append-only files while the node runs, to shorten its downtime
	StepCopy    = "copy"    // stop the node, copy its data, start and check it
	StepStore   = "store"   // remaining files are stored, read back and committed
	StepFetch   = "fetch"   // the backup is downloaded next to the node's data, which stays untouched
	StepReplace = "replace" // stop the node, move its data aside, start on the backup, check
	StepCheck   = "check"
	StepSweep   = "sweep"
	StepScan    = "scan"
)

// Time limits for a backup operation's step, in ms from the entry that starts it.
const (
	MaxStopped = 24 * MaxStep   // for a step that stops a node
	MaxTask    = 7 * MaxStopped // a first backup of terabytes takes days
)

const maxTasks = 16

// maxKeep bounds the requested lifetime of a backup, in ms: a hundred years.
const maxKeep = 100 * 365 * 24 * MaxStep

// autoRestoreInterval is the minimum time between automatic restores of a member's node, in ms.
const autoRestoreInterval = 3_600_000

// Task is the request for a backup operation. Since version 4.
type Task struct {
	Member     string   `json:"member,omitempty"` // who runs it; if empty, the leader chooses. A restore needs it
	Repository string   `json:"repository,omitempty"`
	Copies     string   `json:"copies,omitempty"`  // for a backup: what is copied
	Backup     string   `json:"backup,omitempty"`  // id of the backup to make, restore or verify; a new one needs an id that was never used
	Trial      bool     `json:"trial,omitempty"`   // for a verification: restore into a scratch folder and start a node
	Unknown    bool     `json:"unknown,omitempty"` // for a sweep: also delete backups that are not in the catalogue
	Auto       bool     `json:"auto,omitempty"`    // for a restore: the member asked for it because its database is dirty
	Plan       string   `json:"plan,omitempty"`    // the plan that started it
	Avoid      []string `json:"avoid,omitempty"`   // members to choose last, because they failed before
	Keep       int64    `json:"keep,omitempty"`    // for a backup: lifetime in ms from its end; 0: left to retention
	Limit      int64    `json:"limit"`             // ms that a step may take
	// Prompt exempts an automatic restore from the hourly limit, up to maxPromptRestores a day. Since version 8.
	Prompt bool `json:"prompt,omitempty"`
	// Downtime lets the operation stop the cluster's only node, even if it holds the lease. Since version 8.
	Downtime bool `json:"downtime,omitempty"`
	// ReplaceHistory makes a restore replace the node's logs even if the backup is a snapshot that matches them.
	// Since version 9.
	ReplaceHistory bool `json:"replace_history,omitempty"`
	// KeepHistory makes a restore fail if the node's logs no longer cover the backup once it is fetched.
	// Since version 9.
	KeepHistory bool `json:"keep_history,omitempty"`
	// Given makes a restore use an operator-supplied chain snapshot instead of a repository. Backup holds its id; only
	// Member knows its file or URL. Since version 10.
	Given bool `json:"given,omitempty"`

	// The remaining fields are set by the state machine.

	Why    string `json:"why,omitempty"`    // why Member was chosen
	Cancel bool   `json:"cancel,omitempty"` // an operator asked to stop; the member restarts its node first
}

// hasHistoryOptions reports whether t, which may be nil, uses a field added in entry version 9.
func (t *Task) hasHistoryOptions() bool { return t != nil && (t.ReplaceHistory || t.KeepHistory) }

func (t *Task) usesGivenSnapshot() bool { return t != nil && t.Given }

// The kinds of backup content.
const (
	CopiesSnapshot = "snapshot" // nodeos' chain snapshot
	CopiesData     = "data"     // the node's data folder
)

// nextTaskSteps maps each step to the next, by the operation's kind. Where two are listed, the first is for a data
// backup, the second for a chain snapshot.
var nextTaskSteps = map[string]map[string][]string{
	KindBackup: {
		StepQueued: {StepValidate}, StepValidate: {StepPrepare, StepSnapshot},
		StepPrepare: {StepCopy}, StepCopy: {StepStore}, StepSnapshot: {StepStore},
	},
	KindRestore: {StepQueued: {StepValidate}, StepValidate: {StepFetch}, StepFetch: {StepReplace}},
	KindVerify:  {StepQueued: {StepValidate}, StepValidate: {StepCheck}},
	KindSweep:   {StepQueued: {StepValidate}, StepValidate: {StepSweep}},
	KindScan:    {StepQueued: {StepValidate}, StepValidate: {StepScan}},
}

// isRollOrTask reports whether an operation advances by StartNextStep and ReportOperation.
func (o Operation) isRollOrTask() bool { return o.Roll != nil || o.Task != nil }

// NextStep returns the step after the current one of a backup operation; "" if it is the last.
func (o Operation) NextStep() string {
	next := nextTaskSteps[o.Kind][o.Current().Name]
	switch {
	case o.Task == nil || len(next) == 0:
		return ""
	case len(next) > 1 && o.Task.Copies == CopiesSnapshot:
		return next[1]
	}
	return next[0]
}

// usesNodeData reports whether an operation reads or replaces a node's data. Only one such operation runs per node;
// otherwise the files from StepPrepare and those from StepCopy could be inconsistent.
func (o Operation) usesNodeData() bool {
	return o.Task != nil && (o.Kind == KindBackup || o.Kind == KindRestore)
}

// writesRepository reports whether an operation writes to a repository. Only one may write to it at a time.
func (o Operation) writesRepository() bool {
	return o.Task != nil && (o.Kind == KindBackup || o.Kind == KindSweep)
}

// conflictsWith reports whether two backup operations cannot run at the same time. A sweep excludes scans and
// other writers of its repository.
func (o Operation) conflictsWith(other Operation) bool {
	bothWrite := o.writesRepository() && other.writesRepository()
	scanAndSweep := (o.Kind == KindScan && other.Kind == KindSweep) || (o.Kind == KindSweep && other.Kind == KindScan)
	if o.Task.Repository == other.Task.Repository && (bothWrite || scanAndSweep) {
		return true
	}
	sameMember := o.Task.Member != "" && o.Task.Member == other.Task.Member
	return sameMember && o.usesNodeData() && other.usesNodeData()
}

// taskBlocker returns the operation that a new or queued backup operation has to wait for: a conflicting one that is
// running or was queued earlier.
func (s *State) taskBlocker(o Operation) (Operation, bool) {
	for _, other := range s.RunningOperations() {
		if other.Task == nil || other.ID == o.ID || (other.Current().Name == StepQueued && other.ID > o.ID) {
			continue
		}
		if o.conflictsWith(other) {
			return other, true
		}
	}
	return Operation{}, false
}

func (o Operation) busyError() error {
	return busyError("%s %d, at step %q", o.Kind, o.ID, o.Current().Name)
}

func busyError(format string, args ...any) error {
	return (&Refusal{ErrBusy.Rule, "another operation is under way", ErrBusy.Hint}).with(format, args...)
}

func checkTaskDeadline(e Entry, step string, deadline int64) error {
	maxDuration := int64(MaxTask)
	switch {
	case stepStopsNodes(step):
		maxDuration = MaxStopped
	case step == StepQueued:
		maxDuration = MaxWait
	case step == StepValidate:
		maxDuration = MaxStep
	}
	if deadline-maxDuration > e.At {
		return ErrDeadline.with("step %q can last at most %d ms", step, maxDuration)
	}
	return nil
}
