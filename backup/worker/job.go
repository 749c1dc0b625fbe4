package worker

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"roundtable/backup"
	"roundtable/backup/record"
	"roundtable/backup/store"
	"roundtable/internal/hint"
)

// The kinds of job.
const (
	DoBackup   = "backup"   // store Source; with Source.Ahead, only what can be read while the node runs
	DoReadback = "readback" // read back and verify what a backup has stored
	DoCommit   = "commit"
	DoFinish   = "finish"  // DoReadback and then DoCommit, on the same connections
	DoRestore  = "restore" // into Folder
	DoVerify   = "verify"
	DoSweep    = "sweep"
	// DoList sends a Line.Info or Line.Damaged for each committed backup. If any is damaged, it fails with CodeDamaged.
	DoList  = "list"
	DoInfo  = "info"
	DoReady = "ready" // check that a backup of the chain in Source.Meta could be stored
	// DoProve checks the backups in IDs, whose origin is unknown, without reading them in full. It sends a Line.Info or
	// Line.Damaged for each.
	DoProve = "prove"
	DoImage = "image" // build an image of Source in Folder (see backup.Image); needs no repository
	// DoRules checks whether a lifecycle rule endangers backups, and sends a Line.Deletion if it can tell.
	DoRules = "rules"
	// DoFindRecords sends a Line.Records.
	DoFindRecords = "find records"
	DoPutRecord   = "put record"
)

// Job is a worker's task, as one JSON object. It contains secrets, so it must only be passed on stdin.
type Job struct {
	Do         string         `json:"do"`
	Repository Repository     `json:"repository"`
	ID         string         `json:"id,omitempty"` // the backup's ID
	IDs        []string       `json:"ids,omitempty"`
	Source     *backup.Source `json:"source,omitempty"`
	Folder     string         `json:"folder,omitempty"`
	Names      bool           `json:"names,omitempty"` // DoList sends only IDs, which is fast at any backup size
	Keep       *backup.Keep   `json:"keep,omitempty"`
	Create     bool           `json:"create,omitempty"` // create the repository if the store is empty
	Parallel   int            `json:"parallel,omitempty"`
	Cache      string         `json:"cache,omitempty"`  // see backup.Options
	Memory     int64          `json:"memory,omitempty"` // raises the Go runtime's memory limit, in bytes
	Outage     time.Duration  `json:"outage,omitempty"` // see store.Options
	Reserve    int64          `json:"reserve,omitempty"`
	Record     *RecordJob     `json:"record,omitempty"`

	// manifest checksums from the cluster's catalogue: see backup.Options
	Manifests map[string]string `json:"manifests,omitempty"`
}

// Repository is the location of a repository, with its credentials and keys.
type Repository struct {
	URL        string   `json:"url"`
	Env        []string `json:"env,omitempty"`        // NAME=value, the credentials
	Key        string   `json:"key,omitempty"`        // contents of an age identity file
	Recipients []string `json:"recipients,omitempty"` // in addition to those derived from Key
	Upload     int64    `json:"upload,omitempty"`     // bytes per second; 0: no limit
	Download   int64    `json:"download,omitempty"`
}

// Line is one line of a worker's stdout. Exactly one field is set.
type Line struct {
	Progress *backup.Progress `json:"progress,omitempty"`
	Say      string           `json:"say,omitempty"`     // a log message about a retry
	Info     *backup.Info     `json:"info,omitempty"`    // the backup, or one element of a list
	Damaged  *Failure         `json:"damaged,omitempty"` // in a list: a backup whose manifest cannot be read
	Warning  *Failure         `json:"warning,omitempty"` // for the log: an error that did not abort the job
	Swept    *backup.Swept    `json:"swept,omitempty"`
	Failed   *Failure         `json:"failed,omitempty"`

	Deletion *store.DeletionFinding `json:"deletion,omitempty"`
	Records  *record.Found          `json:"records,omitempty"`
}

// Failure is a backup or store error, serialized for the pipe. errors.Is still matches package backup's sentinel
// errors, and errors.As still finds a *backup.Damage.
type Failure struct {
	Code    string   `json:"code"` // from the codes table, or a store.Code
	Text    string   `json:"text"`
	Hint    string   `json:"hint,omitempty"`
	Objects []string `json:"objects,omitempty"` // the damaged objects
	Files   []string `json:"files,omitempty"`   // the files that need them
	Backup  string   `json:"backup,omitempty"`
}

// Codes of a *backup.Damage. CodeExchanged also matches backup.ErrExchanged.
const (
	CodeDamaged   = "damaged"
	CodeExchanged = "exchanged"
)

var codes = []struct {
	err        error
	code, hint string
}{
	{backup.ErrNoRepository, "no_repository", "check the URL; the first backup creates the repository"},
	{backup.ErrNotEmpty, "not_empty", "a repository needs a bucket, folder or prefix of its own"},
	{backup.ErrKey, "key",
		"set encryption_key_file to the key that the repository was created with; no other key can read it"},
	{backup.ErrNewer, "newer", "upgrade roundtable on this member first"},
	{backup.ErrNoBackup, "no_backup",
		"`roundtable backup list` shows the known backups; `roundtable backup scan` finds others"},
	{backup.ErrChanged, "changed", "check whether another process writes to the node's data folder"},
	{backup.ErrChain, "chain", "use a separate repository for each chain"},
	{backup.ErrFolder, "folder", "empty the folder, or name another one"},
	{backup.ErrSource, "source", "the node's data folder holds no chain"},
	{backup.ErrExchanged, CodeExchanged, "somebody else has write access to the repository: change its credentials, " +
		"restore another backup, and make a new one"},
	{backup.ErrExists, "exists", ""},
	{backup.ErrNotFound, "not_found", "`roundtable backup verify` lists what is damaged"},
}

// Error returns the text with its hint.
func (f *Failure) Error() string { return hint.Format(f.Text, f.Hint) }

// Is matches the backup package's sentinel error for f.Code.
func (f *Failure) Is(target error) bool {
	for _, c := range codes {
		if c.code == f.Code {
			return c.err == target
		}
	}
	return false
}

// As converts the failure to a *backup.Damage, if it was one.
func (f *Failure) As(target any) bool {
	d, ok := target.(**backup.Damage)
	if !ok || (f.Code != CodeDamaged && f.Code != CodeExchanged) {
		return false
	}
	*d = &backup.Damage{Backup: f.Backup, Objects: f.Objects, Files: f.Files, Err: errors.New(f.Text)}
	return true
}

// ReadLine reads a line of a worker's stdout.
func ReadLine(text []byte) (l Line, err error) {
	if err := json.Unmarshal(text, &l); err != nil {
		return Line{}, fmt.Errorf("worker: invalid output line: %w", err)
	}
	return l, nil
}
