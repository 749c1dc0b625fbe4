package runner

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"roundtable/chain/nodeargs"
	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/logkey"
	"roundtable/node"
)

// Some nodeos options are meant for a single start, but node.args and run.toml apply to every start. These one-off
// options are passed only when they apply, and a replay option only once.

const (
	optSnapshot   = "--snapshot"
	optGenesis    = "--genesis-json"
	optTimestamp  = "--genesis-timestamp"
	optReplay     = "--replay-blockchain"
	optHardReplay = "--hard-replay-blockchain"
	optTruncate   = "--truncate-at-block"
	optNoHistory  = "--delete-state-history"
)

// The one-off options, by their names in package nodeargs.
var (
	oneOffSwitches = []string{
		"replay-blockchain", "hard-replay-blockchain", "delete-state-history", "print-genesis-json", "print-build-info",
	}
	oneOffsWithValue = []string{
		"snapshot", "genesis-json", "genesis-timestamp", "truncate-at-block", "extract-genesis-json", "extract-build-info",
	}
)

// oneOff is a one-off option; name is unabbreviated.
type oneOff struct{ name, value string }

type oneOffs []oneOff

// splitOneOffs separates the one-off options from the other arguments. A switch that was given a value is left in
// plain, so that nodeos rejects it.
func splitOneOffs(args []string) (plain []string, oneOffArgs oneOffs) {
	matching, rest := nodeargs.Parse(args).Split(func(o nodeargs.Option) bool {
		return o.Is(oneOffsWithValue...) || (o.Is(oneOffSwitches...) && len(o.Values) == 0)
	})
	for _, o := range matching {
		oneOffArgs = append(oneOffArgs, oneOff{"--" + o.Name, o.Value()})
	}
	return rest.Args(), oneOffArgs
}

func (all oneOffs) has(name string) bool {
	return slices.ContainsFunc(all, func(o oneOff) bool { return o.name == name })
}

// path returns the file that an option names, or "" if the option is absent.
func (all oneOffs) path(name string) string {
	for _, o := range all {
		file, err := nodeargs.Path(o.value)
		if err != nil {
			file = o.value // nodeos will report the problem
		}
		if path, err := filepath.Abs(file); o.name == name && o.value != "" && err == nil {
			return path
		}
	}
	return ""
}

func (all oneOffs) args() (args []string) {
	for _, o := range all {
		args = append(args, o.name)
		if o.value != "" {
			args = append(args, o.value)
		}
	}
	return args
}

func (all oneOffs) replay() oneOffs {
	return slices.DeleteFunc(slices.Clone(all), func(o oneOff) bool {
		return o.name != optReplay && o.name != optHardReplay && o.name != optTruncate
	})
}

// oneOffFacts holds the facts that determine whether a one-off option applies.
type oneOffFacts struct {
	data            node.Contents
	replayed        bool // the requested replay was already started once
	snapshotMissing bool // the --snapshot file is gone
	genesisMissing  bool
}

// omitReason returns why an option is omitted, or "" if it is passed to nodeos.
func (all oneOffs) omitReason(name string, s oneOffFacts) string {
	loads := all.has(optSnapshot) && !s.snapshotMissing
	switch name {
	case optReplay, optHardReplay:
		switch {
		case s.replayed:
			return "the replay has already run once; remove the option"
		case !loads && !s.data.Replayable() && (name == optReplay || !s.data.Unindexed):
			return "the block log is missing blocks that a replay needs"
		}
	case optTruncate:
		if !all.has(optHardReplay) || all.omitReason(optHardReplay, s) != "" {
			return "it applies only to a hard replay"
		}
	case optSnapshot:
		replays := (all.has(optReplay) && all.omitReason(optReplay, s) == "") ||
			(all.has(optHardReplay) && all.omitReason(optHardReplay, s) == "")
		if s.data.Memory && (!replays || !loads) {
			return "the node already has a state; to replace it, use roundtable backup restore --snapshot"
		}
	case optGenesis, optTimestamp: // passed if unchanged, so that nodeos rejects another chain's data
		switch {
		case all.has(optSnapshot) && all.omitReason(optSnapshot, s) == "":
			return "the chain snapshot contains the genesis"
		case (s.data.Last > 0 || s.data.Clean()) && (s.genesisMissing || all.has(optTimestamp)):
			return "the node already has chain data"
		}
	case optNoHistory:
		return "no backup includes the state history; delete its folder yourself"
	default:
		return "nodeos would exit immediately"
	}
	return ""
}

func (s *starter) rememberOneOffs(all oneOffs) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.oneOffArgs, s.replayRequest = all, strings.Join(all.replay().args(), " ")
}

// applicableOneOffs returns the options that apply to this start, and records a replay that is among them. The
// record comes before the start, so that no crash can repeat a replay; withdrawUnusedReplay takes it back.
func (s *starter) applicableOneOffs(all oneOffs, c node.Contents) (passed oneOffs, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := oneOffFacts{
		data:            c,
		snapshotMissing: fsutil.IsMissing(all.path(optSnapshot)),
		genesisMissing:  fsutil.IsMissing(all.path(optGenesis)),
	}
	var done []string
	if s.replayRequest != "" {
		if done, err = s.readReplays(); err != nil {
			return nil, err
		}
		now.replayed = slices.Contains(done, s.replayRequest)
	}
	for _, o := range all {
		if why := all.omitReason(o.name, now); why != "" {
			s.log.Warn("omitting a one-off option", "option", o.name, logkey.Reason, why)
			continue
		}
		passed = append(passed, o)
	}
	if replay := passed.replay(); len(replay) > 0 {
		if err := s.writeReplays(append(done, s.replayRequest)); err != nil {
			return nil, err
		}
		s.orderedReplay = &orderedReplay{request: s.replayRequest, at: s.now(), state: s.statState()}
		s.log.Warn("the node's arguments request a replay: it runs only once", "args", strings.Join(replay.args(), " "))
	}
	return passed, nil
}

// orderedReplay is a replay that was passed to nodeos, whose run has not ended yet.
type orderedReplay struct {
	request string
	at      time.Time
	state   fs.FileInfo // the state database before the start; nil if there was none
}

// statState describes the file of the node's state database; nil if it is missing or unreadable.
func (s *starter) statState() fs.FileInfo {
	info, err := os.Stat(filepath.Join(s.paths.Layout().State, "shared_memory.bin"))
	if err != nil {
		return nil
	}
	return info
}

// withdrawUnusedReplay clears the record of a replay if the start ended before that replay began, for example because
// nodeos rejected another option. Every replay begins by deleting the state. exit is the node's last exit, or nil.
func (s *starter) withdrawUnusedReplay(exit *node.Exit) {
	s.mu.Lock()
	defer s.mu.Unlock()
	ordered := s.orderedReplay
	if ordered == nil || exit == nil || !exit.At.After(ordered.at) {
		return
	}
	s.orderedReplay = nil
	state := s.statState()
	untouched := os.SameFile(state, ordered.state) && state.ModTime().Equal(ordered.state.ModTime())
	if !untouched && exit.Cause != node.CauseCannotStart {
		return
	}
	done, err := s.readReplays()
	if err == nil {
		err = s.writeReplays(slices.DeleteFunc(done, func(request string) bool { return request == ordered.request }))
	}
	if err != nil {
		s.log.Warn("cannot update the record of replays", logkey.Err, err)
	}
}

// forgetReplays clears the record of replay options that are no longer in the running node's arguments, so that they
// apply again if re-added.
func (s *starter) forgetReplays() {
	s.mu.Lock()
	defer s.mu.Unlock()
	done, err := s.readReplays()
	left := slices.DeleteFunc(slices.Clone(done), func(request string) bool { return request != s.replayRequest })
	if err == nil && len(left) < len(done) {
		err = s.writeReplays(left)
	}
	if err != nil {
		s.log.Warn("cannot update the record of replays", logkey.Err, err)
	}
}

// replaysPath is the file that lists the requested replays that have started.
func (s *starter) replaysPath() string { return s.paths.Journal("replays.json") }

func (s *starter) readReplays() (done []string, err error) {
	done, _, err = durable.Load[[]string](s.replaysPath())
	if err != nil {
		return nil, hint.With(err, "remove this file, and the replay option in node.args")
	}
	return done, nil
}

func (s *starter) writeReplays(done []string) error {
	return durable.Save(s.replaysPath(), done)
}
