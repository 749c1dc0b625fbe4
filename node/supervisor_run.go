package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"roundtable/clock"
	"roundtable/internal/antelope/genesisfile"
	"roundtable/internal/antelope/nodeargs"
	"roundtable/internal/antelope/nodehistory"
	"roundtable/internal/lib/backoff"
	"roundtable/internal/lib/hang"
	"roundtable/internal/lib/redact"
	"roundtable/logkey"
)

// runningNode is a nodeos that was just started or adopted.
type runningNode struct {
	nodeProcess
	args     []string
	drained  chan struct{} // closed when everything it wrote to our pipes has been read
	mustStop bool          // it was adopted only to be stopped
}

// rebuilds reports whether this run rebuilds the state.
func (r runningNode) rebuilds() bool {
	return nodeargs.Parse(r.args).Has("snapshot", replayOption, hardReplayOption)
}

// launch adopts the keeper's running node, or else starts one.
func (s *Supervisor) launch(ctx context.Context, o order, p plan) (runningNode, error) {
	if kept := s.kept; kept != nil {
		s.kept = nil
		return s.adopt(ctx, kept, o), nil
	}
	c, drained, err := s.spawn(ctx, p)
	if err != nil {
		return runningNode{}, err
	}
	s.log.Info("node started, paused", "pid", c.PID(), "start", s.Status().Starts, "program", s.program.Path,
		"tag", s.program.Tag, "extra", strings.Join(p.args, " "))
	return runningNode{nodeProcess: c, args: s.args(p), drained: drained}, nil
}

// run supervises one nodeos process until it has exited, or is left to the keeper.
func (s *Supervisor) run(ctx context.Context, o order, p plan) Exit {
	mark := s.cfg.Pipeline.mark()
	httpUps := s.cfg.Pipeline.httpUps.Load()
	begun := time.Now()
	lastExit := s.Status().LastExit
	s.set(func(st *Status) {
		st.State = StateStarting
		st.servedSeq = o.seq
		st.restart = o.restart
		st.Reason = ""
		st.Hint = ""
		st.Starts++
		st.StartedAt = s.cfg.Now()
		st.Next = time.Time{}
		st.Sidecars = nil
		st.Replaying = slices.Contains(p.args, replayFlag)
		if lastExit != nil && !lastExit.Asked {
			st.Restarts++
		}
	})
	c, err := s.launch(ctx, o, p)
	if err != nil {
		if ctx.Err() != nil {
			err = ctx.Err()
		}
		exit := Exit{Cause: CauseCannotStart, Code: -1, Detail: err.Error(), At: s.cfg.Now(), Asked: ctx.Err() != nil}
		if errors.As(err, &exit.held) {
			exit.Cause = exit.held.Cause
			exit.Detail = exit.held.Error()
		}
		return s.publishExit(exit)
	}
	c.nodeProcess = &wrapperBypass{nodeProcess: c.nodeProcess}
	s.mu.Lock()
	s.child = c
	s.mu.Unlock()
	s.recordPID(c.PID())

	forced, asked, up := s.supervise(ctx, c, o, httpUps)
	select {
	case <-c.Done():
	default:
		s.log.Info("the node is left to the keeper", "pid", c.PID())
		return Exit{Asked: true}
	}

	select { // wait for its last lines; helper processes were killed with its group
	case <-c.drained:
	case <-time.After(2 * time.Second):
	}
	if err := s.lock.SetChild(0); err != nil {
		s.log.Warn("lock file", "err", err)
	}
	lines := s.cfg.Pipeline.linesSince(mark) // read before Ended, so that late stdout lines cannot evict the error on stderr
	if s.cfg.Ended != nil {
		s.cfg.Ended()
	}
	code, signal := decodeShellExit(c.Exit())
	if asked && code == 0 {
		s.syncStoppedData()
	}
	exit := Exit{Code: code, Signal: signal, At: s.cfg.Now(), Ran: time.Since(begun), Asked: asked, up: up}
	if st := s.Status(); st.State == StateRunning {
		exit.upFor = exit.At.Sub(st.Since)
	}
	if c.rebuilds() {
		exit.rebuildTime = max(exit.Ran-exit.upFor, time.Millisecond)
	}
	exit.Cause, exit.Detail, exit.Suspect = classify(code, signal, lines)
	exit.Detail = redact.Text(exit.Detail)
	if forced != "" { // the data is intact unless SIGKILL was needed
		exit.Cause = forced
		exit.Suspect = signal == syscall.SIGKILL
	}
	var held *HeldError
	if exit.Dirty() {
		held = s.Layout().inUseError()
		if held != nil {
			exit.Cause = CauseInUse
			exit.Detail = held.Text
			exit.Suspect = false
		}
	}
	exit.Lines = lines[max(0, len(lines)-20):]
	exit = s.publishExit(exit)
	exit.held = held
	return exit
}

func (s *Supervisor) publishExit(exit Exit) Exit {
	exit = exit.withCorrectedCause()
	s.mu.Lock()
	s.child = nil
	s.countRebuild(exit)
	s.mu.Unlock()
	log := s.log.Warn
	if (exit.Asked || exit.Cause == CauseStopBlock) && !exit.Suspect {
		log = s.log.Info
	}
	if exit.held == nil { // otherwise there was no process
		log("node ended", "cause", exit.Cause, "code", exit.Code, "signal", int(exit.Signal), "detail", exit.Detail,
			"ran", exit.Ran.Round(time.Millisecond), "suspect", exit.Suspect, "asked", exit.Asked)
	}
	s.set(func(st *Status) {
		st.PID = 0
		st.LastExit = &exit
		st.Replaying = false
		st.Wrapper = ""
		if isCrash(exit) {
			st.Crashes++
			st.LastCrash = &exit
		}
		if st.State == StateRunning { // a dead node never shows as running
			st.State = StateStopping
		}
	})
	return exit
}

func (s *Supervisor) args(p plan) []string {
	return nodeargs.WithManaged(s.cfg.ConfigDir, s.cfg.DataDir, slices.Concat(s.program.Args, p.args))
}

// prepare chooses the program, writes its configuration and returns the setupDigest.
func (s *Supervisor) prepare(ctx context.Context) (setup string, err error) {
	if err := s.selectProgram(ctx); err != nil {
		return "", err
	}
	if s.cfg.Prepare != nil {
		if err := s.cfg.Prepare(ctx, s.program); err != nil {
			return "", fmt.Errorf("prepare: %w", err)
		}
	}
	config, err := os.ReadFile(filepath.Join(s.cfg.ConfigDir, "config.ini"))
	if err != nil {
		return "", fmt.Errorf("no config.ini, and nodeos would create one that listens on 0.0.0.0: %w", err)
	}
	logging, _ := os.ReadFile(filepath.Join(s.cfg.ConfigDir, "logging.json")) // optional
	return s.setupDigest(config, logging), nil
}

func (s *Supervisor) spawn(ctx context.Context, p plan) (c nodeProcess, drained chan struct{}, err error) {
	setup, err := s.prepare(ctx)
	if err != nil {
		return nil, nil, err
	}
	layout := s.Layout()
	if held := layout.inUseError(); held != nil {
		return nil, nil, held
	}
	if dropped, err := layout.DropLeftovers(); err != nil || len(dropped) > 0 {
		s.log.Info("unfinished snapshots of an earlier run deleted", "paths", dropped, "err", err)
	}
	history := nodehistory.Load(s.cfg.ConfigDir, s.cfg.DataDir, "", s.program.Args)
	if dropped, err := dropUnwrittenFiles(history.Dirs); len(dropped) > 0 {
		s.log.Warn("deleting files that nodeos left empty", "paths", dropped, "err", err)
	}
	if change, err := layout.JoinBlockLog(); err != nil || change != "" {
		s.log.Warn("blocks.log and blocks.index did not agree", "change", change, "err", err)
	}
	if dropped, err := layout.dropUnwrittenState(); dropped {
		s.log.Warn("deleting a state that an interrupted start left empty", "err", err)
	}
	if dropped, err := nodehistory.DropBadIndexes(history.Dirs.StateHistory); len(dropped) > 0 {
		s.log.Warn("deleting damaged indexes of the state history, which nodeos rebuilds", "paths", dropped, "err", err)
	}
	if err := createSnapshotsFolder(history.Dirs); err != nil {
		return nil, nil, err
	}
	if s.program.Launch != nil {
		if s.program.Args, err = s.program.Launch(layout, s.program.Args); err != nil {
			return nil, nil, err
		}
	}
	args, err := layout.protectForeignFiles(s.args(p))
	if err != nil {
		return nil, nil, err
	}
	args, err = genesisfile.Readable(args, s.cfg.ConfigDir)
	if err != nil {
		return nil, nil, err
	}
	cmd := exec.Command(s.program.Path, args...) //nolint:noctx // stopped by SIGTERM, not by a context's SIGKILL
	cmd.Env = environment(s.program.Env)

	var ours, theirs []*os.File // the read ends, and the ends for the child
	defer func() {
		for _, f := range theirs {
			_ = f.Close()
		}
		if err != nil {
			for _, f := range ours {
				_ = f.Close()
			}
		}
	}()
	stderr, w, err := pipe()
	if err != nil {
		return nil, nil, err
	}
	ours = append(ours, stderr)
	theirs = append(theirs, w)
	toStderr := w
	if s.cfg.Stdout != nil {
		if w, err = s.cfg.Stdout(); err != nil {
			return nil, nil, fmt.Errorf("stdout: %w", err)
		}
	} else {
		var stdout *os.File
		if stdout, w, err = pipe(); err != nil {
			return nil, nil, err
		}
		ours = append(ours, stdout)
	}
	theirs = append(theirs, w)

	s.cfg.Pipeline.activity.Store(time.Now().UnixNano())
	if c, err = s.startNode(cmd, setup, w, toStderr); err != nil {
		return nil, nil, err
	}
	if s.cfg.Nice {
		lowerPriority(c.PID())
		_ = Expendable(c.PID())
	}
	return c, s.drain(ours), nil
}

// drain reads the pipes until EOF. The first is stderr; the second, if any, is stdout.
func (s *Supervisor) drain(pipes []*os.File) chan struct{} {
	drained := make(chan struct{})
	finished := make(chan struct{}, len(pipes))
	for i, f := range pipes {
		go func() {
			if err := s.cfg.Pipeline.Read([]string{"stderr", "stdout"}[i], f); err != nil {
				s.log.Warn("reading the node's output", "err", err)
			}
			_ = f.Close()
			finished <- struct{}{}
		}()
	}
	go func() {
		for range pipes {
			<-finished
		}
		close(drained)
	}()
	return drained
}

// environment removes variables that nodeos must not inherit.
func environment(env []string) []string {
	if env == nil {
		env = os.Environ()
	}
	return slices.DeleteFunc(slices.Clone(env), func(kv string) bool {
		return strings.HasPrefix(kv, "JOURNAL_STREAM=") || strings.HasPrefix(kv, "ROUNDTABLE_") || strings.HasPrefix(kv, "NOTIFY_SOCKET=")
	})
}

// supervise watches a child until it exits, and runs its sidecars while it is up. forced is the cause if the
// supervisor killed the child; asked means that a stop was requested, and up that the child's API came up.
func (s *Supervisor) supervise(ctx context.Context, c runningNode, o order, ups uint64) (forced Cause, asked, up bool) {
	t := s.currentTuning()
	idleTimeout := t.StartTimeout
	if c.rebuilds() {
		idleTimeout = max(idleTimeout, s.cfg.ReplayTimeout)
	}
	readyCtx, cancel := context.WithCancel(context.Background())
	ready := make(chan struct{})
	readyDone := make(chan struct{})
	go func() { defer close(readyDone); s.pollUntilReady(readyCtx, ups, ready) }()
	defer func() { cancel(); <-readyDone }()

	// Detects a hang during startup or, after SIGTERM, during shutdown.
	limits := hang.Limits{Still: idleTimeout, Busy: maxBusyFactor * t.StartTimeout, Silent: t.StartLimit}
	detector := hang.NewDetector(limits, c.PID(), time.Now())
	tick := time.NewTicker(pollInterval(idleTimeout))
	defer tick.Stop()
	resendTerm := time.NewTicker(s.cfg.TermEvery)
	resendTerm.Stop()
	defer resendTerm.Stop()
	ctxDone := ctx.Done()
	defer func() { s.sidecars.stop() }()
	var delayed <-chan time.Time
	var sidecarsExited <-chan struct{}
	terminating := false
	terminate := func() {
		terminating, t = true, s.currentTuning()
		s.log.Info("stopping the node", "pid", c.PID(), "timeout", t.StopTimeout, "limit", t.StopLimit)
		_ = c.Signal(syscall.SIGTERM)
		resendTerm.Reset(s.cfg.TermEvery)
		detector = hang.NewDetector(hang.Limits{Still: t.StopTimeout, Whole: t.StopLimit}, c.PID(), time.Now())
		tick.Reset(pollInterval(t.StopTimeout))
	}
	stopSidecars := func() {
		delayed = nil
		s.sidecars.stop()
		sidecarsExited = s.sidecars.ended
	}
	stop := func() {
		if asked {
			return
		}
		asked = true
		cancel()
		if !terminating {
			tick.Stop()
		}
		cur := s.currentOrder()
		wait := time.Duration(0)
		if s.cfg.StopDelay != nil && up {
			wait = s.cfg.StopDelay()
		}
		s.set(func(st *Status) {
			st.State = StateStopping
			st.servedSeq = cur.seq
		})
		if wait <= 0 {
			stopSidecars()
			return
		}
		s.log.Info("the node will stop after a delay", "delay", wait)
		delayed = time.After(wait)
	}
	if c.mustStop {
		stop()
	}
	for {
		select {
		case <-c.Done():
			return forced, asked, up
		case <-delayed:
			stopSidecars()
		case <-sidecarsExited:
			sidecarsExited = nil
			if !terminating {
				terminate()
			}
		case <-ready:
			ready = nil
			if terminating {
				continue
			}
			up = true
			wrapper := wrapperProblem(c.PID(), s.locate(c))
			tick.Stop()
			if !asked {
				s.sidecars = s.startSidecars(s.sidecars)
			}
			s.set(func(st *Status) {
				st.Wrapper = wrapper
				if st.State == StateStarting {
					st.State = StateRunning
				}
			})
			s.log.Info("node is up", "pid", c.PID())
		case <-tick.C:
			s.locate(c)
			why := detector.Check(time.Unix(0, s.cfg.Pipeline.activity.Load()))
			switch {
			case why == "":
			case terminating:
				s.log.Error("node does not stop, killing it", "pid", c.PID(),
					"after", detector.Elapsed().Round(time.Millisecond), logkey.Reason, why)
				if forced == "" {
					forced = CauseStopTimeout
				}
				c.Kill()
			default:
				s.log.Error("node does not come up, ending it", "pid", c.PID(),
					"after", detector.Elapsed().Round(time.Millisecond), logkey.Reason, why)
				forced = CauseStartTimeout
				terminate()
			}
		case <-s.wake:
			cur := s.currentOrder()
			if !cur.up || cur.restart != o.restart {
				stop()
			} else {
				s.set(func(st *Status) { st.servedSeq = cur.seq })
			}
		case <-ctxDone:
			if s.cfg.Keeper.KeepsNode() {
				return forced, asked, up
			}
			ctxDone = nil
			stop()
			if delayed != nil {
				stopSidecars()
			}
		case <-resendTerm.C:
			_ = c.Signal(syscall.SIGTERM)
		}
	}
}

// maxBusyFactor limits how long a starting node may use CPU without other progress, in multiples of StartTimeout.
const maxBusyFactor = 5

func pollInterval(idleTimeout time.Duration) time.Duration {
	return min(time.Second, max(idleTimeout/4, 10*time.Millisecond))
}

// pollUntilReady closes ready once the API responds. The response may come from another process on the same port, in
// which case nodeos is about to exit with 254. So a response only counts once nodeos logs `start listening on ... for
// API categories` or, if an operator disabled that line, after two seconds of responses.
func (s *Supervisor) pollUntilReady(ctx context.Context, ups uint64, ready chan struct{}) {
	var first time.Time
	delays := backoff.Backoff{First: 25 * time.Millisecond, Max: 200 * time.Millisecond}
	for {
		attempt, cancel := context.WithTimeout(ctx, 2*time.Second)
		err := s.cfg.Ready(attempt)
		cancel()
		switch {
		case err != nil:
			first = time.Time{}
		case first.IsZero():
			first = time.Now()
		}
		if err == nil && (s.cfg.Pipeline.httpUps.Load() != ups || time.Since(first) > 2*time.Second) {
			close(ready)
			return
		}
		if clock.Sleep(ctx, delays.Next()) != nil {
			return
		}
	}
}

// CheckArgs rejects arguments that would override what the manager controls: the configuration files, the data
// directory and the signature providers. nodeos accepts abbreviated options, so every prefix of these names is
// rejected. It also parses `-ep x` as `-e -p x` (boost's "sticky" style), so a short option must stand alone, without
// its value.
func CheckArgs(args []string) error {
	if err := checkArgs(args); err != nil {
		return fmt.Errorf("node: %w", err)
	}
	return nil
}

// checkArgs checks each argument separately, even one that nodeos would treat as a value, so that the result does not
// depend on which options take values in this build.
func checkArgs(args []string) error {
	for _, word := range args {
		o := nodeargs.Parse([]string{word})[0]
		written, _, _ := strings.Cut(word, "=")
		switch {
		case o.IsShort() && o.Is(managedOptions...):
			return fmt.Errorf("argument %s is refused: %w", word[:2], ErrOwned)
		case len(word) > 2 && word[0] == '-' && word[1] != '-':
			return fmt.Errorf("an argument that begins with %s is refused: %w", word[:2], errCombinedOptions)
		case o.MayBe(managedOptions...) || written == "--":
			return fmt.Errorf("argument %s is refused: %w", written, ErrOwned)
		case o.MayBe("delete-all-blocks"):
			return fmt.Errorf("argument %s is refused: %w", written, deletesBlocksError{})
		}
	}
	return nil
}

// ErrOwned means that only the manager may set an option.
var ErrOwned = errors.New("the manager sets this itself; use the config template or the manager's own settings")

// deletesBlocksError rejects --delete-all-blocks. It wraps ErrOwned.
type deletesBlocksError struct{}

func (deletesBlocksError) Unwrap() error { return ErrOwned }
func (deletesBlocksError) Error() string {
	return "it would delete the chain at every start; to start over, use roundtable backup restore --snapshot"
}

var errCombinedOptions = errors.New("nodeos may parse it as several short options; write --name=value")

// managedOptions are the options an operator must not pass as arguments.
var managedOptions = []string{
	"config", "config-dir", "data-dir", "logconf", "signature-provider", "producer-name", "pause-on-startup",
	"http-server-address", "http-category-address", "unix-socket-path", "keosd-provider-timeout",
}
