package spec

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"roundtable/fsm"
	"roundtable/internal/tomlfile"
)

const (
	// An action's attempt lasts until its block is irreversible, which takes three minutes without Savanna.
	defaultTimeout = 10 * time.Minute
	// A chunk of a block range may take longer, as long as it makes progress.
	rangeTimeout = time.Hour
	rangeStall   = 10 * time.Minute

	defaultRetries = 3
	defaultBackoff = 5 * time.Second
	defaultPiece   = 1000
	defaultMemory  = 1 << 30
)

var (
	memberName   = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$`)
	variableName = regexp.MustCompile(`^[A-Za-z_]\w*$`)
)

// readJob reads all sections. The result is only meaningful if the document has no error afterwards.
func readJob(id string, root table) Job {
	root.refuseUnknown()
	actions := root.sections("action")
	command := root.section("command")
	worker := root.section("worker")
	blocks := root.section("range")
	items := root.section("items")

	job := Job{Spec: fsm.JobSpec{ID: id, Kind: readKind(root), HasProgram: root.has("command")}}
	s := &job.Spec
	if s.HasProgram {
		job.Command = readCommand(command)
		s.Removes = len(job.Command.Remove) > 0
	}
	switch s.Kind {
	case fsm.JobAction:
		readActions(root, actions, s)
		root.refuse("an action has no blocks, files or items", "range", "items", "space")
		command.refuse("an action has no items", "remove")
		command.refuse("the command of an action prints data, not reports", "reports")
		if !s.HasProgram {
			root.refuse("only a command or a worker can use it", "params", "stall")
		}
	case fsm.JobWorker:
		s.Needs, s.Removes = readCapability(worker, id), worker.flag("removes")
		root.refuse("a worker job does not run on a member", "member", "holder")
	case fsm.JobCommand:
	}
	if root.has("range") {
		s.Range = readRange(blocks)
	}
	if s.HasProgram && job.Command.NoReports && (root.has("range") || root.has("items")) {
		command.fail("reports", "remove it", "a job with [range] or [items] needs reports")
	}
	s.Keep = items.millis("keep", 0, time.Second)
	s.Params = root.json("params", time.RFC3339Nano, false)
	if s.Params == "{}" {
		s.Params = ""
	}
	readSchedule(root, s)
	readAttempts(root, s)

	if refusal, ok := errors.AsType[*fsm.Refusal](s.Check()); ok {
		root.fail("", "shorten its data or params, or split the job", "%s", refusal.Message)
	}
	return job
}

func readKind(root table) fsm.JobKind {
	switch {
	case root.has("worker") && (root.has("action") || root.has("command")):
		root.fail("worker", "keep one of them", "cannot be combined with [action] or [command]")
	case root.has("worker"):
		return fsm.JobWorker
	case root.has("action"):
		return fsm.JobAction
	case !root.has("command"):
		root.fail("", "add an [action], [command] or [worker] section", "it does not say what to do")
	}
	return fsm.JobCommand
}

func readAttempts(root table, s *fsm.JobSpec) {
	s.Member, s.Holder = root.text("member"), root.flag("holder")
	root.refusePrivateKey("member", s.Member)
	if s.Member != "" && !memberName.MatchString(s.Member) {
		root.fail("member", "list them with: roundtable members", "is not a valid member name")
	}
	timeout := defaultTimeout
	stall := time.Duration(0)
	if s.HasRange() {
		timeout = rangeTimeout
		stall = rangeStall
	}
	s.Timeout, s.Stall = root.millis("timeout", timeout, time.Second), root.millis("stall", stall, 0)
	switch {
	case s.Stall >= s.Timeout && !root.has("stall"):
		s.Stall = 0
	case s.Stall > s.Timeout:
		root.fail("stall", "raise timeout, or lower stall", "is longer than the timeout of %s",
			time.Duration(s.Timeout)*time.Millisecond)
	case s.Stall > 0 && s.Stall < time.Second.Milliseconds():
		root.fail("stall", `"0s" turns it off`, "must be at least 1s")
	}
	s.Retries = int(root.number("retries", defaultRetries, 0, fsm.MaxJobRetries))
	s.Backoff = root.millis("backoff", defaultBackoff, 100*time.Millisecond)
	s.Space = root.size("space", 0, 0)
}

// shorten truncates an invalid value for a message. It redacts first, because a truncated key would not be recognized.
func shorten(text string) string { return fmt.Sprintf("%.40s", tomlfile.Printable(text)) }

func readCommand(t table) *Command {
	t.require("run", `["/usr/local/bin/report", "--daily"]`)
	return &Command{
		Run: readProgram(t, "run"), Remove: readProgram(t, "remove"), Env: readEnv(t),
		Read: readPaths(t, "read"), Write: readPaths(t, "write"),
		Memory: t.size("memory", defaultMemory, 1<<20), Output: t.size("output", 0, 1<<10),
		NoReports: t.has("reports") && !t.flag("reports"), AllowUnconfined: t.flag("allow_unconfined"),
	}
}

func readProgram(t table, key string) []string {
	const example = `["/usr/local/bin/report", "--daily"]`
	argv := t.stringList(key, example+"; there is no shell to split a string into arguments")
	if t.has(key) && (len(argv) == 0 || strings.TrimSpace(argv[0]) == "") {
		t.fail(key, "for example: "+key+" = "+example, "names no program")
	} else if len(argv) > 0 {
		checkPath(t, key, argv[0])
	}
	return argv
}

func readPaths(t table, key string) []string {
	paths := t.stringList(key, `["/srv/snapshots"]`)
	for _, path := range paths {
		checkPath(t, key, path)
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

func checkPath(t table, key, path string) {
	t.checkPathEnds(key, path)
	switch {
	case path == "":
		t.fail(key, "remove the empty string", "has an empty path")
	case path[0] == '~' || path[0] == '$':
		t.fail(key, "write the full path", "there is no shell to expand %q", path[:1])
	}
}

func readEnv(t table) map[string]string {
	const example = `for example: env = { PAIR = "eosusd" }`
	values, ok := t.values["env"].(map[string]any)
	if t.has("env") && !ok {
		t.fail("env", example, "must be a table of strings")
	}
	if len(values) == 0 {
		return nil
	}
	env := make(map[string]string, len(values))
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if !variableName.MatchString(name) { // do not quote it, since it may be NAME=SECRET
			t.fail("env", example, "a variable name may only contain letters, digits and '_'")
		}
		if env[name], ok = values[name].(string); !ok || strings.ContainsRune(env[name], 0) {
			t.fail("env."+name, "write it in quotes", "must be a string")
		}
	}
	return env
}

func readCapability(t table, id string) string {
	if !t.has("needs") {
		return id
	}
	needs := t.text("needs")
	if !fsm.IsValidJobName(needs) {
		t.fail("needs", fmt.Sprintf("use up to %d lowercase letters, digits, '-' or '_'", fsm.MaxJobID),
			"is not a valid name for an ability")
	}
	return needs
}

func readRange(t table) fsm.RangeSpec {
	r := fsm.RangeSpec{
		From: t.blocks("from", 1), To: t.blocks("to", 1),
		Piece:    t.number("piece", defaultPiece, 1, math.MaxUint32),
		Parallel: int(t.number("parallel", 1, 1, fsm.MaxParallel)),
	}
	if r.To != 0 {
		t.require("from", "1")
		if r.To < r.From {
			t.fail("to", "both ends are included; without to, the job follows the chain", "is less than from (%d)", r.From)
		}
	}
	return r
}
