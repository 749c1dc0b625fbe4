package drill

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// jobsFolder is the name of the folder in which a manager looks for job files by default.
const jobsFolder = "jobs.d"

// JobsDir returns the folder of job files that all members share.
func (s *Sandbox) JobsDir() string { return filepath.Join(s.Dir, jobsFolder) }

// JobsDir returns the member's folder of job files. It starts out as a link to the sandbox's.
func (m *Member) JobsDir() string { return filepath.Join(m.Home, jobsFolder) }

// layJobs creates the shared folder and links each home to it. A link, unlike the setting jobs.dir, also suits a
// member that runs a release without jobs.
func (s *Sandbox) layJobs() error {
	if err := os.MkdirAll(s.JobsDir(), 0o700); err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	for _, m := range s.Members {
		if err := os.Symlink(s.JobsDir(), m.JobsDir()); err != nil && !errors.Is(err, fs.ErrExist) {
			return fmt.Errorf("drill: %w", err)
		}
	}
	return nil
}
