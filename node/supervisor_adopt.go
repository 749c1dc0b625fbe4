package node

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"roundtable/chain/nodeargs"
	"roundtable/internal/child"
	"roundtable/internal/logkey"
	"roundtable/node/keeper"
)

// Kept describes the node that an earlier manager left running.
type Kept struct {
	Program Program // the program that a restart would run or, if unknown, the running one
	Moved   bool    // its folders differ from those that a restart would use
	// StartedWith reports whether the node was started with Program and the given config.ini and logging.json.
	StartedWith func(config, logging []byte) bool
}

// adopt takes over an earlier manager's node as is, even if a restart would configure it differently [L10].
func (s *Supervisor) adopt(ctx context.Context, kept *keeper.Process, o order) runningNode {
	r := runningNode{Process: kept, args: kept.Node.Args[1:]}
	s.set(func(st *Status) {
		st.PID, st.StartedAt = kept.PID(), s.cfg.Now().Add(-time.Since(kept.Node.Started))
		st.Replaying = nodeargs.Parse(r.args).Has(replayOption)
	})
	s.pauseKept(ctx)
	err := s.tryAdopt(ctx, kept.Node, o)
	var pipes []*os.File
	switch stdout, stderr, failed := s.cfg.Keeper.Pipes(); {
	case failed != nil:
		err = failed
	case s.cfg.AdoptStdout != nil:
		s.cfg.AdoptStdout(stdout)
		pipes = []*os.File{os.NewFile(uintptr(stderr), "stderr")}
	default:
		pipes = []*os.File{os.NewFile(uintptr(stderr), "stderr"), os.NewFile(uintptr(stdout), "stdout")}
	}
	r.drained = s.drain(pipes)
	r.mustStop = err != nil
	if r.mustStop {
		s.log.Warn("the running node cannot be adopted", "pid", kept.PID(), logkey.Reason, err)
	} else {
		s.log.Info("node adopted", "pid", kept.PID(), "program", kept.Node.Path, "tag", s.program.Tag)
	}
	return r
}

// pauseKept pauses a node that may have been producing [L1]. A node that is still starting is already paused, and one
// that is too busy to respond is paused later by the controllers.
func (s *Supervisor) pauseKept(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if s.cfg.Client != nil && s.cfg.Client.Pause(ctx) == nil {
		s.cfg.Pipeline.CountHTTPUp() // the earlier manager consumed the node's "start listening" line
	}
}

// tryAdopt passes a running node to Config.Adopt, or returns why it must be stopped.
func (s *Supervisor) tryAdopt(ctx context.Context, n keeper.Node, o order) error {
	managed := nodeargs.Managed(s.cfg.ConfigDir, s.cfg.DataDir)
	argsStart := min(1+len(managed), len(n.Args)) // where the program's own arguments begin
	s.setLastArgs(n.Args[argsStart:])
	switch {
	case n.Stopping:
		return errors.New("it is already stopping")
	case !o.up:
		return errors.New("it must stay stopped until its data is replaced")
	}
	if err := s.selectProgram(ctx); err != nil {
		s.log.Warn("the running node cannot be restarted at the moment", logkey.Err, err)
		s.program = Program{Path: n.Path, Args: n.Args[argsStart:], Env: n.Env}
	}
	s.setLastArgs(n.Args[argsStart:]) // selectProgram has set those of the next start
	if s.cfg.Adopt != nil {
		s.cfg.Adopt(ctx, Kept{
			Program: s.program, Moved: !slices.Equal(n.Args[1:argsStart], managed),
			StartedWith: func(config, logging []byte) bool { return s.setupDigest(config, logging) == n.Setup },
		})
	}
	return nil
}

// setupDigest fingerprints the program and these configuration files, excluding one-off arguments. If a new release
// changes this computation, reloading the manager into that release triggers a rollout.
func (s *Supervisor) setupDigest(config, logging []byte) string {
	env := slices.Sorted(slices.Values(child.Environment(s.program.Env)))
	all := fmt.Appendf(nil, "%q %q %q %q %q %q", s.program.Tag, s.program.Path, s.args(plan{}), env, config, logging)
	return fmt.Sprintf("%x", sha256.Sum256(all))
}
