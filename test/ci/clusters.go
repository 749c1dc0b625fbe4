package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"roundtable/internal/fsutil"
)

// testBinaries is the folder of the compiled cluster tests.
const testBinaries = "bin/tests"

// clusterJobs compiles a step's tests, because a compiler beside a cluster costs it slots, and returns a job for each.
func (r *runner) clusterJobs(ctx context.Context, p plannedStep) (jobs []job) {
	root, err := os.Getwd()
	if err == nil {
		err = compileClusterTests(ctx, p, root)
	}
	var test2json []byte
	if err == nil {
		test2json, err = command(ctx, nil, "go", "tool", "-n", "test2json").Output() // built on demand
	}
	if err != nil {
		r.report(commandResult("compiling the cluster tests", "", err))
		return nil
	}
	programs := cmp.Or(os.Getenv("ROUNDTABLE_PROGRAMS"), filepath.Join(root, "bin"))
	env := append(slices.Clone(p.env), "ROUNDTABLE_PROGRAMS="+programs)
	if !p.onDisk {
		env = append(env, "TMPDIR="+r.sandboxFolder())
	}
	for i, tests := range p.selected {
		for _, t := range tests {
			places := p.places(i, t)
			cmd := command(ctx, env, string(bytes.TrimSpace(test2json)), "-t", "-p", modulePrefix+t.pkg,
				testBinary(root, t.pkg), "-test.v=test2json", "-test.timeout="+timeout,
				runFlag("-test.run", []test{t}), fmt.Sprint("-test.parallel=", places))
			cmd.Dir = t.pkg
			jobs = append(jobs, job{test: t, places: places, run: func() { r.collect(cmd, []test{t}, false) }})
		}
	}
	return jobs
}

func testBinary(root, pkg string) string { return filepath.Join(root, testBinaries, pkg+".test") }

func compileClusterTests(ctx context.Context, p plannedStep, root string) error {
	var commands [][]string
	if os.Getenv("ROUNDTABLE_PROGRAMS") == "" { // otherwise every test would build its own
		commands = append(commands, []string{"make", "build"})
	}
	for _, pkg := range packagesOf(p.all()) {
		args := append([]string{"go", "test", "-C", pkg, "-c", "-o", testBinary(root, pkg)}, buildFlags...)
		if slices.Contains(modules, pkg) {
			args = append(args, "-mod=mod")
		}
		commands = append(commands, args)
	}
	for _, args := range commands {
		if out, err := command(ctx, lessGC, args[0], args[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%w\n%s", err, out)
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
