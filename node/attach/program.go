package attach

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"

	"roundtable/internal/child"
	"roundtable/internal/fsutil"
	"roundtable/node"
	"roundtable/node/trial"
)

// runNodeos runs nodeos as the node's user, with an option such as --help that only prints.
func (p *Plan) runNodeos(ctx context.Context, option string) (string, error) {
	program := node.Program{Path: p.Program, Env: p.environ()}
	return runNodeos(ctx, program, option, credential(p.Node.UID, p.Node.GID, p.groups))
}

func runNodeos(ctx context.Context, p node.Program, option string, user *syscall.Credential) (string, error) {
	out, err := child.Helper{
		Path: p.Path, Args: []string{option}, BaseEnv: p.Env, User: user,
		Stderr: func([]byte) {}, // a wrapper script may print secrets, which must stay out of the error
	}.Query(ctx)
	return string(out), err
}

// checkGate tests nodeos against a signing gate, running as the node's user.
func (p *Plan) checkGate(ctx context.Context) error {
	tempHome, err := trial.MakeDir(p.trialPlaces()...) // stands in for the home, which does not exist yet
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(tempHome) }()
	if os.Geteuid() == 0 {
		if err := os.Lchown(tempHome, p.Node.UID, p.Node.GID); err != nil {
			return err
		}
	}
	return asUserWithGroups(p.Node.UID, p.Node.GID, p.groups, func() error {
		warnings, err := trial.CheckProgram(ctx, node.Program{Path: p.Program, Env: p.environ(), Home: tempHome})
		for _, warning := range warnings {
			addPlanLine(&p.trialResults, "warning: %s: %s", p.Program, warning)
		}
		return err
	})
}

// checkProgram finds nodeos on this host, and checks that it is the version that wrote the state.
func (p *Plan) checkProgram(ctx context.Context) error {
	inContainer := p.Node.Container != "" && p.Program == p.Node.Program
	err := p.tryProgram(ctx, inContainer)
	if err == nil || !inContainer {
		return err
	}
	// The host's package need not install it where the image has it.
	for _, name := range []string{filepath.Base(p.Node.Program), "nodeos"} {
		found, lookErr := exec.LookPath(name)
		if lookErr != nil {
			continue
		}
		p.Program = found
		if err = p.tryProgram(ctx, false); err == nil {
			p.Settings.change("the program: %s, on this host", p.Program)
			return nil
		}
	}
	return err
}

// tryProgram checks p.Program, and makes its path absolute. inContainer means that the path is the container's.
func (p *Plan) tryProgram(ctx context.Context, inContainer bool) error {
	if found, err := exec.LookPath(p.Program); err == nil { // the service has a different PATH and working directory
		if p.Program, err = fsutil.Abs(found); err != nil {
			return err
		}
	}
	out, err := p.runNodeos(ctx, "--full-version")
	if err != nil {
		text := fmt.Sprintf("%s does not run on this host: %v", p.Program, err)
		if inContainer {
			text = "nodeos exists only in the container, but the manager must run it on the host"
		}
		name := strings.TrimSpace("nodeos " + p.info.Version)
		return &Problem{text, "install " + name + " here, in a folder of PATH, or specify its path: --nodeos PATH"}
	}
	if got := releaseVersion(out); p.info.Version != "" && got != releaseVersion(p.info.Version) {
		return &Problem{
			fmt.Sprintf("%s is version %s, but the running node is %s", p.Program, got, p.info.Version),
			"only the version that wrote the state is sure to read it: install it, specify its path with --nodeos PATH, " +
				"or first restart the old node with this binary",
		}
	}
	return nil
}

// releaseVersion strips the commit hash from a version. A nodeos built from a source archive reports "unknown".
func releaseVersion(version string) string {
	if v, err := node.ParseVersion(version); err == nil {
		return v.String()
	}
	line, _, _ := strings.Cut(strings.TrimSpace(version), "\n")
	return line
}

// usage maps each nodeos option to whether it takes a value.
type usage map[string]bool

var usageLine = regexp.MustCompile(`(?m)^  (?:-\w \[ )?--([\w-]+)(?: \])?( arg\b| runtime\b)?`)

// parseUsage reads the output of --help.
func parseUsage(help string) usage {
	u := usage{}
	for _, m := range usageLine.FindAllStringSubmatch(help, -1) {
		u[m[1]] = m[2] != ""
	}
	return u
}
