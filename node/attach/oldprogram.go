package attach

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/internal/child"
	"roundtable/internal/fsutil"
	"roundtable/internal/proc"
	"roundtable/node"
	"roundtable/node/attach/running"
	"roundtable/node/trial"
)

// Upgrading the cluster does not upgrade the old node's binary, so detach may return to a different version.

const (
	stateTrialTimeout = 2 * time.Minute // canReadState takes a few seconds

	nodeosFlagHint = "; or, if the old node now starts a different binary, specify it: roundtable detach --nodeos PATH"
	imageHint      = "keep the container stopped: roundtable detach --keep-production; " +
		"or specify a copy of its nodeos on this host: roundtable detach --nodeos PATH"
)

// recordProgram records which nodeos binary detach will revert to. If the operator names a script, it is assumed to be
// the old node's wrapper.
func (p *Plan) recordProgram() {
	r := p.record
	n := &p.Node
	r.Program = p.Program
	if n.Container != "" {
		r.Image = releaseVersion(p.info.Version)
		r.ImageID = p.container.Image
	} else if _, script := readScript(p.Program); !script && filepath.IsAbs(n.Program) {
		r.Program = n.Program
	}
}

// CheckOldProgram compares the nodeos that Detach would start with the running one, and prints how they differ. It
// refuses a binary that would fail to start, or might. Nothing is stopped or changed.
func (s *Steps) CheckOldProgram(ctx context.Context, r *Record) error {
	doubt, err := s.newMove(r, "detach").compareOldProgram(ctx)
	if doubt != nil {
		return &Problem{"cannot tell " + doubt.Text, doubt.Hint}
	}
	return err
}

// compareOldProgram implements CheckOldProgram. doubt is the question that it could not answer, if any.
func (m *move) compareOldProgram(ctx context.Context) (doubt *Problem, err error) {
	r, _ := m.r.startTarget()
	if _, err := exec.LookPath(r.Program); err != nil && r.Owner.Container == "" {
		return nil, &Problem{
			fmt.Sprintf("the old nodeos does not run (%v)", err),
			"install the cluster's nodeos version as " + r.Program + nodeosFlagHint,
		}
	}
	own, err := m.ownNode()
	if err != nil {
		return nil, err
	}
	if own == nil || own.Program == "" {
		return &Problem{"whether " + r.Program + " can read the state, because this member's node is not running",
			repairNodeHint}, nil
	}
	current := node.Program{Path: m.System.executable(*own), Args: own.Args, Env: own.Env}
	old := node.Program{Path: r.Program, Env: current.Env}
	if r.Owner.Container == "" && fsutil.SameFile(old.Path, current.Path) {
		return nil, nil
	}
	replaced, err := m.System.replacedImage(ctx, r)
	if err != nil {
		return unknownImage(r, err), nil
	}
	// A trial takes seconds, which the gap before our window may not have. So it is repeated only for other files.
	trial := fmt.Sprint(r.Image, fileIdentity(old.Path), fileIdentity(current.Path))
	if replaced != nil {
		trial += replaced.Image
	}
	if m.System.passedTrial == trial {
		return nil, nil
	}
	image := r.Image
	if replaced != nil {
		image, err = m.System.imageVersion(ctx, r.Owner.Engine, replaced)
	}
	if err != nil {
		return unknownImage(r, err), nil
	}
	version := "of unknown version"
	if state, err := m.state(ctx); err == nil {
		if info, err := query(ctx, m.host, state.NodeAPI, nodeAPI.Info); err == nil {
			version = releaseVersion(info.Version)
		}
	}
	err = r.Manager.asUser(func() (err error) {
		doubt, err = m.compareBinaries(ctx, old, current, version, image)
		return err
	})
	if doubt == nil && err == nil {
		m.System.passedTrial = trial
	}
	return doubt, err
}

func unknownImage(r *Record, err error) (doubt *Problem) {
	return &Problem{fmt.Sprintf("which nodeos the %s has now (%v)", r.Owner, err), imageHint}
}

// fileIdentity returns a text that changes when a file is edited or replaced.
func fileIdentity(path string) string {
	var stat unix.Stat_t
	if err := unix.Stat(path, &stat); err != nil {
		return err.Error()
	}
	return fmt.Sprint(stat.Dev, stat.Ino, stat.Size, stat.Ctim)
}

// compareBinaries implements compareOldProgram for two different files. version is the version of the running binary,
// and image that of the old node's container, if known.
func (m *move) compareBinaries(
	ctx context.Context, old, current node.Program, version, image string,
) (doubt *Problem, err error) {
	r, _ := m.r.startTarget()
	fixHint := fmt.Sprintf("install nodeos %s as %s", version, old.Path) + nodeosFlagHint
	out, err := runNodeos(ctx, old, "--full-version", nil)
	oldVersion := releaseVersion(out)
	where := old.Path
	if r.Owner.Container != "" {
		oldVersion, where = cmp.Or(image, oldVersion), "in the "+r.Owner.String()
		fixHint = imageHint
	} else if cannotRun(err) {
		return nil, &Problem{fmt.Sprintf("the old nodeos, %s, does not run (%v)", old.Path, err), fixHint}
	}
	difference := fmt.Sprintf("this member runs nodeos %s, and the old node would run %s (%s)",
		version, cmp.Or(oldVersion, "an unknown version"), where)
	hasCopy := err == nil && oldVersion == releaseVersion(out)
	if r.Owner.Container != "" && !hasCopy && oldVersion == version { // the version is all that an image tells
		return nil, nil
	}
	canRead := false
	if hasCopy {
		canRead, err = canReadState(ctx, r.Home, old, current)
	} else if err == nil {
		err = errors.New("this host has no copy of that version")
	}
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case err != nil:
		return &Problem{fmt.Sprintf("whether the old nodeos can read the state (%v): %s", err, difference), fixHint}, nil
	case !canRead:
		return nil, &Problem{difference + ", which cannot read the state", fixHint}
	case oldVersion != version:
		m.note("%s, which can read the state", difference)
	}
	return nil, nil
}

// cannotRun reports whether a program is missing, is not executable, or exited with an error. A timeout proves nothing.
func cannotRun(err error) bool {
	if failure, ok := errors.AsType[*child.HelperError](err); ok && failure.Err == nil {
		return failure.Code > 0
	}
	return errors.Is(err, exec.ErrNotFound) || errors.Is(err, os.ErrNotExist) || errors.Is(err, os.ErrPermission) ||
		errors.Is(err, child.ErrLineEndings)
}

// canReadState tests, on an empty chain, whether one nodeos can load the state written by another.
func canReadState(ctx context.Context, home string, reader, writer node.Program) (bool, error) {
	writer.Home = home
	ctx, cancel := context.WithTimeout(ctx, stateTrialTimeout)
	defer cancel()
	return trial.ReadsState(ctx, trial.Config{Program: writer}, reader)
}

// executable returns a path to a node's running binary, even if a package has since replaced it.
func (s *System) executable(n running.Node) string {
	exe := proc.FS(s.Proc).Path(n.PID, "exe")
	if fsutil.SameFile(n.Program, exe) {
		return n.Program
	}
	return exe
}
