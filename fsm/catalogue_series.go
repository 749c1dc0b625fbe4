package fsm

import "slices"

const (
	seriesSince     = 10
	backupCostSince = 11 // introduced BackupSeries.TestRestored and Retained

	keptTestRestoreSince = 12 // a test restore is remembered when a plain verification follows it
)

// BackupSeries is what the state remembers about the backups of one kind in one repository. It is needed because
// retention often removes a verified backup long before the next verification is due. Since version 10.
type BackupSeries struct {
	Repository string `json:"repository"`
	Copies     string `json:"copies"`
	Since      int64  `json:"since"`              // Unix ms; verifications are tracked from this time on
	Verified   int64  `json:"verified,omitempty"` // Unix ms: the latest verification among expired backups

	TestRestored int64 `json:"test_restored,omitempty"` // like Verified, for test restores. Since version 11
	// Retained is the repository's size after the last garbage collection, minus what the cataloged backups added, in
	// bytes. Most of it is data that newer backups share with removed ones. Since version 11.
	Retained int64 `json:"retained,omitempty"`
}

func (r BackupSeries) includes(b Backup) bool {
	return r.Repository == b.Repository && r.Copies == b.Copies
}

// recordSeries records an undamaged backup in its series, both when it is stored and when it expires.
func (s *State) recordSeries(b Backup, at int64) {
	if b.State != BackupDone || !s.useVersion(seriesSince) {
		return
	}
	s.Series = slices.Clone(s.Series)
	i := slices.IndexFunc(s.Series, func(r BackupSeries) bool { return r.includes(b) })
	if i < 0 {
		i = len(s.Series)
		s.Series = append(s.Series, BackupSeries{Repository: b.Repository, Copies: b.Copies, Since: max(at, 1)})
	}
	s.Series[i].Verified = max(s.Series[i].Verified, b.Verified)
	if b.Trial && s.useVersion(backupCostSince) {
		s.Series[i].TestRestored = max(s.Series[i].TestRestored, b.Verified)
	}
}

// keepTestRestore moves a backup's test restore to its series, since the backup has room for only one verification.
func (s *State) keepTestRestore(b Backup, at int64) {
	if s.useVersion(keptTestRestoreSince) {
		s.recordSeries(b, at)
	}
}

// recordRepositorySize records the size measured by garbage collection. Whatever the catalogue's backups do not account
// for is attributed to the data backups, if any, since they share far more than snapshots do.
func (s *State) recordRepositorySize(repository string, size int64) {
	for _, b := range s.Backups { // order does not matter for a sum
		if b.Repository == repository {
			size -= b.Of.Stored
		}
	}
	s.Series = slices.Clone(s.Series)
	for _, kind := range []string{CopiesData, CopiesSnapshot} {
		for i, r := range s.Series {
			if r.Repository == repository && r.Copies == kind {
				s.Series[i].Retained = max(size, 0)
				size = 0
			}
		}
	}
}

// pruneSeries drops the series with no backup left in the catalogue.
func (s *State) pruneSeries() {
	var kept []BackupSeries
	for _, r := range s.Series {
		for _, b := range s.Backups { // order does not matter for an existence check
			if r.includes(b) {
				kept = append(kept, r)
				break
			}
		}
	}
	s.Series = kept
}
