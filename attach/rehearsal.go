package attach

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"roundtable/internal/antelope/nodeargs"
	"roundtable/internal/antelope/trialdir"
	"roundtable/internal/feature/instance"
	"roundtable/internal/lib/child"
	"roundtable/internal/lib/fsutil"
	"roundtable/node"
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
	dir, err := p.makeTrialDir()
	if err != nil {
		return fmt.Errorf("attach: trial run of nodeos: %w", err)
	}
	defer func() { _ = os.RemoveAll(dir) }() // holds only the trial's chain
	address, err := p.prepareTrial(ctx, dir)
	if err != nil {
		return fmt.Errorf("attach: trial run of nodeos: %w", err)
	}
	command := p.newTrialCommand(ctx, s, dir, sandbox)
	where := "as user " + userName(p.Node.UID)
	if sandbox != nil {
		where += " in the sandbox of " + p.record.unit()
	}
	if output, err := command.runUntilAPIAnswers(ctx, address); err != nil {
		return &Problem{
			fmt.Sprintf("nodeos does not start %s with the generated configuration (%v%s):\n%s",
				where, err, trialdir.Note(dir), failureLines(output)),
			"fix the cause in " + p.Node.ConfigFile + " or on this host, and run the command again",
		}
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

// makeTrialDir creates the trial run's folder next to the home, because /tmp may be hidden from the service.
func (p *Plan) makeTrialDir() (string, error) {
	parent := filepath.Dir(p.unit.home)
	if parent == instance.HomesDir { // the unit hides that folder too
		parent = filepath.Dir(parent)
	}
	fallbacks := trialdir.Places("")
	if p.service != nil { // the unit hides all the usual temporary folders
		fallbacks = []string{"/opt"}
	}
	return trialdir.Make(append([]string{fsutil.NearestExisting(parent)}, fallbacks...)...)
}

// prepareTrial writes the configuration and the start script, and returns the API address.
func (p *Plan) prepareTrial(ctx context.Context, dir string) (address string, err error) {
	config, address, err := p.trialConfig(ctx)
	if err != nil {
		return "", err
	}
	files := map[string][]byte{"config/config.ini": config, "start": []byte(p.trialScript(dir))}
	for name, text := range p.features {
		files[filepath.Join("config", featuresDir, name)] = text
	}
	if err := os.MkdirAll(filepath.Join(dir, "config", featuresDir), 0o700); err != nil {
		return "", err
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			return "", err
		}
	}
	if os.Geteuid() != 0 {
		return address, nil
	}
	var paths []string
	err = filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error { paths = append(paths, path); return err })
	for _, path := range slices.Backward(paths) { // chown the folder last, so the user cannot swap files
		err = errors.Join(err, os.Lchown(path, p.Node.UID, p.Node.GID))
	}
	return address, err
}

// trialScript returns a script that tests access to the live files and then executes nodeos.
func (p *Plan) trialScript(dir string) string {
	var b strings.Builder
	test := func(flag, verb string, paths []string) {
		for _, path := range paths {
			if _, err := os.Stat(path); err == nil {
				fmt.Fprintf(&b, "test %s %s || { echo %s; exit 1; }\n",
					flag, shellQuoted(path), shellQuoted("error: cannot "+verb+" "+path))
			}
		}
	}
	test("-w", "write to", p.unit.writes)
	test("-r", "read", p.unit.reads)
	for name, value := range p.Env {
		fmt.Fprintf(&b, "export %s\n", shellQuoted(name+"="+value))
	}
	fmt.Fprintf(&b, "cd %s && exec", shellQuoted(dir))
	command := []string{p.Program, "--config-dir", filepath.Join(dir, "config"), "--data-dir", filepath.Join(dir, "data")}
	external := func(o nodeargs.Option) bool { return namesExternalResource(o.Name) }
	command = append(command, nodeargs.Parse(p.Settings.Args).Without(external).Args()...)
	for _, arg := range command {
		b.WriteString(" " + shellQuoted(arg))
	}
	return b.String() + "\n"
}

type trialCommand struct {
	cmd     *exec.Cmd
	options child.Options
	stop    func(*child.Process) // kills everything that cmd started
}

// directTrial returns a trialCommand that runs nodeos as a child that dies with this process.
func directTrial(cmd *exec.Cmd) trialCommand {
	return trialCommand{cmd, child.Options{DeathSignal: syscall.SIGKILL}, (*child.Process).Kill}
}

func (p *Plan) newTrialCommand(ctx context.Context, s *System, dir string, sandbox []directive) trialCommand {
	ctx = context.WithoutCancel(ctx) // trialCommand.stop terminates it
	script := filepath.Join(dir, "start")
	if sandbox == nil {
		command := directTrial(exec.CommandContext(ctx, "/bin/sh", script))
		command.options.User = credential(p.Node.UID, p.Node.GID, p.unit.groups)
		return command
	}
	unit := strings.TrimPrefix(filepath.Base(dir), ".") + ".service"
	args := append(transientUnit(append(sandbox,
		directive{"ReadWritePaths", quoted(dir)}, directive{"KillSignal", "SIGKILL"},
		directive{"RuntimeMaxSec", fmt.Sprint(trialTimeout.Seconds())}, // in case this process dies
	)), "--unit="+unit)
	cmd := exec.CommandContext(ctx, "systemd-run", append(args, "/bin/sh", strings.ReplaceAll(script, "$", "$$"))...)
	return trialCommand{cmd: cmd, stop: func(c *child.Process) {
		if _, err := s.Run(ctx, "systemctl", "stop", unit); err != nil {
			c.Kill()
		}
	}}
}

// transientUnit returns the systemd-run options that run a command in a sandbox and wait for it.
func transientUnit(sandbox []directive) []string {
	args := []string{"--quiet", "--wait", "--pipe", "--collect"}
	for _, d := range sandbox {
		args = append(args, "--property="+d.key+"="+d.value)
	}
	return args
}

// runUntilAPIAnswers runs nodeos until its main thread answers an API call, and then stops it.
func (t trialCommand) runUntilAPIAnswers(ctx context.Context, address string) (output string, err error) {
	client, err := Endpoint{Address: address}.dial()
	if err != nil {
		return "", err
	}
	defer client.Close()
	var out strings.Builder
	t.cmd.Stdout = &out
	t.cmd.Stderr = &out
	t.cmd.WaitDelay = time.Second
	c, err := child.Start(t.cmd, t.options)
	if err != nil {
		return "", err
	}
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for {
		select {
		case <-c.Done():
			return out.String(), cmp.Or(c.Wait(), errors.New("it exited"))
		case <-ctx.Done():
			t.stop(c)
			<-c.Done()
			return out.String(), fmt.Errorf("its API did not answer: %w", ctx.Err())
		case <-tick.C:
			if _, err := client.Paused(ctx); err == nil {
				t.stop(c)
				<-c.Done()
				return "", nil
			}
		}
	}
}

// failureLines returns the lines of nodeos' output that explain its failure, with keys masked.
func failureLines(output string) string {
	const maxLines, width = 6, 300
	var lines []string
	for line := range strings.Lines(output) {
		routine := slices.ContainsFunc([]string{"info ", "debug ", "<6>", "<7>"}, func(level string) bool {
			return strings.HasPrefix(line, level)
		})
		line = strings.TrimSpace(node.Mask(line))
		if line != "" && !routine {
			lines = append(lines, "  "+strings.ToValidUTF8(line[:min(len(line), width)], ""))
		}
	}
	if first := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, "  error") }); first >= 0 {
		return strings.Join(lines[first:min(len(lines), first+maxLines)], "\n")
	}
	return strings.Join(lines[max(0, len(lines)-maxLines):], "\n")
}
