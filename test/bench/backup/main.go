// Command backup benchmarks the backup engine against Debian's tools: restic, borg, tar and zstd, rsync. It creates a data folder like a
// node's, and each tool in turn backs it up, backs it up again after small changes, and restores it. It reports figures and is not a test.
// Read main.go first, then folder.go (the data), tools.go (the other tools) and ours.go. With -far, the repositories
// are on an S3 server behind a simulated line (far.go). With -snapshots, the data is two chain snapshots (snapshots.go).
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"runtime/pprof"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/backup/worker"
	"roundtable/test/fakes"
)

func main() {
	if len(os.Args) == 2 && os.Args[1] == "worker" { // this program also serves as the worker, like `roundtable worker`
		os.Exit(work())
	}
	if len(os.Args) > 3 && os.Args[1] == "measure" {
		measure(os.Args[2], os.Args[3:])
		return
	}
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// work runs a worker, with a CPU profile for each job if ROUNDTABLE_BENCH_PROFILE names a folder.
func work() int {
	if dir := os.Getenv("ROUNDTABLE_BENCH_PROFILE"); dir != "" {
		f, err := os.CreateTemp(dir, "*.prof")
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		defer f.Close()
		if err := pprof.StartCPUProfile(f); err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		defer pprof.StopCPUProfile()
	}
	if worker.Run(context.Background(), os.Stdin, os.Stdout) != nil {
		return 1
	}
	return 0
}

func run() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	mib := flag.Int("mib", 1024,
		"MiB of blocks; half as much state, of which a sixteenth is no hole, and as much state history")
	rounds := flag.Int("rounds", 3, "how often")
	dir := flag.String("dir", "", "where all of it is written; a new folder in /var/tmp if empty. Not a tmpfs")
	only := flag.String("only", "", "names of tools, with commas; all if empty")
	far := flag.String("far", "", "path of versitygw: use it as a far store, and compare with restic; needs root")
	mbit := flag.Int("mbit", 1000, "with -far: the line's rate in Mbit/s")
	trip := flag.Duration("round-trip", 100*time.Millisecond, "with -far: the line's round trip, and its buffer")
	busy := flag.String("busy", "", "with -far: builds of roundtable, with commas, to compare on a busy line")
	snapshots := flag.String("snapshots", "", "two chain snapshots, with a comma: back up one and then the other")
	flag.Parse()
	if *dir == "" {
		made, err := os.MkdirTemp("/var/tmp", "roundtable-bench-")
		if err != nil {
			return err
		}
		defer func() { _ = os.RemoveAll(made) }()
		*dir = made
	}
	b := &bench{dir: *dir, source: filepath.Join(*dir, "source"), figures: map[string]map[string][]float64{}}
	if *snapshots != "" {
		b.snapshots = strings.Split(*snapshots, ",")
		if len(b.snapshots) != 2 {
			return fmt.Errorf("-snapshots names %d files, not two", len(b.snapshots))
		}
	}
	if *far != "" { // jumbo frames, so that simulating the line leaves CPU time for the tools
		line := fakes.LineConfig{Rate: max(*mbit, 1) * 1e6 / 8, RoundTrip: *trip, Buffer: *trip, MTU: 9000}
		b.far = &farStore{program: *far, dir: *dir, line: line}
		if err := b.far.createCertificate(ctx); err != nil {
			return err
		}
		if *busy != "" {
			return b.compareOnBusyLines(ctx, strings.Split(*busy, ","), *rounds)
		}
	}
	if err := b.install(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "not everything could be installed:", err)
	}
	tools, err := b.tools(*only)
	if err != nil {
		return err
	}
	b.node = &node{dir: b.source}
	if b.snapshots == nil {
		fmt.Fprintf(os.Stderr, "laying out %d MiB of blocks and the rest in %s\n", *mib, b.source)
		if b.node, err = layOut(b.source, *mib); err != nil {
			return err
		}
	}
	if b.far != nil {
		return b.far.with(ctx, func(network) error { return b.play(ctx, tools, *rounds) })
	}
	return b.play(ctx, tools, *rounds)
}

// play runs all rounds and prints the report.
func (b *bench) play(ctx context.Context, tools []*tool, rounds int) error {
	for round := range rounds {
		fmt.Fprintf(os.Stderr, "round %d of %d\n", round+1, rounds)
		turn := round % len(tools) // the first tool may pay for memory and disk blocks used for the first time
		if err := b.round(ctx, slices.Concat(tools[turn:], tools[:turn])); err != nil {
			return err
		}
	}
	b.report(os.Stdout, tools)
	return nil
}

// bench is one run of the program.
type bench struct {
	dir, source string
	node        *node
	snapshots   []string                        // nil: the source is a data folder
	far         *farStore                       // nil: the repositories are local folders
	figures     map[string]map[string][]float64 // measurement -> tool -> one value per round
}

func (b *bench) note(what, tool string, value float64) {
	if b.figures[what] == nil {
		b.figures[what] = map[string][]float64{}
	}
	b.figures[what][tool] = append(b.figures[what][tool], value)
	fmt.Fprintf(os.Stderr, "  %-14s %-34s %.2f\n", tool, what, value)
}

// The measurements.
const (
	first     = "first backup, s"
	complete  = "with any readback, s"
	busyCores = "cores busy in the first backup"
	again     = "after a change, s"
	scattered = "after a scattered change, s"
	restored  = "restore, s"
	size      = "stored by the first, MiB"
	grown     = "stored for the change, MiB"
	grown2    = "stored for the scattered one, MiB"
	memory    = "most memory, MiB"
	blocks    = "disk of the restored state, MiB"
	proof     = "reading back and committing, s"

	completeAgain = "after a change, with readback, s"
)

// cores is the measurement of the CPU time that belongs to a duration.
func cores(time string) string { return strings.TrimSuffix(time, ", s") + ", processor s" }

// round runs every step with every tool, in turns, and then cleans up.
func (b *bench) round(ctx context.Context, tools []*tool) error {
	targets := filepath.Join(b.dir, "targets")
	if err := os.RemoveAll(targets); err != nil {
		return err
	}
	for _, t := range tools {
		t.target = filepath.Join(targets, t.name)
		if err := os.MkdirAll(t.target, 0o700); err != nil {
			return err
		}
		if t.prepare != nil {
			if _, err := t.prepare(ctx, b); err != nil {
				return fmt.Errorf("%s: prepare: %w", t.name, err)
			}
		}
	}
	if b.snapshots != nil {
		if err := b.placeSnapshot(0); err != nil {
			return err
		}
	}
	if err := b.node.warm(); err != nil {
		return err
	}
	stored := map[*tool]int64{}
	turn := func(time, bytes string, do func(t *tool) (usage, error)) error {
		for _, t := range tools {
			unix.Sync() // no tool pays for another's pending writes
			idle := idleSeconds()
			u, err := do(t)
			if err != nil {
				return fmt.Errorf("%s: %s: %w", t.name, time, err)
			}
			total := u.seconds
			if time == first {
				b.note(busyCores, t.name, float64(runtime.NumCPU())-(idleSeconds()-idle)/u.seconds)
			}
			b.note(time, t.name, u.seconds)
			b.note(cores(time), t.name, u.cpu)
			b.note(memory, t.name, u.rss)
			if bytes == "" {
				continue
			}
			now, err := apparent(t.target)
			if err != nil {
				return err
			}
			b.note(bytes, t.name, float64(now-stored[t])/(1<<20))
			stored[t] = now
			if t.proof != nil {
				u, err := t.proof(ctx, b)
				if err != nil {
					return fmt.Errorf("%s: proof: %w", t.name, err)
				}
				total += u.seconds
				b.note(proof, t.name, u.seconds)
				b.note(cores(proof), t.name, u.cpu)
				b.note(memory, t.name, u.rss)
				if stored[t], err = apparent(t.target); err != nil {
					return err
				}
			}
			switch time {
			case first:
				b.note(complete, t.name, total)
			case again:
				b.note(completeAgain, t.name, total)
			}
		}
		return nil
	}
	if err := turn(first, size, func(t *tool) (usage, error) { return t.backup(ctx, b) }); err != nil {
		return err
	}
	changes := []struct{ time, bytes string }{{again, grown}, {scattered, grown2}}
	switch {
	case b.snapshots != nil:
		changes = changes[:1]
	case b.far != nil:
		changes = nil // too small to fill a line
	}
	for _, c := range changes {
		if err := b.change(ctx, c.time == scattered); err != nil {
			return err
		}
		if err := turn(c.time, c.bytes, func(t *tool) (usage, error) { return t.backup(ctx, b) }); err != nil {
			return err
		}
	}
	into := filepath.Join(b.dir, "restored")
	defer func() { _ = os.RemoveAll(into) }()
	return turn(restored, "", func(t *tool) (usage, error) {
		if err := os.RemoveAll(into); err != nil {
			return usage{}, err
		}
		u, err := t.restore(ctx, b, into)
		if err != nil {
			return u, err
		}
		if err := b.node.compare(into); err != nil || b.snapshots != nil {
			return u, err
		}
		found, err := allocated(filepath.Join(into, stateFile))
		if err != nil {
			return u, err
		}
		b.note(blocks, t.name, float64(found)/(1<<20))
		return u, nil
	})
}

// change changes the folder, and records the size of the new data after zstd -1.
func (b *bench) change(ctx context.Context, scattered bool) error {
	if b.snapshots != nil {
		return b.placeSnapshot(1)
	}
	news, err := b.node.change(scattered)
	if err != nil {
		return err
	}
	zstd := exec.CommandContext(ctx, "zstd", "-1", "-c", "-q")
	zstd.Stdin = strings.NewReader(string(news))
	out, err := zstd.Output()
	if err != nil {
		return fmt.Errorf("zstd: %w", err)
	}
	what := grown
	if scattered {
		what = grown2
	}
	b.note(what, "the new bytes", float64(len(out))/(1<<20))
	b.node.settle()
	return nil
}
