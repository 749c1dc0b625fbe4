package drill

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"roundtable/api/client"
	apiwire "roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/internal/clock"
)

// The limits of the state, as in docs/reference/limits.md.
const (
	mostTokens, mostPlans = 64, 64
	mostEvents            = 512
)

const (
	loadAbility = "load"
	rareCron    = "0 4 29 2 *"          // every four years, so that nothing runs
	changePause = 50 * time.Millisecond // the API allows 20 changes a second
)

func needTLS(o *Options) { o.Secure = o.Secure || o.Baseline == "" }

// overload keeps every core busy. Except on a baseline, clients also send the costliest requests about a full state.
func (d *drill) overload(ctx context.Context) (Event, error) {
	holder, err := d.holder(ctx)
	if err != nil {
		return Event{What: cpuLoad.name}, err
	}
	if d.opts.Baseline != "" {
		return d.inject(ctx, cpuLoad, holder)
	}
	if err := d.fillState(ctx); err != nil {
		return Event{What: cpuLoad.name}, fmt.Errorf("fill the state: %w", err)
	}
	before, err := holder.APIClient().Raft(ctx)
	if err != nil {
		return Event{What: cpuLoad.name}, err
	}
	requests := d.startRequests(ctx)
	e, injectErr := d.inject(ctx, cpuLoad, holder)
	answers, requestsErr := requests.stop()
	e.What += ", with " + answers
	after, err := holder.APIClient().Raft(ctx)
	if err == nil {
		e.What += fmt.Sprintf(", and %d elections", after.Term-before.Term)
	}
	return e, errors.Join(injectErr, requestsErr, err)
}

// fillState adds as many jobs, plans, tokens and events as a cluster keeps, once for each sandbox.
func (d *drill) fillState(ctx context.Context) error {
	if d.loadToken != "" {
		return nil
	}
	tokens, err := d.Members[0].APIClient().Tokens(ctx)
	if err != nil {
		return err
	}
	jobName := func(n int) string { return fmt.Sprint("load-", n%fsm.MaxJobs) }
	var token apiwire.NewToken
	changes := []struct {
		count int
		do    func(m *Member, n int) error
	}{
		{fsm.MaxJobs, func(m *Member, n int) error {
			text := fmt.Sprintf("cron = %q\n[worker]\nneeds = %q", rareCron, loadAbility)
			_, err := m.APIClient().AddJob(ctx, apiwire.JobRequest{ID: jobName(n), TOML: text})
			return err
		}},
		{mostPlans, func(m *Member, n int) error {
			plan := apiwire.PlanRequest{ID: fmt.Sprint("load-", n), Kind: fsm.CopiesSnapshot, Cron: rareCron}
			_, err := m.APIClient().CreatePlan(ctx, plan)
			return err
		}},
		{mostTokens - len(tokens), func(m *Member, n int) (err error) {
			token, err = m.APIClient().CreateToken(ctx, apiwire.TokenRequest{Name: fmt.Sprint("load-", n), Role: "admin"})
			return err
		}},
		{mostEvents - 2*fsm.MaxJobs, func(m *Member, n int) error { // an even number of times for each job
			_, err := m.APIClient().UpdateJob(ctx, jobName(n), apiwire.JobPatch{Disabled: new(n/fsm.MaxJobs%2 == 0)})
			return err
		}},
	}
	for _, c := range changes {
		for n := range c.count {
			err := withinRateLimit(ctx, func() error { return c.do(d.Members[n%len(d.Members)], n) })
			if err != nil {
				return err
			}
		}
	}
	d.loadToken = token.Token
	return nil
}

// withinRateLimit makes a change as soon as the API's rate limit allows it.
func withinRateLimit(ctx context.Context, change func() error) error {
	for {
		err := change()
		if refusal, ok := errors.AsType[*client.Error](err); !ok || refusal.Status != http.StatusTooManyRequests {
			return err
		}
		if err := clock.Sleep(ctx, changePause); err != nil {
			return err
		}
	}
}
