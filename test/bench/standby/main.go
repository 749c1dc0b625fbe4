// Command standby measures the manager that holds the lease for an account outside the schedule, on real processes:
// three members with the stand-in for nodeos, on a chain with 20 other producers. It prints a line for each minute, and
// fails if the mean is 2 % of a core or more.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"roundtable/drill"
	"roundtable/internal/clock"
	"roundtable/internal/proc"
)

const limitPercent = 2

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run() (err error) {
	minutes := flag.Int("minutes", 60, "how long to measure")
	program := flag.String("roundtable", "bin/roundtable", "the program to measure")
	flag.Parse()
	if flag.NArg() > 0 || *minutes < 1 {
		return errors.New("it takes only flags, and at least one minute; see -help")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	s, err := drill.NewSandbox(drill.Options{Roundtable: *program, Producers: 21})
	if err != nil {
		return err
	}
	defer func() {
		err = errors.Join(err, s.Kill())
		if err != nil {
			err = fmt.Errorf("%w\nthe members' homes and logs are kept in %s", err, s.Dir)
			return
		}
		err = os.RemoveAll(s.Dir)
	}()
	if err := s.Start(); err != nil {
		return err
	}
	if err := s.Settle(ctx); err != nil {
		return err
	}
	if err := voteOut(ctx, s); err != nil {
		return err
	}
	return measure(ctx, s, *minutes)
}

// voteOut removes our account from the schedule, and waits until the cluster has seen that.
func voteOut(ctx context.Context, s *drill.Sandbox) error {
	others := slices.DeleteFunc(s.Schedule(), func(name string) bool { return name == s.Producer })
	change := fmt.Sprintf("%d %s\n", drill.SlotNow()+12, strings.Join(others, ","))
	if err := os.WriteFile(s.ScheduleFile(), []byte(change), 0o600); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	return drill.Poll(ctx, time.Second, func(ctx context.Context) error {
		round, err := s.Members[0].APIClient().Round(ctx)
		if err != nil {
			return err
		}
		if !slices.Equal(round.Schedule, others) {
			return fmt.Errorf("the schedule is still %v", round.Schedule)
		}
		return nil
	})
}

// sample is the use of every manager up to a moment.
type sample struct {
	at       time.Time
	overview drill.Overview
	stats    map[string]proc.Stat // by member
}

func takeSample(ctx context.Context, s *drill.Sandbox) (sample, error) {
	overview, err := s.Overview(ctx)
	if err != nil {
		return sample{}, err
	}
	now := sample{at: time.Now(), overview: overview, stats: map[string]proc.Stat{}}
	for _, m := range s.Members {
		stat, err := proc.Default.Stat(m.PID())
		if err != nil {
			return sample{}, err
		}
		now.stats[m.ID] = stat
	}
	return now, nil
}

// measure follows the lease from member to member. A new epoch would hide a cost that grows with the lease's age, so
// each line names the epoch.
func measure(ctx context.Context, s *drill.Sandbox, minutes int) error {
	before, err := takeSample(ctx, s)
	if err != nil {
		return err
	}
	fmt.Fprintln(os.Stdout, "minute  holder  epoch  % of a core  MiB resident")
	sum := 0.0
	for minute := 1; minute <= minutes; minute++ {
		if err := clock.Sleep(ctx, time.Minute); err != nil {
			return err
		}
		now, err := takeSample(ctx, s)
		if err != nil {
			return err
		}
		lease := now.overview.Lease
		used := now.stats[lease.Holder].CPU - before.stats[lease.Holder].CPU
		if used <= 0 {
			return fmt.Errorf("the holder %q is unknown, or its manager was replaced", lease.Holder)
		}
		percent := 100 * used.Seconds() / now.at.Sub(before.at).Seconds()
		resident := float64(now.stats[lease.Holder].Resident) / (1 << 20)
		fmt.Fprintf(os.Stdout, "%6d  %6s  %5d  %11.2f  %12.1f\n", minute, lease.Holder, lease.Epoch, percent, resident)
		sum += percent
		before = now
	}
	mean := sum / float64(minutes)
	fmt.Fprintf(os.Stdout, "mean: %.2f %% of a core\n", mean)
	if mean >= limitPercent {
		return fmt.Errorf("the holder should use less than %d %% of a core", limitPercent)
	}
	return nil
}
