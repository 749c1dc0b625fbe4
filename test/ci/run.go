package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"
)

// buildFlags are the same in all steps, so that nothing is compiled twice. Lint includes vet, and linking without
// tables for a debugger takes half the time.
var buildFlags = []string{"-trimpath", "-vet=off", "-ldflags=-s -w"}

// timeout ends a test process that hangs, with its stacks.
const timeout = "45m"

// runner runs steps and reports their results.
type runner struct {
	out        io.Writer
	report     func(...result) // gets the results of a package or a command as soon as it ends
	background bool            // whether tests get only the CPU time that others leave
}

func (r *runner) runStep(ctx context.Context, p plannedStep) {
	if ctx.Err() != nil {
		return
	}
	r.runCommand(ctx, p.command, p.env)
	if p.clusters == 0 {
		r.runPackages(ctx, p)
	} else {
		queue{p.clusters, machineIsBusy}.run(ctx, r.clusterJobs(ctx, p))
	}
}

// runCommand runs a line of shell, if there is one, and reports whether it succeeded.
func (r *runner) runCommand(ctx context.Context, line string, env []string) bool {
	if line == "" {
		return true
	}
	fmt.Fprintln(r.out, "$", line)
	cmd, began := command(ctx, env, "sh", "-c", line), time.Now()
	var output strings.Builder
	cmd.Stdout = io.MultiWriter(r.out, &output)
	cmd.Stderr = cmd.Stdout
	err := cmd.Run()
	outcome := commandResult(line, output.String(), err)
	outcome.seconds = time.Since(began).Seconds()
	r.report(outcome)
	return err == nil
}

// runPackages gives whole packages to one go test, and each partly selected package or other module to its own.
func (r *runner) runPackages(ctx context.Context, p plannedStep) {
	flags := strings.Fields(p.flags)
	if p.exact {
		flags = append(flags, r.overlayFlags(ctx)...)
	}
	goTest := func(dir string, tests []test, args ...string) {
		args = slices.Concat([]string{"test", "-json", "-timeout=" + timeout}, buildFlags, flags, args)
		if !slices.Contains(args, "-short") {
			args = slices.Insert(args, 1, "-count=1") // the cache does not know the programs that tests start
		}
		cmd := command(ctx, p.env, "go", args...)
		if r.background {
			cmd = backgroundCommand(ctx, p.env, "go", args...)
		}
		cmd.Dir = dir
		r.collect(cmd, tests, slices.Contains(args, "-short"))
	}
	var whole []test
	var folders []string
	for _, pkg := range packagesOf(p.all()) {
		switch tests := inPackage(p.all(), pkg); {
		case slices.Contains(modules, pkg):
			goTest(pkg, tests, "-mod=mod", runFlag("-run", tests), ".")
		case len(tests) < len(inPackage(p.inTree.tests, pkg)):
			goTest(".", tests, runFlag("-run", tests), "./"+pkg)
		default:
			whole, folders = append(whole, tests...), append(folders, "./"+pkg)
		}
	}
	if len(whole) > 0 {
		goTest(".", whole, folders...)
	}
}

// overlayFlags returns the flags for the exact runtime. With a Go that the overlay does not fit, it says so and returns
// none.
func (r *runner) overlayFlags(ctx context.Context) []string {
	const dir = ".tools/overlay" // hidden, so that ./... does not take it for a package
	script := `test/sim/exact/overlay.sh "$PWD/$0" && go build -trimpath -overlay="$0/overlay.json" context`
	if out, err := command(ctx, nil, "sh", "-c", script, dir).CombinedOutput(); err != nil {
		fmt.Fprintf(r.out, "test/sim/exact/overlay.sh does not fit this Go, so simulations will not repeat exactly: %v\n%s",
			err, out)
		return nil
	}
	return []string{"-overlay=" + dir + "/overlay.json"}
}

// precompile fills Go's build cache for a step, in the background. The step itself reports what does not compile.
func precompile(ctx context.Context, p plannedStep) {
	args := []string{"list", "-trimpath", "-export", "-test"}
	if strings.Contains(p.flags, "-race") {
		args = append(args, "-race")
	}
	for _, pkg := range packagesOf(p.all()) {
		if !slices.Contains(modules, pkg) {
			args = append(args, "./"+pkg)
		}
	}
	_ = backgroundCommand(ctx, slices.Concat(p.env, lessGC), "go", args...).Run()
}

// collect runs a command that prints the events of test2json, and records the results of the expected tests.
func (r *runner) collect(cmd *exec.Cmd, expected []test, short bool) {
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	results := newResults(expected, short)
	stdout, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err == nil {
		lines := bufio.NewScanner(stdout)
		lines.Buffer(nil, 16<<20)
		for lines.Scan() {
			var e event
			if json.Unmarshal(lines.Bytes(), &e) != nil {
				e = event{Action: "output", Output: lines.Text() + "\n"}
			}
			if line := results.add(e); line != "" {
				fmt.Fprintln(r.out, line)
				if len(packagesOf(expected)) > 1 { // otherwise, the command's exit code is part of the verdict
					r.report(results.take(strings.TrimPrefix(e.Package, modulePrefix))...)
				}
			}
		}
		err = errors.Join(lines.Err(), cmd.Wait())
	}
	r.report(results.finish(err, stderr.String())...)
}

// command returns a command with fixed seeds, unless the caller's environment or env names others.
func command(ctx context.Context, env []string, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Env = slices.Concat([]string{"RAPID_SEED=1", "CGO_ENABLED=0"}, os.Environ(), env)
	// Neither go nor test2json passes a signal on to the test.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	cmd.WaitDelay = 10 * time.Second
	return cmd
}

// backgroundCommand returns a command that takes one CPU at the lowest priority. Linux may share the CPUs between
// sessions first, so its session gets that priority too.
func backgroundCommand(ctx context.Context, env []string, name string, args ...string) *exec.Cmd {
	const script = `echo 19 2>/dev/null >/proc/self/autogroup; GOMAXPROCS=1 exec nice -n 19 chrt --idle 0 "$0" "$@"`
	cmd := command(ctx, env, "sh", append([]string{"-c", script, name}, args...)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	return cmd
}

func runFlag(flag string, tests []test) string {
	var names []string
	for _, t := range tests {
		names = append(names, t.name)
	}
	return flag + "=^(" + strings.Join(names, "|") + ")$"
}

func packagesOf(tests []test) (packages []string) {
	for _, t := range tests {
		if !slices.Contains(packages, t.pkg) {
			packages = append(packages, t.pkg)
		}
	}
	return packages
}

func inPackage(tests []test, pkg string) []test {
	return slices.DeleteFunc(slices.Clone(tests), func(t test) bool { return t.pkg != pkg })
}
