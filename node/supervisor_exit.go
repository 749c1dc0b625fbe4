package node

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"roundtable/node/nodelog"
)

// Cause is the reason why a nodeos exited.
type Cause string

// The causes, derived from the exit code or signal and, for ambiguous codes, the last output lines.
const (
	CauseClean          Cause = "clean"           // code 0
	CauseStopBlock      Cause = "stop_block"      // code 0 or 254: it reached terminate-at-block
	CauseDiskFull       Cause = "disk_full"       // also code 0: resource_monitor stopped it (fact 15)
	CauseOutOfMemory    Cause = "out_of_memory"   // code 0 or 1: chain-state-db-size-mb is too small
	CauseNoMemory       Cause = "no_memory"       // code 254: the host is out of memory
	CauseDirty          Cause = "dirty"           // code 2 with the dirty-flag message: replay needed
	CauseInUse          Cause = "in_use"          // like CauseDirty, but the data is fine: another process has it open (fact 11)
	CauseManagement     Cause = "management"      // code 5: --print-build-info and the like
	CauseConfig         Cause = "config_error"    // code 254, with a message about an option
	CausePortInUse      Cause = "port_in_use"     // code 254
	CauseNoAddress      Cause = "no_address"      // code 254: a listen address does not exist on this host
	CauseBadSigner      Cause = "bad_signer"      // code 254: a signature-provider does not parse or match
	CauseCorruptState   Cause = "corrupt_state"   // code 254: state/shared_memory.bin or state/chain_head.dat is damaged
	CauseOtherBuild     Cause = "other_build"     // code 254: the state was written by a build with another format
	CauseCorruptBlocks  Cause = "corrupt_blocks"  // code 254: blocks.log or its index is damaged
	CauseTornHistory    Cause = "torn_history"    // code 0 or 254: the state history ends before the state's block (fact 69)
	CauseReplayRequired Cause = "replay_required" // code 254: fork_db.dat or chain_head.dat is missing
	CauseReplayRefused  Cause = "replay_refused"  // code 254: no full blocks.log (fact 19)
	CauseBadSnapshot    Cause = "bad_snapshot"    // code 254
	CauseGenesis        Cause = "genesis"         // code 254: the genesis is missing or for another chain
	CauseSafetyFile     Cause = "safety_file"     // code 254: finalizers/safety.dat is corrupt (fact 38)
	CauseKilled         Cause = "killed"          // SIGKILL, from the manager or the kernel's OOM killer
	CauseTerminated     Cause = "terminated"      // SIGTERM before nodeos installed its handlers; the data is intact
	CauseSIGBUS         Cause = "sigbus"          // the file system under the mapped state is full
	CauseSIGSEGV        Cause = "sigsegv"         // corrupt state, or a bug
	CauseSIGPIPE        Cause = "sigpipe"         // stderr was closed; the state was written first
	CauseSignal         Cause = "signal"          // any other signal
	CauseStartTimeout   Cause = "start_timeout"   // no output for too long before HTTP came up (fact 21); killed
	CauseStopTimeout    Cause = "stop_timeout"    // SIGTERM had no effect in time; killed
	CauseCannotStart    Cause = "cannot_start"    // no process was created
	CauseCannotLoad     Cause = "cannot_load"     // code 1, 126 or 127: the loader or a wrapper's shell cannot run the program
	CauseVotesLost      Cause = "votes_lost"      // not started: the node's vote record is missing or was replaced
	CauseNoChain        Cause = "no_chain"        // not started: nodeos would start its default chain
	CauseNoConfig       Cause = "no_config"       // not started: the node has no configuration yet
	CauseSignerAway     Cause = "signer_away"     // not started: an external signer's keys are not known yet
	CauseNotMounted     Cause = "not_mounted"     // not started: a file system with the node's data is missing
	CauseUnknown        Cause = "unknown"

	causeOversized Cause = "state_too_large" // code 254: state file enlarged beyond host memory (fact 80)
)

// Exit describes how a nodeos process exited.
type Exit struct {
	Cause   Cause          `json:"cause"`
	Code    int            `json:"code"`   // exit code, -1 if killed by a signal or never started
	Signal  syscall.Signal `json:"signal"` // 0 if it exited
	Detail  string         `json:"detail"` // the relevant line, masked; "" if none
	Lines   []string       `json:"lines"`  // the last lines of that run, masked
	At      time.Time      `json:"at"`
	Ran     time.Duration  `json:"ran"`
	Suspect bool           `json:"suspect"` // the state on disk is or may be dirty
	Asked   bool           `json:"asked"`   // requested by Stop, Restart or shutdown

	up          bool          // the node had come up
	upFor       time.Duration // uptime
	rebuildTime time.Duration // time spent loading a snapshot or replaying; 0 after a normal start
	held        *HeldError    // why no process was created
}

// HeldError is returned by Config.Prepare for a node that must not start yet. The supervisor keeps the node down,
// without using up the crash budget, and starts it once the condition clears.
type HeldError struct {
	Cause Cause
	Text  string        // the reason
	Why   func() string // returns the current reason, or "" if the node may start
	// Gone blocks until the reason may have cleared or ctx ends. If nil, Why is polled every 2 s.
	Gone func(ctx context.Context)
}

// Error returns the reason.
func (e *HeldError) Error() string { return e.Text }

// String returns one line for an operator.
func (e Exit) String() string {
	s := fmt.Sprintf("%s (code %d)", e.Cause, e.Code)
	if e.Signal != 0 {
		s = fmt.Sprintf("%s (signal %d, %s)", e.Cause, int(e.Signal), e.Signal)
	}
	if e.Detail != "" {
		s += ": " + e.Detail
	}
	return s
}

// AtStart reports whether the node failed during startup: no process was created, or nodeos refused to start. Code 254
// alone is not enough: nodeos exits with it for any exception, even after days.
func (e Exit) AtStart() bool {
	refused := e.Code == 254 && !e.up
	return e.Cause == CauseCannotStart || e.Cause == CauseVotesLost || e.Cause == CauseNoChain || refused
}

// Dirty reports whether nodeos found its database dirty: exit code 2 with the matching message, while no other process
// had the data open. A second nodeos on a live data directory exits in the same way, because the flag is set while the
// first one runs. That case is reported as CauseInUse instead. Roundtable detects it with its directory lock, which
// excludes other managers, and by looking for processes that have the chain's files open or locked. A configuration
// error has code 254 and is never dirty.
func (e Exit) Dirty() bool { return e.Cause == CauseDirty && e.Code == 2 }

// Damaged reports whether nodeos cannot load its data, so that replacing the data may help. It is a precondition for
// all three repairs: rebuilding from a chain snapshot, replaying and restoring automatically.
func (e Exit) Damaged() bool {
	switch e.Cause {
	case CauseDirty, CauseCorruptState, CauseCorruptBlocks, CauseOtherBuild, CauseReplayRequired, CauseReplayRefused,
		CauseTornHistory, causeOversized:
		return true
	}
	return e.Cause == CauseStartTimeout && e.Suspect // fact 21
}

// damagedAfterRebuild reports damage that appeared after a rebuild had brought the node up. The next rebuild is subject
// to the crash budget, since it may not help either.
func (e Exit) damagedAfterRebuild() bool {
	return e.Cause == CauseTornHistory && e.up && e.rebuildTime > 0
}

// StateMayBeSound reports whether the state may be intact because the fault lies with the program, the host or the
// block log. A replay would delete the state, whereas the other repairs only set it aside.
func (e Exit) StateMayBeSound() bool {
	return e.Cause == CauseOtherBuild || e.Cause == CauseCorruptBlocks || e.Cause == causeOversized
}

// External reports whether the host or one of its users stopped the node or kept it from starting. Such an exit says
// nothing about the node's version or configuration.
func (e Exit) External() bool {
	switch e.Cause {
	case CauseKilled, CauseTerminated, CauseClean, CauseInUse, CauseNoAddress, CauseSignerAway:
		return true
	}
	return e.causedByFullDisk()
}

// Hint is the suggested remedy, "" if none is known.
func (e Exit) Hint() string { return e.Cause.hint() }

func (c Cause) hint() string { return hints[c] }

const cannotLoadHint = "install the missing library or program, or a nodeos that was built for this system, " +
	"and check its path and permissions"

var hints = map[Cause]string{
	CauseStopBlock: "to continue, raise or remove terminate-at-block in the config template or node.args, " +
		"then start the node",
	CauseDiskFull: "free space on the file system of nodeos' data, or prune its block log; see the manual, " +
		"Save disk space",
	CauseOutOfMemory: "the state database is full: raise chain-state-db-size-mb, " +
		"using the command shown by roundtable status",
	causeOversized: "nodeos never shrinks its state file: add swap, " +
		"or run roundtable backup restore --snapshot FILE",
	CauseNoMemory: "the host has no memory left for nodeos: add memory or swap, or use database-map-mode = mapped",
	CauseDirty:    "the state needs --replay-blockchain or a chain snapshot",
	CauseInUse: "another nodeos is using this data: the node starts once that process exits; " +
		"never start a replay while it runs",
	CauseConfig:    "the config template or node.args is wrong: the message names the option",
	CausePortInUse: "another process is using that port: stop it, or change node.http or node.p2p",
	CauseNoAddress: "this host does not have that address: bring its interface or VPN up, or change node.p2p",
	CauseBadSigner: "a signature-provider line of the config template is malformed",
	CauseCorruptState: "the state is damaged: restore a chain snapshot (roundtable backup restore --snapshot), " +
		"or start with --replay-blockchain",
	CauseOtherBuild: "this build of nodeos cannot read the state that another build wrote: " +
		"the node has to start from a chain snapshot, which \"roundtable upgrade TAG --snapshot\" creates; " +
		"or downgrade to the previous version",
	CauseCorruptBlocks:  "blocks.log or blocks.index is damaged: repair it with spring-util block-log, or restore a backup",
	CauseTornHistory:    "the state history ends before the state's block: rebuild the state from a snapshot that the history covers",
	CauseReplayRequired: "start with --replay-blockchain, or restore a chain snapshot (roundtable backup restore --snapshot)",
	CauseReplayRefused:  "blocks.log is missing or does not begin at block 1: restore a chain snapshot (roundtable backup restore --snapshot)",
	CauseBadSnapshot:    "the snapshot is missing, damaged, or of a version that this nodeos cannot read: use another one",
	CauseGenesis:        "remove --genesis-json, or supply this chain's genesis file",
	CauseSafetyFile:     "finalizers/safety.dat is damaged; never copy one from another machine, ask before removing it",
	CauseKilled:         "if nobody sent SIGKILL, look for the kernel's OOM killer in dmesg",
	CauseSIGBUS:         "most likely the file system that holds the state is full",
	CauseSIGSEGV:        "the state may be damaged: restore a chain snapshot (roundtable backup restore --snapshot), or start with --replay-blockchain",
	CauseStartTimeout:   "shared_memory.bin may be truncated: start with --replay-blockchain, or raise the start timeout",
	CauseStopTimeout:    "nodeos had to be killed, so the next start needs a replay; raise node.stop_timeout",
	CauseVotesLost:      "put finalizers/safety.dat back where it was, or give the node a new finalizer key; see the manual, Lost record of votes",
	CauseNoChain:        "run roundtable backup restore --snapshot FILE, or set the chain's genesis in [bootstrap]",
	CauseNotMounted:     "mount that file system, and restart the service; see the manual, nodeos is down",
	CauseCannotLoad:     cannotLoadHint,
	CauseUnknown:        "unknown cause: read nodeos' message; if it points to a problem with the data, run roundtable backup restore --snapshot FILE",
	CauseCannotStart:    "check the program's path, permissions and arguments: node.path and node.args, or the version's run.toml",
}

// exitPatterns distinguish the causes of one exit code by the last lines; the first match wins.
var exitPatterns = []struct {
	code  int
	text  string
	cause Cause
}{
	{0, "Gracefully shutting down, exceeded file system configured threshold", CauseDiskFull},
	{0, "Database has reached an unsafe level of usage", CauseOutOfMemory},
	{0, "reached configured maximum block", CauseStopBlock},
	{0, "Reached configured maximum block", CauseStopBlock}, // up to Leap 4
	{0, "state_history_write_exception", CauseTornHistory},
	{1, "database memory exhausted", CauseOutOfMemory},
	{1, "bad alloc", CauseOutOfMemory},
	{2, "database dirty flag set", CauseDirty},
	{2, "Database dirty flag set", CauseDirty}, // printed by appbase, and logged by older versions
	{254, "not greater than chain head", CauseStopBlock},
	{254, "Address already in use", CausePortInUse},
	{254, "bind: Cannot assign requested address", CauseNoAddress},
	{254, "Malformed signature provider", CauseBadSigner},
	{254, "without a full block log", CauseReplayRefused},
	{254, "genesis state could not be found in the blocks log", CauseReplayRefused},
	{254, "corrupted finalizer safety persistence file", CauseSafetyFile},
	{254, "std::bad_alloc", CauseNoMemory},
	{254, "Cannot allocate memory", CauseNoMemory},
	{254, "Failed to map database", CauseNoMemory},
	{254, "Failed to mlock database", CauseNoMemory},
	{254, "Could not gain write access to the shared memory file", CauseInUse},
	{254, "Database incompatible", CauseOtherBuild},
	{254, "state database version", CauseOtherBuild}, // ... is incompatible, or ... pre-dates versioning
	{254, "format not compatible with this version of chainbase", CauseOtherBuild},
	{254, "Error reading `chain_head.dat` file", CauseOtherBuild},
	{254, "`chain_head.dat` seems to be corrupted", CauseCorruptState},
	{254, "does not match chainbase revision", CauseCorruptState},
	{254, "cannot set revision while there is an existing undo stack", CauseCorruptState}, // fact 78
	{254, "is inconsistent with state", CauseCorruptState},
	{254, "Failed to read DB header", CauseCorruptState},
	{254, "database_header_object in read only database", CauseCorruptState}, // left by a failed first start
	{254, "Replay required.", CauseReplayRequired},
	{254, "No existing chain_head.dat file", CauseReplayRequired},
	{254, "Fork database file", CauseReplayRequired}, // ... has an unexpected magic number
	{254, "version of fork database file", CauseReplayRequired},
	{254, "Version 2 of fork_database", CauseReplayRequired},
	{254, "Cannot load snapshot", CauseBadSnapshot},
	{254, "snapshot_exception", CauseBadSnapshot},
	{254, "snapshot_validation_exception", CauseBadSnapshot},
	{254, "Unsupported version of chain snapshot", CauseBadSnapshot},
	{254, "Snapshot can only be used to initialize an empty database", CauseBadSnapshot},
	{254, "state_history_write_exception", CauseTornHistory},
	{254, "block_log_", CauseCorruptBlocks},
	{254, "error unpacking signed_block", CauseCorruptBlocks},
	{254, "unlinkable_block_exception", CauseCorruptBlocks},
	{254, "Genesis state, provided via command line arguments, does not match", CauseGenesis},
	{254, "Specified genesis file", CauseGenesis},
}

// optionErrorRE matches nodeos' option parser errors and invalid-value exceptions.
var optionErrorRE = regexp.MustCompile(
	`Unknown option|program_options|option '|unable to find plugin|name_type_exception|plugin_config_exception`)

// forkDBErrorRE matches the exception context that Leap logs when reading fork_db.dat fails.
var forkDBErrorRE = regexp.MustCompile(`^ +\{"fork_db_dat":`)

// If a run's output matches both, the state would fit in memory if it were rebuilt with the configured size.
var (
	notShrunkRE = regexp.MustCompile(`^CHAINBASE: .* will not be shrunk`)
	mapErrorRE  = regexp.MustCompile(`interprocess_exception.*Cannot allocate memory|Failed to (map|mlock) database`)
)

// outOfMemoryLines are the final log lines of a nodeos that ran out of memory and left its state dirty.
var outOfMemoryLines = []string{"database memory exhausted", "std::bad_alloc - memory exhausted"}

// ExitCause returns why a process that no Supervisor watched has exited, given its output.
func ExitCause(p Process, lines []string) Cause {
	code, signal := decodeShellExit(p.Exit())
	cause, _, _ := classify(code, signal, lines)
	return cause
}

// classify determines the cause of an exit from its code or signal and the output of that run.
func classify(code int, sig syscall.Signal, lines []string) (cause Cause, detail string, suspect bool) {
	switch sig {
	case 0:
	case syscall.SIGKILL:
		return CauseKilled, "", true
	case syscall.SIGTERM, syscall.SIGINT:
		return CauseTerminated, "", false
	case syscall.SIGBUS:
		return CauseSIGBUS, "", true
	case syscall.SIGSEGV:
		return CauseSIGSEGV, "", true
	case syscall.SIGPIPE:
		return CauseSIGPIPE, "", false
	default:
		return CauseSignal, "", true
	}
	if detail, failed := loaderError(code, lines); failed {
		return CauseCannotLoad, detail, false
	}
	if code == 254 { // a node that runs logs exceptions that it survives, such as one for a peer's unlinkable block
		lines = slices.DeleteFunc(slices.Clone(lines), isRoutineException)
	}
	switch {
	case code == 0:
		cause = CauseClean
	case code == 5:
		cause = CauseManagement
	case code == 254 && slices.ContainsFunc(lines, optionErrorRE.MatchString):
		cause, detail = CauseConfig, lastError(lines)
	case code == 254 && slices.ContainsFunc(lines, forkDBErrorRE.MatchString):
		cause, detail = CauseReplayRequired, "fork_db.dat: "+lastError(lines)
	default:
		cause, detail = CauseUnknown, FinalErrorLine(lines)
	}
	for _, m := range exitPatterns {
		if m.code != code {
			continue
		}
		for i := len(lines) - 1; i >= 0; i-- {
			if strings.Contains(lines[i], m.text) && !strings.HasPrefix(lines[i], "  ") { // indented lines are an exception's context
				if m.cause == CauseTornHistory && (Exit{Lines: lines}).causedByFullDisk() {
					// The state history is intact.
					return CauseDiskFull, errorMessageAt(lines, i), false
				}
				if m.cause == CauseNoMemory && slices.ContainsFunc(lines, notShrunkRE.MatchString) &&
					slices.ContainsFunc(lines, mapErrorRE.MatchString) {
					return causeOversized, "the state file is larger than configured, " +
						"and does not fit into memory", false
				}
				return m.cause, errorMessageAt(lines, i), m.cause == CauseDirty ||
					slices.ContainsFunc(outOfMemoryLines, func(s string) bool { return strings.Contains(lines[i], s) })
			}
		}
	}
	return cause, detail, false
}

// symbolVersionRE matches the loader's error for a library that is too old, such as "version `GLIBC_2.38' not found".
var symbolVersionRE = regexp.MustCompile(`version .\S+' not found \(required by `)

// loaderError reports whether a program never began to run, and returns the message of the loader or the shell, if
// any. They exit with 126 or 127, which nodeos never does, but with 1 for a library that is too old.
func loaderError(code int, lines []string) (detail string, failed bool) {
	if slices.ContainsFunc(lines, isLogLine) { // nodeos has run, and its wrapper has failed afterwards
		return "", false
	}
	for _, line := range lines {
		if code == 1 && symbolVersionRE.MatchString(line) {
			return line, true
		}
		detail = cmp.Or(strings.TrimSpace(line), detail)
	}
	return detail, code == 126 || code == 127
}

func isLogLine(line string) bool {
	_, logged := nodelog.Parse(line)
	return logged
}

// isRoutineException reports whether a line mentions an exception below the level of a warning, or is about a
// peer's unlinkable block.
func isRoutineException(line string) bool {
	l, logged := nodelog.Parse(line)
	if !logged || !strings.Contains(l.Message, "_exception") {
		return false
	}
	return l.Level < slog.LevelWarn || strings.HasPrefix(l.Message, "unlinkable_block_exception")
}

// FinalErrorLine returns lastError or, failing that, the last line if it comes from the loader or a wrapper.
func FinalErrorLine(lines []string) string {
	if text := lastError(lines); text != "" || len(lines) == 0 {
		return text
	}
	if _, logged := nodelog.Parse(lines[len(lines)-1]); logged {
		return ""
	}
	return lines[len(lines)-1]
}

// lastError returns the most specific line about a failed start: the exception's message, otherwise the last error
// line.
func lastError(lines []string) string {
	for i := len(lines) - 1; i >= 0; i-- {
		if what, ok := strings.CutPrefix(lines[i], "std::exception::what: "); ok {
			return what
		}
		l, ok := nodelog.Parse(lines[i])
		if !ok || l.Level < 8 {
			continue
		}
		if !strings.HasPrefix(lines[min(i+1, len(lines)-1)], "Dynamic exception type") {
			return errorMessageAt(lines, i)
		}
	}
	return ""
}

// errorMessageAt returns the message in line i. An exception begins with its exceptionTitle, such as "3190000
// block_log_exception: Block log exception". The following lines are more specific: each function that the exception
// passed through adds a message, indented context and a source location.
func errorMessageAt(lines []string, i int) string {
	l, ok := nodelog.Parse(lines[i])
	if !ok {
		return strings.TrimSuffix(strings.TrimPrefix(lines[i], "rethrow "), ": ")
	}
	if !exceptionTitle.MatchString(l.Message) {
		return withoutSource(l.Message)
	}
	for _, line := range lines[i+1:] {
		if _, next := nodelog.Parse(line); next || line == "" {
			break
		}
		line = strings.TrimPrefix(line, "rethrow")
		if strings.TrimSpace(line) != "" && !strings.HasPrefix(line, "  ") {
			return strings.TrimSuffix(strings.TrimSpace(line), ": ")
		}
	}
	return l.Message
}

// withoutSource removes the source location from an error message. For an exception in JSON it returns the cause.
func withoutSource(message string) string {
	message, _, _ = strings.Cut(message, " [system:")
	text, raw, found := strings.Cut(message, `: {"code":`)
	if !found {
		return message
	}
	var e struct {
		Stack []struct {
			Format string
			Data   map[string]any
		}
	}
	if json.NewDecoder(strings.NewReader(`{"code":`+raw)).Decode(&e) != nil || len(e.Stack) == 0 { // text may follow
		return text
	}
	cause := e.Stack[0].Format
	for name, value := range e.Stack[0].Data {
		cause = strings.ReplaceAll(cause, "${"+name+"}", fmt.Sprint(value))
	}
	return text + ": " + cause
}

// exceptionTitle matches the first line of an exception: its code, its type, and the type's description.
var exceptionTitle = regexp.MustCompile(`^\d+ \w+: `)

// withCorrectedCause resets a startup-only cause to CauseUnknown if the node had already come up.
func (e Exit) withCorrectedCause() Exit {
	if e.up && e.Code == 254 && (e.Cause == CauseConfig || e.Cause == CauseStopBlock) {
		e.Cause = CauseUnknown
	}
	return e
}
