package wire

import "roundtable/fsm"

// Backup is an entry in the backup catalog. Fields that are not known yet are omitted.
type Backup struct {
	ID          string          `json:"id"`
	Kind        string          `json:"kind"` // data, snapshot
	Repository  string          `json:"repository"`
	State       fsm.BackupState `json:"state"`
	Member      string          `json:"member,omitempty"`    // the member whose node was backed up
	Operation   string          `json:"operation,omitempty"` // the operation that made it; omitted if a scan found it
	Plan        string          `json:"plan,omitempty"`
	Created     string          `json:"created"`
	Ended       string          `json:"ended,omitempty"`
	Seconds     float64         `json:"seconds"` // elapsed time
	ChainID     string          `json:"chain_id,omitempty"`
	First       uint32          `json:"first,omitempty"` // the first block in blocks.log
	Head        uint32          `json:"head,omitempty"`
	HeadID      string          `json:"head_id,omitempty"`
	HeadAt      string          `json:"head_at,omitempty"`
	LIB         uint32          `json:"lib,omitempty"`
	NodeVersion string          `json:"node_version,omitempty"`
	Files       int64           `json:"files,omitempty"`
	Size        int64           `json:"size,omitempty"`   // apparent size of the files, in bytes
	Data        int64           `json:"data,omitempty"`   // Size without the holes of sparse files
	Stored      int64           `json:"stored,omitempty"` // bytes added to the repository
	Manifest    string          `json:"manifest,omitempty"`
	Expires     string          `json:"expires,omitempty"` // if omitted, only the repository's retention applies
	Pinned      bool            `json:"pinned,omitempty"`
	Verified    string          `json:"verified,omitempty"` // time of the last successful verification
	Trial       bool            `json:"trial,omitempty"`    // that verification also ran a node on the backup
	Suspect     bool            `json:"suspect,omitempty"`  // may share damaged data with another backup
	Fault       string          `json:"fault,omitempty"`    // why it failed, or what is damaged
	Why         string          `json:"why,omitempty"`      // why it expired
}

// BackupStanding summarizes the backups of one kind in one repository. A good backup is neither damaged nor suspect.
type BackupStanding struct {
	Repository string   `json:"repository"`
	Kind       string   `json:"kind"`                // data, snapshot
	Last       string   `json:"last,omitempty"`      // id of the newest good backup
	LastAt     string   `json:"last_at,omitempty"`   // when it finished
	AgeSeconds float64  `json:"age_seconds"`         // its age; -1 if there is none
	Verified   string   `json:"verified,omitempty"`  // when a good backup was last verified
	Good       int      `json:"good"`                // number of good backups
	Suspect    int      `json:"suspect,omitempty"`   // number of backups that may share the damage of another
	Stored     int64    `json:"stored"`              // bytes that these backups use in the repository
	Running    []string `json:"running,omitempty"`   // ids
	Damaged    []string `json:"damaged,omitempty"`   // ids
	Failed     string   `json:"failed,omitempty"`    // id of a backup that failed after Last
	Fault      string   `json:"fault,omitempty"`     // why it failed
	Operation  string   `json:"operation,omitempty"` // the failed backup's operation
}

// BackupPatch is the body of PATCH /cluster/backups/:id. Shortening a backup's retention requires the admin role.
type BackupPatch struct {
	Pinned  *bool   `json:"pinned,omitempty"`
	Expires *string `json:"expires,omitempty"` // a time, a duration from now, or "" for the repository's retention
}

// BackupSet is the response to PATCH and DELETE /cluster/backups/:id.
type BackupSet struct {
	Index  uint64 `json:"index"`
	Backup Backup `json:"backup"`
}

// BackupRequest is the body of POST /cluster/backup. It documents the fields shared by the request types below.
type BackupRequest struct {
	Kind       string `json:"kind"`                 // data, snapshot
	Member     string `json:"member,omitempty"`     // default: the standby least needed for production
	Repository string `json:"repository,omitempty"` // default: backup.repository in config.toml
	Keep       string `json:"keep,omitempty"`       // default: only the repository's retention applies
	Limit      string `json:"limit,omitempty"`      // time limit per step; default: as configured
	Queue      string `json:"queue,omitempty"`      // how long to wait for another operation; default: do not wait

	AcceptDowntime bool `json:"accept_downtime,omitempty"` // allow stopping a node that has no substitute
}

// RestoreRequest is the body of POST /cluster/backups/:id/restore.
type RestoreRequest struct {
	Member string `json:"member"` // the member whose node's data is replaced
	Limit  string `json:"limit,omitempty"`
	Queue  string `json:"queue,omitempty"`

	// ReplaceHistory sets the node's block log and state history aside even if they are compatible with the backup.
	ReplaceHistory bool `json:"replace_history,omitempty"`
	// AcceptHistoryLoss allows a backup that is incompatible with the node's history (Member.History).
	AcceptHistoryLoss bool `json:"accept_history_loss,omitempty"`
}

// SnapshotRestoreRequest is the body of POST /cluster/members/:id/restore. See RestoreRequest for the shared fields.
type SnapshotRestoreRequest struct {
	Snapshot string `json:"snapshot"`         // a URL, or an absolute path on the member's host
	SHA256   string `json:"sha256,omitempty"` // checksum of the file before unpacking
	Limit    string `json:"limit,omitempty"`
	Queue    string `json:"queue,omitempty"`

	ReplaceHistory    bool `json:"replace_history,omitempty"`
	AcceptHistoryLoss bool `json:"accept_history_loss,omitempty"`
	AcceptDowntime    bool `json:"accept_downtime,omitempty"` // allow stopping the only node while it is producing
}

// VerifyRequest is the body of POST /cluster/backups/:id/verify.
type VerifyRequest struct {
	Member string `json:"member,omitempty"`
	Trial  bool   `json:"trial,omitempty"` // also start a node on the backup, in a scratch folder
	Limit  string `json:"limit,omitempty"`
	Queue  string `json:"queue,omitempty"`
}

// SweepRequest is the body of POST /cluster/backups/sweep.
type SweepRequest struct {
	Repository string `json:"repository,omitempty"`
	Member     string `json:"member,omitempty"`
	Unknown    bool   `json:"unknown,omitempty"` // also remove uncataloged data; requires the admin role
	Limit      string `json:"limit,omitempty"`
	Queue      string `json:"queue,omitempty"`
}

// ScanRequest is the body of POST /cluster/backups/scan.
type ScanRequest struct {
	Repository string `json:"repository,omitempty"`
	Member     string `json:"member,omitempty"`
	Limit      string `json:"limit,omitempty"`
	Queue      string `json:"queue,omitempty"`
}
