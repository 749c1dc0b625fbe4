package node

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"roundtable/node/nodelog"
)

// TestExitCausesOfRecordedRuns classifies the exit codes and last lines of real nodeos runs.
func TestExitCausesOfRecordedRuns(t *testing.T) {
	want := map[string]struct {
		cause   Cause
		detail  string // a part of Detail
		suspect bool
	}{
		"clean":                 {CauseClean, "", false},
		"unknown-option":        {CauseConfig, "Unknown option '--no-such-option'", false},
		"unknown-config-option": {CauseConfig, "Unknown option 'no-such-option' inside the config file", false},
		"bad-config-value":      {CauseConfig, "the argument ('banana') for option 'net-threads' is invalid", false},
		"unknown-plugin":        {CauseConfig, "unable to find plugin: eosio::nope_plugin", false},
		"malformed-signer":      {CauseBadSigner, `"garbage": Missing "=" in the key spec pair`, false},
		"key-mismatch":          {CauseBadSigner, "KEY:***\": Private key does not match given public key for EOS7yBt", false},
		"http-port":             {CausePortInUse, "unable to listen on 127.0.0.1:18801", false},
		"p2p-port":              {CausePortInUse, "unable to listen on 127.0.0.1:18901", false},
		"corrupt-header":        {CauseOtherBuild, "not compatible", false},
		"corrupt-middle":        {CauseSIGSEGV, "", true},
		"empty-memory":          {CauseCorruptState, "Failed to read DB header", false},
		"truncated-blocks":      {CauseCorruptBlocks, "Read outside of file: position", false},
		"corrupt-blocks":        {CauseCorruptBlocks, "Block log version is 473822200", false},
		"corrupt-replay":        {CauseCorruptBlocks, "previous mismatch", false},
		"missing-index":         {CauseCorruptBlocks, "blocks.index file is empty, please use spring-util", false},
		"corrupt-forkdb":        {CauseReplayRequired, "Replay required", false},
		"missing-forkdb":        {CauseReplayRequired, "Replay required", false},
		"missing-chain-head":    {CauseReplayRequired, "chain_head.dat", false},
		"no-snapshot":           {CauseBadSnapshot, "none.bin does not exist", false},
		"bad-snapshot":          {CauseBadSnapshot, "unexpected magic number", false},
		"snapshot-with-state":   {CauseBadSnapshot, "remove directory: /data/b2/a/data/state", false},
		"genesis-mismatch":      {CauseGenesis, "does not match", false},
		"genesis-missing":       {CauseGenesis, "nope.json", false},
		"bad-alloc":             {CauseOutOfMemory, "bad alloc", false},
		"stop-block":            {CauseStopBlock, "Block 60 reached", false},
		"space":                 {CauseDiskFull, "exceeded file system", false},
		"build-info":            {CauseManagement, "", false},
		"second-process":        {CauseDirty, "replay required", true},
		"dirty":                 {CauseDirty, "replay required", true},
		"killed":                {CauseKilled, "", true},
		"replay-refused":        {CauseReplayRefused, "first block: 22", false},
		"safety-corrupt":        {CauseSafetyFile, "safety.dat", false},
		"leap-empty-forkdb":     {CauseReplayRequired, "fork_db.dat: read datastream", false},
		"leap-older-state":      {CauseCorruptState, "inconsistent with state", false},
		"state-behind-log":      {CauseCorruptState, "undo stack", false},
		"partial-log":           {CauseReplayRefused, "load from snapshot", false},
		"beyond-stop-block":     {CauseStopBlock, "not greater than chain head", false},
		// Not recorded: what nodeos' source prints.
		"unrecognized":        {CauseUnknown, "index out of range", false},
		"state-full":          {CauseOutOfMemory, "chain-state-db-size-mb", false},
		"state-exhausted":     {CauseOutOfMemory, "increase chain-state-db-size-mb", true},
		"host-memory":         {CauseNoMemory, "memory exhausted", true},
		"memory-lock":         {CauseNoMemory, "Failed to mlock", false},
		"other-build":         {CauseOtherBuild, "All environment parameters must match", false},
		"other-state-version": {CauseOtherBuild, "restore from a compatible snapshot", false},
		"unfinished-state":    {CauseOtherBuild, "pre-dates versioning", false},
		"old-chain-head":      {CauseOtherBuild, "Spring 1.0.0", false},
		"corrupt-chain-head":  {CauseCorruptState, "seems to be corrupted", false},
		"other-revision":      {CauseCorruptState, "block num 30 does not match", false},
		"other-forkdb":        {CauseReplayRequired, "unexpected magic number", false},
		"newer-forkdb":        {CauseReplayRequired, "Fork database version is 9", false},
	}
	files := must[[]string](t)(filepath.Glob("testdata/exits/*.txt"))
	if len(files) != len(want) {
		t.Errorf("%d recordings, %d expectations", len(files), len(want))
	}
	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), ".txt")
		t.Run(name, func(t *testing.T) {
			text := string(must[[]byte](t)(os.ReadFile(file)))
			first, rest, _ := strings.Cut(text, "\n")
			code := must[int](t)(strconv.Atoi(strings.TrimPrefix(first, "code ")))
			var sig syscall.Signal
			if code < 0 {
				sig, code = syscall.Signal(-code), -1
			}
			p := nodelog.NewPipeline(nodelog.PipelineConfig{})
			defer p.Close()
			if err := p.Read("stderr", strings.NewReader(rest)); err != nil {
				t.Fatal(err)
			}
			cause, detail, suspect := classify(code, sig, p.Lines(0))
			w := want[name]
			if cause != w.cause || !strings.Contains(detail, w.detail) || suspect != w.suspect {
				t.Errorf("%s, suspect %v, %q; want %s, suspect %v, %q", cause, suspect, detail, w.cause, w.suspect, w.detail)
			}
			if strings.HasSuffix(detail, " exception") || exceptionTitle.MatchString(detail) || strings.Contains(detail, "{") {
				t.Errorf("%q is what all exceptions of that type say, not the cause", detail)
			}
			if strings.Contains(detail, "5KQwr") {
				t.Error("a private key in the detail")
			}
		})
	}
}

func TestExitCausesWithoutLines(t *testing.T) {
	for _, c := range []struct {
		code    int
		sig     syscall.Signal
		cause   Cause
		suspect bool
	}{
		{-1, syscall.SIGTERM, CauseTerminated, false}, {-1, syscall.SIGPIPE, CauseSIGPIPE, false}, {-1, syscall.SIGBUS, CauseSIGBUS, true},
		{-1, syscall.SIGABRT, CauseSignal, true}, {2, 0, CauseUnknown, false}, {254, 0, CauseUnknown, false}, {77, 0, CauseUnknown, false},
	} {
		if cause, _, suspect := classify(c.code, c.sig, nil); cause != c.cause || suspect != c.suspect {
			t.Errorf("code %d signal %d: %s, suspect %v", c.code, c.sig, cause, suspect)
		}
	}
}

func TestALoadersErrorIsNamedAsTheCause(t *testing.T) {
	for line, code := range map[string]int{
		"nodeos: error while loading shared libraries: libgmp.so.10: cannot open shared object file": 127,
		"nodeos: /lib/libc.so.6: version `GLIBC_2.38' not found (required by nodeos)":                1,
		"nodeos: /lib/libstdc++.so.6: version `GLIBCXX_3.4.32' not found (required by nodeos)":       1,
		"nodeos: symbol lookup error: nodeos: undefined symbol: __gmpz_init":                         127,
		"wrapper: 2: exec: /usr/bin/nodeos: Exec format error":                                       126,
		"wrapper: 2: exec: /usr/bin/nodeos: Permission denied":                                       126,
	} {
		cause, detail, suspect := classify(code, 0, []string{"starting", line, ""})
		if cause != CauseCannotLoad || detail != line || suspect || strings.Contains(cause.hint(), "restore") {
			t.Errorf("%s: got %s, %q, suspect %v, hint %q", line, cause, detail, suspect, cause.hint())
		}
	}
	const logged = "info  2026-01-01T00:00:00.000 nodeos    main.cpp:155                  main                 ] nodeos started"
	for code, lines := range map[int][]string{1: {"some error"}, 127: {logged, "wrapper: 3: cleanup: not found"}} {
		if cause, _, _ := classify(code, 0, lines); cause != CauseUnknown {
			t.Errorf("%q: got %s, want %s", lines, cause, CauseUnknown)
		}
	}
}

// TestExceptionAfterDays: nodeos exits with 254 for any exception, so that code indicates a configuration error only at startup.
func TestExceptionAfterDays(t *testing.T) {
	for _, up := range []bool{false, true} {
		e := Exit{Code: 254, Cause: CauseConfig, up: up}.withCorrectedCause()
		if e.AtStart() == up || (e.Cause == CauseConfig) == up {
			t.Errorf("up %v: at its start %v, %s", up, e.AtStart(), e.Cause)
		}
	}
}

func TestBudget(t *testing.T) {
	b := Budget{Exits: 4, Window: time.Minute, Min: time.Second, Max: 3 * time.Second}.withDefaults()
	t0 := time.Unix(1000, 0)
	var exits []time.Time
	for i, want := range []time.Duration{time.Second, 2 * time.Second, 3 * time.Second} {
		var pause time.Duration
		var ok bool
		if exits, pause, ok = b.next(exits, t0.Add(time.Duration(i)*time.Second)); !ok || pause != want {
			t.Fatalf("exit %d: pause %s, %v; want %s", i, pause, ok, want)
		}
	}
	if _, _, ok := b.next(exits, t0.Add(30*time.Second)); ok {
		t.Error("the fourth exit within a minute must end it")
	}
	if kept, pause, ok := b.next(exits, t0.Add(2*time.Minute)); !ok || pause != time.Second || len(kept) != 1 {
		t.Error("old exits must not count")
	}
}

// TestDirtyIsCodeAndMessage: both are required, because an automatic restore depends on them.
func TestDirtyIsCodeAndMessage(t *testing.T) {
	const message = "error 2026-11-21T00:39:41.525 nodeos    main.cpp:222                  main                 ] database dirty flag set (likely due to unclean shutdown): replay required"
	for _, c := range []struct {
		code  int
		sig   syscall.Signal
		line  string
		dirty bool
	}{
		{2, 0, message, true}, {2, 0, "Database dirty flag set", true}, {2, 0, "something else", false}, {2, 0, "", false},
		{254, 0, message, false}, {0, 0, message, false}, {1, 0, message, false}, {-1, syscall.SIGKILL, message, false}, {-1, syscall.SIGSEGV, message, false},
	} {
		e := Exit{Code: c.code, Signal: c.sig}
		e.Cause, _, e.Suspect = classify(c.code, c.sig, []string{"nodeos started", c.line})
		if e.Dirty() != c.dirty {
			t.Errorf("%+v: %+v", c, e)
		}
	}
	if (Exit{Cause: CauseInUse, Code: 2}).Dirty() {
		t.Error("somebody else's live state is not dirty")
	}
}

func TestAPeersUnlinkableBlockIsNotTheCauseOfAnExit(t *testing.T) {
	const head = " 2026-11-21T00:33:01.270 nodeos    net_plugin.cpp:3780           process_signed_block ] "
	for _, level := range []string{"info ", "error"} {
		lines := []string{
			level + head + "unlinkable_block_exception connection 3: #1234 0123456789abcdef...: Unlinkable block",
			"error" + head + "10 assert_exception: Assert Exception",
		}
		if got, _, _ := classify(254, 0, lines); got != CauseUnknown {
			t.Errorf("%s: got %s, want %s", level, got, CauseUnknown)
		}
	}
}
