package node

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"roundtable/chain/nodeargs"
	"roundtable/chain/nodefiles"
	"roundtable/internal/child"
	"roundtable/internal/redact"
)

// spawn prepares the configuration and the data, and starts nodeos. drained is closed once its output has been read.
func (s *Supervisor) spawn(ctx context.Context, p plan) (c Process, drained chan struct{}, err error) {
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
	history := nodefiles.LoadHistorySetup(s.cfg.ConfigDir, s.cfg.DataDir, "", s.program.Args)
	s.repairData(layout, history.Dirs)
	if err := createSnapshotsFolder(history.Dirs); err != nil {
		return nil, nil, err
	}
	cmd, err := s.buildCommand(layout, p)
	if err != nil {
		return nil, nil, err
	}
	redact.Refresh() // the new config.ini may have a password, and nodeos prints its options as soon as it starts
	return s.startWithPipes(cmd, setup)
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

// repairData repairs what a kill or a power loss may have left. A failure is only logged: nodeos then reports what it
// cannot use.
func (s *Supervisor) repairData(layout Layout, dirs nodefiles.Dirs) {
	if dropped, err := dropUnwrittenFiles(dirs); len(dropped) > 0 {
		s.log.Warn("deleting files that nodeos left empty", "paths", dropped, "err", err)
	}
	if change, err := layout.JoinBlockLog(); err != nil || change != "" {
		s.log.Warn("blocks.log and blocks.index did not agree", "change", change, "err", err)
	}
	if dropped, err := layout.dropUnwrittenState(); dropped {
		s.log.Warn("deleting a state that an interrupted start left empty", "err", err)
	}
	if dropped, err := nodefiles.DropBadIndexes(dirs.StateHistory); len(dropped) > 0 {
		s.log.Warn("deleting damaged indexes of the state history, which nodeos rebuilds", "paths", dropped, "err", err)
	}
}

// buildCommand lets the program adjust its arguments to the data, and returns the command that starts nodeos.
func (s *Supervisor) buildCommand(layout Layout, p plan) (*exec.Cmd, error) {
	if s.program.Launch != nil {
		var err error
		s.program.Args, err = s.program.Launch(layout, s.program.Args)
		if err != nil {
			return nil, err
		}
	}
	args, err := layout.protectForeignFiles(s.args(p))
	if err != nil {
		return nil, err
	}
	args, err = nodeargs.WithReadableGenesis(args, s.cfg.ConfigDir)
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(s.program.Path, args...) //nolint:noctx // stopped by SIGTERM, not by a context's SIGKILL
	cmd.Env = child.Environment(s.program.Env)
	return cmd, nil
}

func (s *Supervisor) args(p plan) []string {
	return nodeargs.WithManaged(s.cfg.ConfigDir, s.cfg.DataDir, slices.Concat(s.program.Args, p.args))
}

// startWithPipes starts cmd, and passes its stderr to the pipeline. Its stdout too, unless Config.Stdout is set.
func (s *Supervisor) startWithPipes(cmd *exec.Cmd, setup string) (c Process, drained chan struct{}, err error) {
	var ours, theirs []*os.File // the read ends, and the ends for the child
	defer func() {
		closePipes(theirs)
		if err != nil {
			closePipes(ours)
		}
	}()
	stderr, toStderr, err := child.Pipe()
	if err != nil {
		return nil, nil, err
	}
	ours = append(ours, stderr)
	theirs = append(theirs, toStderr)

	var stdout, toStdout *os.File
	if s.cfg.Stdout != nil {
		toStdout, err = s.cfg.Stdout()
		if err != nil {
			return nil, nil, fmt.Errorf("stdout: %w", err)
		}
	} else {
		stdout, toStdout, err = child.Pipe()
		if err != nil {
			return nil, nil, err
		}
		ours = append(ours, stdout)
	}
	theirs = append(theirs, toStdout)

	s.cfg.Pipeline.Touch()
	c, err = s.startNode(cmd, setup, toStdout, toStderr)
	if err != nil {
		return nil, nil, err
	}
	return c, s.drain(ours), nil
}

func closePipes(pipes []*os.File) {
	for _, f := range pipes {
		_ = f.Close()
	}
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
