package attach

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"roundtable/internal/antelope/nodeargs"
	"roundtable/internal/antelope/trialdir"
	"roundtable/internal/lib/fsutil"
	"roundtable/internal/lib/proc"
	"roundtable/node"
	"roundtable/node/running"
)

// Upgrading the cluster does not upgrade the old node's binary, so detach may return to a different version.

const (
	stateTrialTimeout = 2 * time.Minute // canReadState takes a few seconds

	nodeosFlagHint = "; or, if the old node now starts a different binary, specify it: roundtable detach --nodeos PATH"
)

// recordProgram records which nodeos binary detach will revert to. If the operator names a script, it is assumed to be
// the old node's wrapper.
func (p *Plan) recordProgram() {
	r, n := p.record, &p.Node
	r.Program = p.Program
	if n.Container != "" {
		r.Image = releaseVersion(p.info.Version)
	} else if _, script := readScript(p.Program); !script && filepath.IsAbs(n.Program) {
		r.Program = n.Program
	}
}

// CheckOldProgram compares the nodeos that Detach would start with the running one, and prints how they differ. It
// refuses a binary that would fail to start. Nothing is stopped or changed.
func (s *Steps) CheckOldProgram(ctx context.Context, r *Record) error {
	nodes, _ := s.System.machine().Using(r.Data) // without a node, there is nothing to compare with
	i := slices.IndexFunc(nodes, func(n running.Node) bool { return n.Managed && n.Program != "" })
	if _, err := exec.LookPath(r.Program); err != nil && r.Owner.Container == "" {
		return &Problem{
			fmt.Sprintf("the old nodeos does not run (%v)", err),
			"install the cluster's nodeos version as " + r.Program + nodeosFlagHint,
		}
	}
	if i < 0 {
		s.Say("not checked: whether %s can read the state, because this member's node is not running", r.Program)
		return nil
	}
	current := node.Program{
		Path: s.System.executable(nodes[i]), Args: withoutManagedOptions(nodes[i].Args), Env: nodes[i].Env,
	}
	old := node.Program{Path: r.Program, Env: current.Env}
	if r.Owner.Container == "" && fsutil.SameFile(old.Path, current.Path) {
		return nil
	}
	version := "of unknown version"
	if state, err := s.newMove(r, "detach").state(ctx); err == nil {
		if info, err := query(ctx, s.System.machine(), state.NodeAPI, nodeAPI.Info); err == nil {
			version = releaseVersion(info.Version)
		}
	}
	return r.Manager.asUser(func() error { return s.compareBinaries(ctx, r, old, current, version) })
}

// compareBinaries implements CheckOldProgram for two different files. version is the version of the running binary.
func (s *Steps) compareBinaries(ctx context.Context, r *Record, old, current node.Program, version string) error {
	fixHint := fmt.Sprintf("install nodeos %s as %s", version, old.Path) + nodeosFlagHint
	out, err := runNodeos(ctx, old, "--full-version", nil)
	oldVersion, where := releaseVersion(out), old.Path
	if r.Owner.Container != "" {
		oldVersion, where = cmp.Or(r.Image, oldVersion), "in the "+r.Owner.String()
		fixHint = "a container's image cannot be changed, so keep it stopped: roundtable detach --keep-production; " +
			"or, if you have replaced its nodeos, specify a copy on this host: roundtable detach --nodeos PATH"
	} else if cannotRun(err) {
		return &Problem{fmt.Sprintf("the old nodeos, %s, does not run (%v)", old.Path, err), fixHint}
	}
	difference := fmt.Sprintf("this member runs nodeos %s, and the old node would run %s (%s)",
		version, cmp.Or(oldVersion, "an unknown version"), where)
	canRead := false
	if err == nil && oldVersion != releaseVersion(out) {
		err = errors.New("this host has no copy of that version")
	} else if err == nil {
		canRead, err = canReadState(ctx, r.Home, old, current)
	}
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err != nil:
		s.Say("%s; it is unknown whether that version can read the state: %v", difference, err)
	case !canRead:
		return &Problem{difference + ", which cannot read the state", fixHint}
	case oldVersion != version:
		s.Say("%s, which can read the state", difference)
	}
	return nil
}

// cannotRun reports whether a program is missing, is not executable, or exited with an error. A timeout proves nothing.
func cannotRun(err error) bool {
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.Exited()
	}
	return errors.Is(err, exec.ErrNotFound) || errors.Is(err, os.ErrNotExist) || errors.Is(err, os.ErrPermission)
}

// canReadState tests, on an empty chain, whether one nodeos can load the state written by another.
func canReadState(ctx context.Context, home string, reader, writer node.Program) (bool, error) {
	dir, err := trialdir.Make(trialdir.Places(home)...)
	if err != nil {
		return false, err
	}
	defer func() { _ = os.RemoveAll(dir) }() // holds only the test chain
	ctx, cancel := context.WithTimeout(ctx, stateTrialTimeout)
	defer cancel()
	return node.ReadsState(ctx, node.TrialConfig{Program: writer, Dir: dir}, reader)
}

// executable returns a path to a node's running binary, even if a package has since replaced it.
func (s *System) executable(n running.Node) string {
	exe := proc.FS(s.Proc).Path(n.PID, "exe")
	if fsutil.SameFile(n.Program, exe) {
		return n.Program
	}
	return exe
}

// withoutManagedOptions strips the manager's own options and the chain-specific ones from a running node's arguments.
func withoutManagedOptions(args []string) []string {
	return nodeargs.Parse(isolatedArgs(nodeargs.Parse(args))).Without(func(o nodeargs.Option) bool {
		return o.MayBe("config-dir", "data-dir", "pause-on-startup", "enable-stale-production", "genesis-json")
	}).Args()
}
