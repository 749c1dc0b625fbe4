// Package spec reads job definitions: TOML files in jobs.d, or the same text sent through the API.
//
// Parse turns one definition into a Job, and Files keeps the replicated state in sync with a member's folder. Only
// fsm.JobSpec is replicated. A program, its arguments and its environment stay on the member that has the file.
package spec

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"path/filepath"
	"strings"

	"roundtable/fsm"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/textutil"
)

// MaxText is the maximum size of a definition, in bytes.
const MaxText = 64 << 10

const extension = ".toml"

// Job is a validated definition with all defaults filled in.
type Job struct {
	Spec    fsm.JobSpec
	Command *Command // nil unless Spec.HasProgram
	// Digest identifies the content, ignoring comments, layout, key order and the folder's path.
	Digest string
	// Flaw is why the schedule is refused as a new one, or nil. A job that already has it keeps running.
	Flaw *Error
}

// Command is a job's program, given as an absolute path or as a bare name to look up in PATH.
type Command struct {
	Run    []string // the program and its arguments
	Remove []string // likewise, for removing an expired item; may be empty
	Env    map[string]string
	Read   []string // additional absolute paths that it may read
	Write  []string // likewise for writing
	Memory uint64   // bytes
	Output uint64   // bytes per attempt; 0 means no limit

	NoReports bool `json:",omitempty"` // stdout is not parsed; omitempty preserves older files' digests
	// AllowUnconfined lets a host run the program even if it cannot keep it from the manager's keys.
	AllowUnconfined bool `json:",omitempty"`
}

// CheckConfinement returns an error if a host may not run the command. unconfined is why that host cannot confine
// commands, or "".
func (c *Command) CheckConfinement(unconfined string) error {
	if unconfined == "" || c.AllowUnconfined {
		return nil
	}
	return fmt.Errorf("this host cannot confine commands, and [command] lacks allow_unconfined = true: %s", unconfined)
}

// Parse parses the file for a new job with the given id. The command's relative paths, and arguments such as
// "./feed.py", are resolved against dir, the jobs folder. The error is an *Error.
func Parse(id string, text []byte, dir string) (Job, error) {
	job, err := parse(id, text, dir)
	if err := cmp.Or(err, job.Flaw); err != nil {
		return Job{}, err
	}
	return job, nil
}

func parse(id string, text []byte, dir string) (Job, *Error) {
	doc, err := decode(id, text)
	if err != nil {
		return Job{}, err
	}
	job := readJob(id, doc.root())
	if doc.err != nil {
		return Job{}, doc.err
	}
	job.Digest = job.digest()
	job.Flaw = doc.flaw
	if job.Command != nil {
		job.Command.resolve(dir)
	}
	return job, nil
}

// ParseRequest parses a definition sent through the API, which may name neither a program nor a key file outside the
// jobs folder. The error is an *Error; for a program it wraps fsm.ErrJobProgram.
func ParseRequest(id string, text []byte) (fsm.JobSpec, error) {
	doc, err := decode(id, text)
	if err != nil {
		return fsm.JobSpec{}, err
	}
	root := doc.root()
	if root.has("command") {
		root.fail("command", fsm.ErrJobProgram.Hint, "a job that runs a program cannot be added through the API")
		doc.err.rule = fsm.ErrJobProgram
		return fsm.JobSpec{}, doc.err
	}
	spec := readJob(id, root).Spec
	for _, name := range KeyFiles(spec) {
		if strings.Contains(name, "/") || strings.HasPrefix(name, ".") {
			root.fail("action.key_file", `put the key into jobs.d on each member, and write its name, such as "claim.key"`,
				"must be a plain file name in a job that is added through the API")
		}
	}
	if err := cmp.Or(doc.err, doc.flaw); err != nil {
		return fsm.JobSpec{}, err
	}
	return spec, nil
}

// KeyFiles returns the key files that a job refers to, exactly as written.
func KeyFiles(job fsm.JobSpec) (files []string) {
	for _, a := range job.Actions() {
		for _, s := range a.Signers() {
			files = append(files, s.KeyFile)
		}
	}
	return files
}

// Path resolves a path in a definition, such as an action's key file, against the jobs folder.
func Path(dir, path string) string {
	if filepath.IsAbs(path) {
		return filepath.Clean(path)
	}
	return fsutil.PathInFile(dir, cmp.Or(path, ".")).Path
}

// digest must stay the same for an unchanged file, because members running different versions compare it.
func (j Job) digest() string {
	const legacyOutputLimit = 16 << 20
	if j.Command != nil {
		j.Command = new(*j.Command)
		j.Command.Output = cmp.Or(j.Command.Output, legacyOutputLimit)
	}
	canonical, _ := textutil.StableJSON([]any{j.Spec, j.Command}) // these types always encode
	sum := sha256.Sum256(canonical)
	return hex.EncodeToString(sum[:8])
}

// resolve makes the command's paths absolute. An argument may be any text, such as a line of shell, so only the dot of
// its leading "./" is replaced.
func (c *Command) resolve(dir string) {
	for _, argv := range [][]string{c.Run, c.Remove} {
		for i, arg := range argv {
			switch {
			case i == 0 && strings.Contains(arg, "/"):
				argv[i] = Path(dir, arg)
			case strings.HasPrefix(arg, "./") && arg != "./":
				argv[i] = Path(dir, ".") + strings.TrimPrefix(arg, ".")
			}
		}
	}
	for _, paths := range [][]string{c.Read, c.Write} {
		for i, path := range paths {
			paths[i] = Path(dir, path)
		}
	}
}

// Error describes why a definition was rejected. It never quotes a private key or the value of an environment variable.
type Error struct {
	File  string // without its folder
	Line  int    // 0 if no single line is at fault
	Key   string // such as "action.permission"; "" for the file as a whole
	Cause string
	Hint  string

	rule error
}

// Error returns the file, line, key, cause and hint.
func (e *Error) Error() string { return hint.Format(e.Message(), e.Hint) }

// Message is Error without the hint.
func (e *Error) Message() string {
	where := e.File
	if e.Line > 0 {
		where = fmt.Sprintf("%s:%d", e.File, e.Line)
	}
	return where + ": " + e.keyAndCause()
}

// Unwrap returns the fsm rule that the definition violates, if any.
func (e *Error) Unwrap() error { return e.rule }

// fault returns the error as the state stores it.
func (e *Error) fault() fsm.FileFault {
	problem := hint.Format(e.keyAndCause(), e.Hint)
	if e.Line > 0 {
		problem = fmt.Sprintf("line %d: %s", e.Line, problem)
	}
	return fsm.FileFault{File: e.File, Problem: problem}
}

func (e *Error) keyAndCause() string {
	if e.Key == "" {
		return e.Cause
	}
	return e.Key + ": " + e.Cause
}
