package command

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"roundtable/chain/nodefiles"
	"roundtable/internal/fsutil"
	"roundtable/internal/textfile"
	"roundtable/jobs/spec"
)

const (
	defaultMemory = 1 << 30
	defaultPath   = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
)

// plan is what the manager tells the launcher. It goes through a pipe, since Env may hold secrets.
type plan struct {
	Program string   `json:"program"`
	Args    []string `json:"args"`
	Env     []string `json:"env"`
	Dir     string   `json:"dir"`
	Memory  uint64   `json:"memory"`
	Rules   []rule   `json:"rules"`

	Touch []string `json:"touch,omitempty"` // if set, the launcher only looks at these paths: see awaitShares
}

// Check validates a command as a real attempt would, but runs nothing. dir is the working folder. It returns the
// program's path.
func (e *Executor) Check(c spec.Command, dir string) (program string, err error) {
	if len(c.Remove) > 0 {
		if _, err := e.plan(c, c.Remove, dir, e.cfg.Temp); err != nil {
			return "", fmt.Errorf("remove: %w", err)
		}
	}
	p, err := e.plan(c, c.Run, dir, e.cfg.Temp)
	return p.Program, err
}

// plan decides what the launcher runs, and with which rights. It rejects a program that could not start.
func (e *Executor) plan(c spec.Command, args []string, dir, temp string) (plan, error) {
	p := plan{Args: args, Dir: dir, Memory: cmp.Or(c.Memory, defaultMemory)}
	if err := c.CheckConfinement(Unconfined()); err != nil {
		return p, err
	}
	if len(p.Args) == 0 {
		return p, errors.New(`the job's file has no program for removals; set "remove" in [command]`)
	}
	env := map[string]string{"PATH": defaultPath, "HOME": dir, "TMPDIR": temp, "LANG": "C.UTF-8"}
	maps.Copy(env, c.Env)
	for _, name := range slices.Sorted(maps.Keys(env)) {
		p.Env = append(p.Env, name+"="+env[name])
	}
	var err error
	if p.Program, err = findProgram(p.Args[0], env["PATH"]); err != nil {
		return p, err
	}
	if e.cfg.Check != nil {
		if err := e.cfg.Check(p.Program); err != nil {
			return p, err
		}
	}
	if p.Rules, err = e.cfg.Guard().rules(p, c, temp); err != nil {
		return p, err
	}
	return p, cmp.Or(p.checkStart(env["PATH"]), p.checkScript())
}

// interpreterPattern matches the programs whose first operand is a script.
var interpreterPattern = regexp.MustCompile(`^((ba|da|k|z)?sh|python|perl|ruby|php|lua)[\d.]*$`)

// plainFlag matches interpreter flags that neither take a value nor replace the script.
var plainFlag = regexp.MustCompile(`^-[uxwBO]+$`)

// checkScript returns an error if an interpreter could not open its script.
func (p plan) checkScript() error {
	i := slices.IndexFunc(p.Args[1:], func(arg string) bool { return !plainFlag.MatchString(arg) })
	if i < 0 || !interpreterPattern.MatchString(filepath.Base(p.Program)) || !filepath.IsAbs(p.Args[i+1]) {
		return nil
	}
	script := p.Args[i+1]
	switch info, err := os.Stat(script); {
	case err != nil:
		return fmt.Errorf("%s cannot run its script: %w", filepath.Base(p.Program), err)
	case info.Mode().IsRegular() && !p.mayRead(script):
		return fmt.Errorf(`cannot run %s: list it under "read" in [command]`, script)
	}
	return nil
}

func (p plan) mayRead(file string) bool {
	target := nodefiles.Resolve(file)
	return Unconfined() != "" || slices.ContainsFunc(p.Rules, func(r rule) bool {
		return r.Access&accessRead == accessRead && fsutil.InsideByName(r.Path, target)
	})
}

// findProgram looks for a bare name in the command's own PATH, not in the manager's.
func findProgram(name, path string) (string, error) {
	if filepath.IsAbs(name) {
		if _, err := os.Stat(name); err != nil {
			return "", fmt.Errorf("cannot run the program: %w", err)
		}
		return name, nil
	}
	for _, dir := range filepath.SplitList(path) {
		file := filepath.Join(dir, name)
		if info, err := os.Stat(file); err == nil && filepath.IsAbs(file) && !info.IsDir() && info.Mode()&0o111 != 0 {
			return file, nil
		}
	}
	return "", fmt.Errorf("there is no program %q in %s; give its full path, or ./%s for one in the jobs folder",
		name, path, name)
}

// checkStart returns an error if the program or its interpreter would fail to start.
func (p plan) checkStart(path string) error {
	if err := p.checkExecutable(p.Program); err != nil {
		return err
	}
	text := readStart(p.Program) // a binary need not be readable
	first, _, _ := strings.Cut(text, "\n")
	line, isScript := strings.CutPrefix(first, "#!")
	words := strings.Fields(line)
	switch {
	case textfile.HasByteOrderMark([]byte(text)):
		return fmt.Errorf("cannot run %s: it begins with a byte order mark; save it as UTF-8 without one", p.Program)
	case !isScript && text != "" && !strings.ContainsRune(text, 0):
		return fmt.Errorf("cannot run %s: a script needs a first line such as #!/bin/sh", p.Program)
	case !isScript || len(words) == 0:
		return nil
	case strings.HasSuffix(first, "\r"):
		return fmt.Errorf("cannot run %s: its lines end with CR LF; save it with LF alone", p.Program)
	}
	interpreter := words[0]
	err := error(nil)
	if filepath.Base(interpreter) == "env" && len(words) == 2 && !strings.HasPrefix(words[1], "-") {
		interpreter, err = findProgram(words[1], path)
	}
	if err == nil && filepath.IsAbs(interpreter) {
		err = p.checkExecutable(interpreter)
	}
	if err != nil {
		return fmt.Errorf("the interpreter in the first line of %s: %w", p.Program, err)
	}
	return nil
}

func (p plan) checkExecutable(file string) error {
	switch info, err := os.Stat(file); {
	case err != nil:
		return fmt.Errorf("cannot run it: %w", err)
	case !info.Mode().IsRegular() || unix.Access(file, unix.X_OK) != nil:
		return fmt.Errorf("cannot run %s: make it executable, on a file system without noexec", file)
	case !p.mayRead(file):
		return fmt.Errorf(`cannot run %s: list it under "read" in [command]`, file)
	}
	return nil
}
