package node

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"roundtable/internal/keeper"
	"roundtable/internal/nodeargs"
	"roundtable/logkey"
)

// adopt takes over the node of an earlier manager [L10]. If this manager would not start it in the same way, the
// result says so, and the node is to be stopped.
func (s *Supervisor) adopt(ctx context.Context, kept *keeper.Process, o order) running {
	r := running{nodeProcess: kept, args: kept.Node.Args[1:]}
	s.set(func(st *Status) {
		st.PID, st.StartedAt = kept.PID(), s.cfg.Now().Add(-time.Since(kept.Node.Started))
		st.Replaying = nodeargs.Parse(r.args).Has(replayOption)
	})
	s.pauseKept(ctx)
	err := s.checkKept(ctx, kept.Node, o)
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
	switch {
	case err == nil:
		s.log.Info("node adopted", "pid", kept.PID(), "program", s.program.Path, "tag", s.program.Tag)
	case ctx.Err() == nil: // otherwise the check was cut short, and the next manager decides
		r.outdated = true
		s.log.Warn("the running node cannot be adopted", "pid", kept.PID(), logkey.Reason, err)
	}
	return r
}

// pauseKept pauses a node that may have been producing [L1]. One that is starting is paused already, and one that is
// busy is paused by the controllers later.
func (s *Supervisor) pauseKept(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if s.cfg.Client != nil && s.cfg.Client.Pause(ctx) == nil {
		s.cfg.Pipeline.httpUps.Add(1) // its line about that went to the earlier manager
	}
}

// checkKept returns why a running node must be stopped, or nil.
func (s *Supervisor) checkKept(ctx context.Context, n keeper.Node, o order) error {
	switch {
	case n.Stopping:
		return errors.New("it is already stopping")
	case !o.up:
		return errors.New("it has to wait for other data")
	}
	setup, err := s.prepare(ctx)
	if err == nil && setup != n.Setup {
		return errors.New("its program or configuration has changed")
	}
	return err
}

// setupDigest identifies what nodeos would start with now, apart from the arguments for a single start. If a release
// computes it differently, a reload to that release restarts the node.
func (s *Supervisor) setupDigest() (string, error) {
	config, err := os.ReadFile(filepath.Join(s.cfg.ConfigDir, "config.ini"))
	if err != nil {
		return "", fmt.Errorf("no config.ini, and nodeos would make one that listens on 0.0.0.0: %w", err)
	}
	logging, _ := os.ReadFile(filepath.Join(s.cfg.ConfigDir, "logging.json")) // optional
	env := slices.Sorted(slices.Values(environment(s.program.Env)))
	all := fmt.Appendf(nil, "%q %q %q %q %q %q", s.program.Tag, s.program.Path, s.args(plan{}), env, config, logging)
	return fmt.Sprintf("%x", sha256.Sum256(all)), nil
}
