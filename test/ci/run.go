package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/semaphore"
	"golang.org/x/sys/unix"

	"roundtable/internal/fsutil"
)

// buildFlags are the same in all steps, so that nothing is compiled twice. Lint includes vet, and linking without
// tables for a debugger takes half the time.
var buildFlags = []string{"-trimpath", "-vet=off", "-ldflags=-s -w"}

// timeout ends a test process that hangs, with its stacks.
const timeout = "45m"

// runner runs steps and records their results.
type runner struct {
	out     io.Writer
	summary *summary
}

func (r *runner) runStep(ctx context.Context, p plannedStep) {
	if p.command != "" {
		fmt.Fprintln(r.out, "$", p.command)
		cmd := command(ctx, p.env, "sh", "-c", p.command)
		var output strings.Builder
		cmd.Stdout = io.MultiWriter(r.out, &output)
		cmd.Stderr = cmd.Stdout
		err := cmd.Run()
		r.summary.addCommand(p.command, output.String(), err)
	}
	if p.clusters == 0 {
		r.runPackages(ctx, p)
	} else if err := r.runClusters(ctx, p); err != nil {
		r.summary.addCommand("preparing the clusters", "", err)
	}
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
		cmd.Dir = dir
		r.collect(cmd, tests, slices.Contains(args, "-short"))
	}
	var whole []test
	var folders []string
	for _, pkg := range packagesOf(p.all()) {
		switch tests := inPackage(p.all(), pkg); {
		case slices.Contains(modules, pkg):
			goTest(pkg, tests, "-mod=mod", runFlag("-run", tests), ".")
		case len(tests) < len(inPackage(p.inTree, pkg)):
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

// runClusters compiles all tests before the first one starts, because a compiler beside a cluster costs it slots.
func (r *runner) runClusters(ctx context.Context, p plannedStep) error {
	binaries, err := os.MkdirTemp("", "roundtable-tests-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(binaries) }()
	args := slices.Concat([]string{"test", "-c", "-o", binaries + "/"}, buildFlags)
	for _, pkg := range packagesOf(p.all()) {
		args = append(args, "./"+pkg)
	}
	if out, err := command(ctx, p.env, "go", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%w\n%s", err, out)
	}
	test2json, err := command(ctx, nil, "go", "tool", "-n", "test2json").Output() // the go command builds it on demand
	if err != nil {
		return fmt.Errorf("go tool test2json: %w", err)
	}
	env := append(slices.Clone(p.env), "TMPDIR="+r.sandboxFolder())
	if os.Getenv("ROUNDTABLE_PROGRAMS") == "" { // otherwise every test would build its own
		if out, err := command(ctx, nil, "make", "build").CombinedOutput(); err != nil {
			return fmt.Errorf("%w\n%s", err, out)
		}
		programs, err := filepath.Abs("bin")
		if err != nil {
			return err
		}
		env = append(env, "ROUNDTABLE_PROGRAMS="+programs)
	}

	free := semaphore.NewWeighted(int64(p.clusters))
	var running sync.WaitGroup
	defer running.Wait()
	for i, tests := range p.selected {
		clusters := min(cmp.Or(p.tests[i].clusters, 1), p.clusters)
		for _, t := range tests {
			if err := free.Acquire(ctx, int64(clusters)); err != nil {
				return err
			}
			cmd := command(ctx, env, string(bytes.TrimSpace(test2json)), "-t", "-p", modulePrefix+t.pkg,
				filepath.Join(binaries, path.Base(t.pkg)+".test"), "-test.v=test2json", "-test.timeout="+timeout,
				runFlag("-test.run", []test{t}), fmt.Sprint("-test.parallel=", clusters))
			cmd.Dir = t.pkg
			running.Go(func() {
				defer free.Release(int64(clusters))
				r.collect(cmd, []test{t}, false)
			})
		}
	}
	return nil
}

// sandboxFolder returns a folder in memory if there is a usable one. Killing a process does not test fsync, and most
// stalls of a small machine are its disk's.
func (r *runner) sandboxFolder() string {
	const memory, needed = "/dev/shm", 2 << 30
	var st unix.Statfs_t
	if fsutil.Statfs(memory, &st) == nil && st.Flags&unix.ST_NOEXEC == 0 && st.Bavail*uint64(st.Bsize) >= needed {
		return memory
	}
	fmt.Fprintf(r.out, "%s is missing, noexec or has less than 2 GiB free, so the clusters run on disk\n", memory)
	return os.TempDir()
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
			}
		}
		err = errors.Join(lines.Err(), cmd.Wait())
	}
	r.summary.add(results.finish(err, stderr.String())...)
}

// command returns a command with fixed seeds, unless the caller's environment or env names others.
func command(ctx context.Context, env []string, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Env = slices.Concat([]string{"RAPID_SEED=1", "CGO_ENABLED=0"}, os.Environ(), env)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = 10 * time.Second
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
