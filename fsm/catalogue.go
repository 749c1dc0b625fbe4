package fsm

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// Limits of the backup catalogue.
const (
	MaxBackups = 512
	maxDropped = 512 // removed backups that are remembered
)

// Backup is one entry of the catalogue. Since version 4.
type Backup struct {
	ID         string         `json:"id"`
	Copies     string         `json:"copies"`     // CopiesSnapshot or CopiesData
	Repository string         `json:"repository"` // its name in the members' configuration
	State      BackupState    `json:"state"`
	Of         BackupContents `json:"of,omitzero"`         // set once it is done
	Member     string         `json:"member,omitempty"`    // whose node was backed up
	Operation  uint64         `json:"operation,omitempty"` // the operation that created it; 0 if found in the repository
	Plan       string         `json:"plan,omitempty"`
	Created    int64          `json:"created"`            // Unix ms
	Ended      int64          `json:"ended,omitempty"`    // Unix ms
	Expires    int64          `json:"expires,omitempty"`  // Unix ms; 0: left to the retention policy
	Pinned     bool           `json:"pinned,omitempty"`   // never expires
	Verified   int64          `json:"verified,omitempty"` // Unix ms of the last successful verification
	Trial      bool           `json:"trial,omitempty"`    // the last verification included a test restore
	Suspect    bool           `json:"suspect,omitempty"`  // may share damaged data with another backup; cleared by a successful verification
	Fault      string         `json:"fault,omitempty"`    // why it failed, or what is damaged
	Why        string         `json:"why,omitempty"`      // why it expired
}

// BackupState is the state of a backup.
type BackupState string

// The states. Only a done backup may be restored or referenced by a newer one. Failed and expired are final: a sweep
// (garbage collection of a repository) may delete such a backup at any later time (docs/design/backups.md).
const (
	BackupRunning BackupState = "running"
	BackupDone    BackupState = "done"    // stored, read back and committed
	BackupDamaged BackupState = "damaged" // was done, then found damaged
	BackupFailed  BackupState = "failed"  // never complete; the next sweep deletes its remains
	BackupExpired BackupState = "expired" // the next sweep deletes it
)

// BackupContents describes the contents of a backup.
type BackupContents struct {
	ChainID  string `json:"chain_id"`
	First    uint32 `json:"first,omitempty"` // the first block in blocks.log; 0: no blocks
	Head     uint32 `json:"head"`
	HeadID   string `json:"head_id,omitempty"`
	HeadTime int64  `json:"head_time,omitempty"` // Unix ms
	LIB      uint32 `json:"lib,omitempty"`
	Version  string `json:"version,omitempty"` // of nodeos
	Files    int64  `json:"files"`
	Size     int64  `json:"size"`     // apparent size of its files in bytes
	Data     int64  `json:"data"`     // bytes, excluding sparse holes
	Stored   int64  `json:"stored"`   // bytes that it added to the repository
	Manifest string `json:"manifest"` // hash of the manifest object

	// Needs is Stored plus what a chain snapshot shares with earlier ones, which stays when those expire. It is 0 for
	// other backups. Since version 13.
	Needs int64 `json:"needs,omitempty"`
}

func (c BackupContents) check(chain string) error {
	negativeSize := c.Size < 0 || c.Data < 0 || c.Stored < 0 || c.Needs < 0
	switch {
	case !isSHA256(c.ChainID):
		return ErrBackup.with("malformed chain ID %q", clip(c.ChainID))
	case chain != "" && c.ChainID != chain:
		return ErrBackup.with("it belongs to chain %s, but the cluster is on chain %s", c.ChainID, chain)
	case c.Head == 0 || c.First > c.Head || c.LIB > c.Head:
		return ErrBackup.with("inconsistent block numbers: first %d, head %d, last irreversible %d", c.First, c.Head, c.LIB)
	case c.Files < 1 || negativeSize || c.HeadTime < 0:
		return ErrBackup.with("a count, size or time is out of range: %d files, %d bytes, head time %d",
			c.Files, c.Size, c.HeadTime)
	case !isSHA256(c.Manifest), c.HeadID != "" && !isSHA256(c.HeadID), len(c.Version) > maxNameLength:
		return ErrBackup.with("its manifest checksum, head block ID or version is malformed")
	}
	return nil
}

// DroppedBackup is a backup that was removed from the catalogue and its repository. A process that was frozen at the time may
// still write parts of it. The next sweep deletes those parts, and scans ignore them. Since version 4.
type DroppedBackup struct {
	ID         string `json:"id"`
	Repository string `json:"repository"`
}

// ShouldSweep reports whether a sweep should delete a backup's objects from a repository: the backup failed, expired or
// was dropped. known reports whether the catalogue lists or once listed it in any repository; an unknown backup may
// belong to another cluster.
//
// A sweep must use the state from the start of its step, or an earlier state, because a new backup that references the
// condemned backup's data may have started since.
func (s *State) ShouldSweep(repository, id string) (condemned, known bool) {
	if b, ok := s.Backups[id]; ok {
		return b.Repository == repository && b.failedOrExpired(), true
	}
	i := slices.IndexFunc(s.Dropped, func(d DroppedBackup) bool { return d.ID == id })
	return i >= 0 && s.Dropped[i].Repository == repository, i >= 0
}

func (b Backup) failedOrExpired() bool { return b.State == BackupFailed || b.State == BackupExpired }

func (s *State) wasDropped(id string) bool {
	return slices.ContainsFunc(s.Dropped, func(d DroppedBackup) bool { return d.ID == id })
}

// IsNewestBackup reports whether b is the newest completed backup of its kind in its repository. Retention never expires that
// one.
func (s *State) IsNewestBackup(b Backup) bool {
	for id, other := range s.Backups { // order does not matter for an existence check
		sameSeries := other.Repository == b.Repository && other.Copies == b.Copies
		newer := cmp.Or(cmp.Compare(other.Created, b.Created), cmp.Compare(id, b.ID)) > 0
		if id != b.ID && other.State == BackupDone && sameSeries && newer {
			return false
		}
	}
	return true
}

func (s *State) oldestRemovableBackup() (string, bool) {
	ids := slices.Collect(maps.Keys(s.Backups))
	ids = slices.DeleteFunc(ids, func(id string) bool { return !s.Backups[id].failedOrExpired() })
	if len(ids) == 0 {
		return "", false
	}
	return slices.MinFunc(ids, func(a, b string) int {
		return cmp.Or(cmp.Compare(s.Backups[a].Created, s.Backups[b].Created), cmp.Compare(a, b))
	}), true
}

// BackupRoom returns how many more backups fit into the catalogue. Failed and expired ones count as free space.
func (s *State) BackupRoom() int {
	room := MaxBackups
	for _, b := range s.Backups {
		if !b.failedOrExpired() {
			room--
		}
	}
	return room
}

// makeRoom drops the oldest failed or expired backup from a full catalogue, so that a permanently lost repository
// cannot block backups to other repositories. If the repository still exists, the next sweep finds the backup in
// Dropped.
func (s *State) makeRoom(e Entry) {
	if id, ok := s.oldestRemovableBackup(); ok && len(s.Backups) >= MaxBackups {
		s.dropBackup(e, id)
	}
}

func (s *State) dropBackup(e Entry, id string) {
	b := s.Backups[id]
	s.Backups = without(s.Backups, id)
	s.pruneSeries()
	s.Dropped = appendBounded(s.Dropped, DroppedBackup{id, b.Repository}, maxDropped)
	s.addHistory(e, "backup.dropped", b.Member, "%s, which had %s", id, b.State)
}

// maxBackupID bounds the id of a backup, in bytes.
const maxBackupID = 64

// isValidBackupID reports whether text is a valid backup id: lowercase letters, digits and '-', since it names objects
// and folders.
func isValidBackupID(text string) bool {
	return text != "" && len(text) <= maxBackupID && text[0] != '-' && !strings.ContainsFunc(text, func(r rune) bool {
		letter := r >= 'a' && r <= 'z'
		digit := r >= '0' && r <= '9'
		return !letter && !digit && r != '-'
	})
}

func withKey[V any](old map[string]V, key string, v V) map[string]V {
	next := make(map[string]V, len(old)+1)
	maps.Copy(next, old)
	next[key] = v
	return next
}
