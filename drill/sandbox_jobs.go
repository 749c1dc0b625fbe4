package drill

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"roundtable/internal/hint"
)

// jobsFolder is the name of the folder in which a manager looks for job files by default.
const jobsFolder = "jobs.d"

// JobsDir returns the folder of job files that all members share.
func (s *Sandbox) JobsDir() string { return filepath.Join(s.Dir, jobsFolder) }

// JobsDir returns the member's folder of job files. It starts out as a link to the sandbox's folder.
func (m *Member) JobsDir() string { return filepath.Join(m.Home, jobsFolder) }

// setUpJobs creates the shared folder and links each home to it. Unlike the jobs.dir setting, a link also works with
// releases that predate jobs.
func (s *Sandbox) setUpJobs() error {
	if err := os.MkdirAll(s.JobsDir(), 0o700); err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	for _, m := range s.Managers() {
		if err := os.Symlink(s.JobsDir(), m.JobsDir()); err != nil && !errors.Is(err, fs.ErrExist) {
			return fmt.Errorf("drill: %w", err)
		}
	}
	return nil
}

// Example jobs, used in the sandbox's startup message and in soak tests. exampleAction works only on the stand-in's
// chain, which has the contract and the key that it needs.
const (
	exampleAction = `every = "5s"

[action]
account = "eosio.token"
name = "transfer"
permission = "%[1]s@%[2]s"
key_file = %[3]q
data = { from = "%[1]s", to = "alice", quantity = "0.0001 SYS", memo = "" }
`
	exampleCommand = `every = "5s"

[command]
run = ["date"]
allow_unconfined = true # a sandbox has no real keys, and must work without Landlock
`
)

// exampleJobs returns the example job files that work on this chain, by name.
func (s *Sandbox) exampleJobs() map[string]string {
	jobs := map[string]string{"date": exampleCommand}
	if s.simulated() {
		jobs["pay"] = fmt.Sprintf(exampleAction, s.Producer, jobPermission, filepath.Base(s.JobKeyFile()))
	}
	return jobs
}

// suggestJob writes an example job file, and returns the commands that add the job to the cluster and show it.
func (s *Sandbox) suggestJob() ([]string, error) {
	name := "date"
	if s.simulated() {
		name = "pay"
	}
	file := filepath.Join(s.Dir, name+".toml")
	if err := os.WriteFile(file, []byte(s.exampleJobs()[name]), 0o600); err != nil {
		return nil, fmt.Errorf("drill: %w", err)
	}
	add := "roundtable job add " + hint.Quote(file)
	if !s.simulated() { // command jobs can only be added through the jobs folder
		add = "cp " + hint.Quote(file) + " " + hint.Quote(s.JobsDir())
	}
	return []string{add, "roundtable job show " + name}, nil
}
