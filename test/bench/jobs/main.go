// Command jobs measures what command jobs cost a cluster of three members on a chain with three producers and
// transactions: without jobs, at 10,000 firings an hour, and at the limit. It fails if a slot is missed, a firing
// fails, or the cluster accepts more than the limit.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/fsm"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// phase adds jobs to those of the phase before it.
type phase struct {
	jobs  int
	every time.Duration
}

func (p phase) hourly() int { return p.jobs * int(time.Hour/p.every) }

const usualRate = 10_000

var phases = []phase{
	{0, time.Hour},
	{usualRate / 400, time.Hour / 400},
	{(fsm.MaxHourlyFirings - usualRate) / 1000, time.Hour / 1000},
}

func run() (err error) {
	length := flag.Duration("phase", 3*time.Minute, "the length of each of the three phases")
	together := flag.Bool("together", false, "add a phase's jobs at once, so that they are due at the same moments")
	program := flag.String("roundtable", "bin/roundtable", "the program to measure")
	nodeos := flag.String("nodeos", "", "a real nodeos; default: the stand-in")
	flag.Parse()
	if flag.NArg() > 0 || *length < 10*time.Second {
		return errors.New("it takes only flags, and a phase of at least 10s; see -help")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	b, err := newBench(*program, *nodeos)
	if err != nil {
		return err
	}
	defer func() {
		if err = errors.Join(err, b.Kill()); err != nil {
			err = fmt.Errorf("%w\nthe members' homes and logs are kept in %s", err, b.Dir)
		} else {
			err = os.RemoveAll(b.Dir)
		}
	}()
	if err := b.Start(); err != nil {
		return err
	}
	if err := b.Settle(ctx); err != nil {
		return err
	}
	var results []result
	for _, p := range phases {
		if err := b.add(ctx, p, *together); err != nil {
			return err
		}
		fmt.Fprintf(os.Stderr, "measuring %d firings an hour for %s\n", b.hourly, *length)
		r, err := b.measure(ctx, *length)
		if err != nil {
			return err
		}
		results = append(results, r)
	}
	return errors.Join(report(os.Stdout, results), b.exceed(ctx, os.Stdout))
}

// bench is the cluster and the jobs that it has been given.
type bench struct {
	*drill.Sandbox
	jobs   int
	hourly int
}

func newBench(program, nodeos string) (*bench, error) {
	program, err := filepath.Abs(program)
	if err != nil {
		return nil, err
	}
	s, err := drill.NewSandbox(drill.Options{Roundtable: program, Nodeos: nodeos, Producers: 3})
	if err != nil {
		return nil, err
	}
	return &bench{Sandbox: s}, nil
}

// add puts a phase's files on every member, spread over one period, and waits until all of them are in force.
func (b *bench) add(ctx context.Context, p phase, together bool) error {
	if err := os.MkdirAll(b.starts(), 0o700); err != nil {
		return err
	}
	for range p.jobs {
		b.jobs++
		text := fmt.Sprintf("every = %q\n\n[command]\nrun = [\"bash\", \"-c\", %q, %q, \"%d\"]\nwrite = [%[3]q]\n",
			p.every, probe, b.starts(), b.jobs)
		for _, m := range b.Members {
			dir := filepath.Join(m.Home, "jobs.d")
			file := filepath.Join(dir, fmt.Sprintf("probe-%d.toml", b.jobs))
			if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(file, []byte(text), 0o600)); err != nil {
				return err
			}
		}
		if !together {
			time.Sleep(p.every / time.Duration(p.jobs))
		}
	}
	b.hourly += p.hourly()
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return drill.Poll(ctx, 500*time.Millisecond, b.inForce)
}

func (b *bench) inForce(ctx context.Context) error {
	list, err := b.Members[0].APIClient().Jobs(ctx)
	if err != nil {
		return err
	}
	ready := 0
	for _, j := range list.Jobs {
		if len(j.Members) == len(b.Members) && j.Counts.Done > 0 {
			ready++
		}
	}
	if ready != b.jobs {
		return fmt.Errorf("%d of %d jobs are on all members and have run; refused: %v", ready, b.jobs, list.Refused)
	}
	return nil
}

// exceed asks for one more firing an hour than the limit allows.
func (b *bench) exceed(ctx context.Context, out io.Writer) error {
	job := wire.JobRequest{ID: "one-more", TOML: "every = \"1h\"\n\n[worker]\nneeds = \"probe\"\n"}
	_, err := b.Members[0].APIClient().AddJob(ctx, job)
	if refusal, ok := errors.AsType[*client.Error](err); ok && refusal.Code == fsm.ErrJobLimit.Rule {
		fmt.Fprintln(out, "\nOne more firing an hour is refused:", refusal.Message)
		return nil
	}
	return errors.Join(fmt.Errorf("a job beyond %d firings an hour was not refused for the limit", b.hourly), err)
}
