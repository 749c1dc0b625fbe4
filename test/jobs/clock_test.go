package jobs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/internal/security"
	"roundtable/test/box"
)

const (
	day  = 24 * time.Hour
	year = 365 * day
)

// TestAClockThatWasAheadAtBoot starts a cluster's only member, which has the CA key, with a clock that is a year ahead.
// As the chain's only producer it then signs blocks of next year, so its lease must stay.
func TestAClockThatWasAheadAtBoot(t *testing.T) {
	t.Parallel()
	c, m := startLoneMember(t, 1)
	c.bootWithClock(m, year)
	c.awaitCertificate(m, year)
	c.Eventually(patience, "an early run of the job, and a lease of next year", func(ctx context.Context) error {
		var job wire.Job
		var lease wire.Lease
		err := errors.Join(c.askLocally(ctx, m, &job, "job", "show", "daily"), c.askLocally(ctx, m, &lease, "lease"))
		if err == nil && (job.Counts.Done == 0 || lease.First.UnixMilli() < time.Now().Add(day).UnixMilli()) {
			return fmt.Errorf("the job's counts are %+v, and the lease begins at %s", job.Counts, lease.FirstAt)
		}
		return err
	})

	c.bootWithClock(m, 0)
	c.expectNothingLeftBehind(m)
	if got := box.Call(t, c.API().Job, "daily").Counts.Done; got != 1 {
		t.Errorf("got %d runs of the daily job, want only the early one", got)
	}
	c.Eventually(patience, "a status that names the clock", func(ctx context.Context) error {
		out, err := c.try(ctx, "status")
		if text := fmt.Sprint(out, err); !strings.Contains(text, "a clock was ahead") {
			return errors.New(text)
		}
		return nil
	})
}

// TestAClockThatWasAheadOfTheChain is the same on a chain with other producers, where no lease is granted meanwhile.
func TestAClockThatWasAheadOfTheChain(t *testing.T) {
	t.Parallel()
	c, m := startLoneMember(t, 3)
	c.bootWithClock(m, year)
	c.awaitCertificate(m, year)
	c.Eventually(patience, "a token of next year", func(ctx context.Context) error {
		var created any
		return c.askLocally(ctx, m, &created, "token", "create", "early", "--role", "read", "--ttl", "1h")
	})

	c.Stop(m)
	box.Must(t, c.ResetClock(m))
	c.run("certificate", "renew", "--home", m.Home)
	c.awaitCertificate(m, 0)
	box.Must(t, c.StartMember(m))
	c.expectNothingLeftBehind(m)
	c.Eventually(patience, "the token to expire within its hour", func(ctx context.Context) error {
		tokens, err := c.API().Tokens(ctx)
		for _, token := range tokens {
			if token.Name == "early" {
				return checkDueWithin(token.Expires, time.Hour)
			}
		}
		return errors.Join(err, errors.New("it is not listed"))
	})
	c.AwaitHealthy()
}

// startLoneMember starts a cluster of one with TLS, a daily job, a plan, and two backups that are kept for a week.
func startLoneMember(t *testing.T, producers int) (cluster, *drill.Member) {
	t.Helper()
	c := newCluster(t, drill.Options{Managers: 1, Producers: producers, Secure: true})
	// The only member holds the lease, so the job must be allowed on the holder.
	c.put("daily.toml", "every = \"24h\"\nholder = true\n[command]\nrun = [\"true\"]\n")
	c.Up()
	for range 2 {
		c.run("backup", "create", "--kind", "snapshot", "--keep", "7d", "--yes", "--wait")
	}
	c.run("plan", "add", "sweeps", "--action", "sweep", "--every", "6h")
	return c, c.Members[0]
}

func (c cluster) bootWithClock(m *drill.Member, offset time.Duration) {
	c.T.Helper()
	c.Stop(m)
	box.Must(c.T, c.StepClock(m, offset))
	box.Must(c.T, c.StartMember(m))
}

// askLocally runs a command on the member's own socket, which works whatever the date of its certificate.
func (c cluster) askLocally(ctx context.Context, m *drill.Member, answer any, args ...string) error {
	args = append(args, "--home", m.Home, "-o", "json")
	out, err := exec.CommandContext(ctx, filepath.Join(built, "roundtable"), args...).Output()
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		return fmt.Errorf("roundtable %s: %w: %s", strings.Join(args, " "), err, failed.Stderr)
	}
	return errors.Join(err, json.Unmarshal(out, answer))
}

func (c cluster) awaitCertificate(m *drill.Member, offset time.Duration) {
	c.T.Helper()
	c.Eventually(patience, fmt.Sprintf("a certificate that is valid in %v", offset), func(context.Context) error {
		_, problem, err := security.Inspect(m.Files(), m.ID, time.Now().Add(offset))
		return errors.Join(problem, err)
	})
}

// expectNothingLeftBehind checks what startLoneMember has set up. Its client verifies the member's certificate.
func (c cluster) expectNothingLeftBehind(m *drill.Member) {
	c.T.Helper()
	c.awaitCertificate(m, 0)
	c.Eventually(patience, "the job and the plan to be due within their intervals", func(ctx context.Context) error {
		job, jobErr := c.API().Job(ctx, "daily")
		plan, planErr := c.API().Plan(ctx, "sweeps")
		return errors.Join(jobErr, planErr, checkDueWithin(job.Next, day), checkDueWithin(plan.Due, 6*time.Hour))
	})
	var backups []wire.Backup
	box.Must(c.T, c.askLocally(c.T.Context(), m, &backups, "backup", "list"))
	if len(backups) != 2 || backups[0].State != "done" || backups[1].State != "done" {
		c.T.Errorf("got the backups %+v, want both done", backups)
	}
}

func checkDueWithin(text string, limit time.Duration) error {
	at, err := time.Parse(time.RFC3339, text)
	if wait := time.Until(at); err == nil && (wait <= 0 || wait > limit) {
		return fmt.Errorf("got %s, want a time within the next %v", text, limit)
	}
	return err
}
