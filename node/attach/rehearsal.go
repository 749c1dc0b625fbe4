package attach

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/instance"
	"roundtable/node"
	"roundtable/node/nodelog"
	"roundtable/node/trial"
)

// trialTimeout limits a trial run of nodeos, which takes a second or two on an idle machine.
const trialTimeout = 90 * time.Second

// trialRun lets nodeos itself check the generated configuration. nodeos starts on an empty chain in a temporary folder,
// with the user and sandbox that the manager will have, and is stopped as soon as its API answers. The live folders are
// only tested for access.
func (p *Plan) trialRun(ctx context.Context, s *System) error {
	ctx, cancel := context.WithTimeout(ctx, trialTimeout)
	defer cancel()
	sandbox, err := p.sandbox(ctx, s)
	if err != nil {
		return err
	}
	where := "as user " + userName(p.Node.UID)
	if sandbox != nil {
		where += " in the sandbox of " + p.record.unit()
	}
	err = runUntilAPIAnswers(ctx, trial.Spec{
		Program: node.Program{Path: p.Program, Args: p.Settings.Args}, Places: p.trialPlaces(), Configure: p.trialSetup,
		Wrap: func(dir string, command []string) (trial.Wrapper, error) {
			if err := p.prepareTrial(dir, command); err != nil {
				return trial.Wrapper{}, err
			}
			return p.trialWrapper(ctx, s, dir, sandbox), nil
		},
	})
	if failure, failed := errors.AsType[*startFailure](err); failed {
		return &Problem{
			fmt.Sprintf("nodeos does not start %s with the generated configuration (%v%s):\n%s",
				where, failure, failure.note, failureLines(failure.output)),
			"fix the cause in " + p.Node.ConfigFile + " or on this host, and run the command again",
		}
	}
	if err != nil {
		return fmt.Errorf("attach: trial run of nodeos: %w", err)
	}
	if !p.NoProducer {
		where += ", and works with the signing gate"
	}
	addPlanLine(&p.trialResults, "checked: nodeos starts with the new configuration %s", where)
	if p.service != nil && sandbox == nil {
		addPlanLine(&p.trialResults,
			"not checked: the sandbox of %s, because systemd reports no settings for that unit", p.record.unit())
	}
	return nil
}

// systemdRuntimeDir exists if the machine was booted with systemd.
const systemdRuntimeDir = "/run/systemd/system"

// sandbox returns the directives that the manager's processes will run with; nil without systemd.
func (p *Plan) sandbox(ctx context.Context, s *System) ([]directive, error) {
	if _, err := os.Stat(systemdRuntimeDir); p.service == nil || errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	name := instance.Of(p.unit.home)
	unit, err := s.Run(ctx, "systemctl", "cat", name.Unit())
	if err != nil {
		return nil, &Problem{
			"systemd has no usable " + name.Unit() + ": " + err.Error(),
			"install the package, or specify your own commands: --manager-start CMD --manager-stop CMD",
		}
	}
	if installed := executionDirectives(name, unit); len(installed) > 0 {
		return append(installed, p.unit.directives()...), nil
	}
	return nil, nil
}

// executionDirectives returns a unit's directives that affect its processes' view of the machine. It omits directives
// that create, clean or start something.
func executionDirectives(name instance.Name, unit string) (all []directive) {
	prefixes := []string{
		"Protect", "Private", "Restrict", "SystemCall", "Limit", "Capability", "Ambient", "NoNewPrivileges", "LockPersonality",
		"MemoryDeny", "UMask", "KeyringMode", "ReadOnlyPaths", "ReadWritePaths", "InaccessiblePaths", "NoExecPaths", "ExecPaths",
		"Bind", "TemporaryFileSystem", "IPAddress", "Environment", "SupplementaryGroups", "ProcSubset", "User", "Group",
	}
	section := ""
	for line := range strings.Lines(strings.ReplaceAll(unit, "\\\n", " ")) {
		key, value, _ := strings.Cut(line, "=")
		key = strings.TrimSpace(key)
		if strings.HasPrefix(key, "[") {
			section = key
		}
		prefixed := func(prefix string) bool { return strings.HasPrefix(key, prefix) }
		if section == "[Service]" && slices.ContainsFunc(prefixes, prefixed) {
			all = append(all, directive{key, name.Expand(strings.TrimSpace(value))})
		}
	}
	return all
}

// trialPlaces returns the places for a trial run's folder. The first is next to the home, because /tmp may be hidden
// from the service.
func (p *Plan) trialPlaces() []string {
	parent := filepath.Dir(p.unit.home)
	if parent == instance.HomesDir { // the unit hides that folder too
		parent = filepath.Dir(parent)
	}
	fallbacks := trial.Places("")
	if p.service != nil { // the unit hides all the usual temporary folders
		fallbacks = []string{"/opt"}
	}
	return append([]string{fsutil.NearestExisting(parent)}, fallbacks...)
}

// trialSetup implements trial.Spec.Configure.
func (p *Plan) trialSetup(_ string, freeAddress func() string) (trial.Setup, error) {
	config, address, err := p.trialConfig(freeAddress)
	files := map[string][]byte{"config.ini": config}
	for name, text := range p.features {
		files[filepath.Join(featuresDir, name)] = text
	}
	return trial.Setup{Files: files, API: address}, err
}

// trialScriptName is the script in a trial run's folder that starts nodeos.
const trialScriptName = "start"

// prepareTrial writes the start script, and gives the trial run's folder to the node's user.
func (p *Plan) prepareTrial(dir string, command []string) error {
	if err := os.WriteFile(filepath.Join(dir, trialScriptName), []byte(p.trialScript(dir, command)), 0o600); err != nil {
		return err
	}
	if os.Geteuid() != 0 {
		return nil
	}
	var paths []string
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error { paths = append(paths, path); return err })
	for _, path := range slices.Backward(paths) { // chown the folder last, so the user cannot swap files
		err = errors.Join(err, os.Lchown(path, p.Node.UID, p.Node.GID))
	}
	return err
}

// trialScript returns a script that tests access to the live files and then executes nodeos.
func (p *Plan) trialScript(dir string, command []string) string {
	var b strings.Builder
	test := func(flag, verb string, paths []string) {
		for _, path := range paths {
			if _, err := os.Stat(path); err == nil {
				fmt.Fprintf(&b, "test %s %s || { echo %s; exit 1; }\n",
					flag, hint.Quote(path), hint.Quote("error: cannot "+verb+" "+path))
			}
		}
	}
	test("-w", "write to", p.unit.writes)
	test("-r", "read", p.unit.reads)
	for name, value := range p.Env {
		fmt.Fprintf(&b, "export %s\n", hint.Quote(name+"="+value))
	}
	// The unit's EnvironmentFile may have the manager's token.
	b.WriteString(`for name in $(env | sed -n 's/^\(ROUNDTABLE_[A-Za-z0-9_]*\)=.*/\1/p'); do unset "$name"; done` + "\n")
	fmt.Fprintf(&b, "cd %s && exec", hint.Quote(dir))
	for _, arg := range command {
		b.WriteString(" " + hint.Quote(arg))
	}
	return b.String() + "\n"
}

// trialWrapper returns the command that runs the start script as the node's user, and in the sandbox if there is one.
func (p *Plan) trialWrapper(ctx context.Context, s *System, dir string, sandbox []directive) trial.Wrapper {
	script := filepath.Join(dir, trialScriptName)
	if sandbox == nil {
		return trial.Wrapper{Command: []string{"/bin/sh", script}, User: credential(p.Node.UID, p.Node.GID, p.unit.groups)}
	}
	unit := strings.TrimPrefix(filepath.Base(dir), ".") + ".service"
	options := transientUnit(slices.Concat(sandbox, []directive{
		{"ReadWritePaths", quoted(dir)}, {"KillSignal", "SIGKILL"},
		{"RuntimeMaxSec", fmt.Sprint(trialTimeout.Seconds())}, // in case this process dies
		// A unit inherits nothing from systemd-run.
		{"Nice", strconv.Itoa(trial.UrgentNiceness)}, {"OOMScoreAdjust", "1000"},
	}))
	command := []string{"--unit=" + unit, "/bin/sh", strings.ReplaceAll(script, "$", "$$")}
	return trial.Wrapper{
		Command: slices.Concat([]string{"systemd-run"}, options, command),
		Stop: func() error {
			_, err := s.Run(context.WithoutCancel(ctx), "systemctl", "stop", unit)
			return err
		},
	}
}

// transientUnit returns the systemd-run options that run a command in a sandbox and wait for it.
func transientUnit(sandbox []directive) []string {
	args := []string{"--quiet", "--wait", "--pipe", "--collect"}
	for _, d := range sandbox {
		args = append(args, "--property="+d.key+"="+d.value)
	}
	return args
}

// failureLines returns the lines of nodeos' output that explain its failure, with keys masked.
func failureLines(output string) string {
	const maxLines, width = 6, 300
	var lines []string
	for line := range strings.Lines(output) {
		routine := slices.ContainsFunc([]string{"info ", "debug ", "<6>", "<7>"}, func(level string) bool {
			return strings.HasPrefix(line, level)
		})
		line = strings.TrimSpace(nodelog.Mask(line))
		if line != "" && !routine {
			lines = append(lines, "  "+strings.ToValidUTF8(line[:min(len(line), width)], ""))
		}
	}
	if first := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, "  error") }); first >= 0 {
		return strings.Join(lines[first:min(len(lines), first+maxLines)], "\n")
	}
	return strings.Join(lines[max(0, len(lines)-maxLines):], "\n")
}
