package jobs

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"roundtable/api"
	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/internal/pace"
	"roundtable/jobs/action"
	"roundtable/jobs/runner"
)

// The files api*.go serve the operator's routes under /cluster/jobs, and the remote workers' routes under
// /cluster/work. Every member serves all of them from its own copy of the state.

// RoutesConfig is what the routes need besides the API's own configuration.
type RoutesConfig struct {
	// Logs is the output of the jobs run on this member.
	Logs runner.Logs
	// Check checks an action's key, permission and data against the chain, like action.Sender.Check. It is nil on a
	// member without a node.
	Check func(context.Context, fsm.JobSpec) error
	// SpanOfDoubt returns the blocks in which a run with an unknown outcome may have taken effect. It is nil on a
	// member without a node.
	SpanOfDoubt func(context.Context, fsm.Job) (action.Span, error)
}

type server struct {
	RoutesConfig
	self    string
	cluster api.Cluster
	control api.Control
	now     func() time.Time

	polls   chan struct{} // one element for each claim in progress
	wakeups pace.Queue    // each change of the state wakes all claims
	pacer   pacer
}

// Routes returns the routes of jobs and workers. It uses c's Self, Cluster, Control and Now.
func Routes(c api.Config, cfg RoutesConfig) []api.Route {
	s := &server{
		RoutesConfig: cfg, self: c.Self, cluster: c.Cluster, control: c.Control, now: c.Now,
		polls: make(chan struct{}, maxPolls),
	}
	const get, post, job = http.MethodGet, http.MethodPost, "/cluster/jobs/:id"
	wait := []string{"wait"}
	confirm := []string{api.ConfirmParameter}
	return []api.Route{
		{Method: get, Path: "/cluster/jobs", Role: wire.Read, Cached: true, Handle: s.list},
		{Method: get, Path: job, Role: wire.Read, Handle: s.show},
		{Method: get, Path: job + "/items", Role: wire.Read, Cached: true, Handle: s.items},
		// Output may contain anything, so the read role, which dashboards use, is not enough.
		{
			Method: get, Path: job + "/logs", Role: wire.Operate, Peers: true,
			Query: []string{"member", "firing", "attempt"}, Handle: s.logs,
		},
		{Method: post, Path: "/cluster/jobs", Role: wire.Admin, Query: confirm, Body: true, Handle: s.add},
		{Method: http.MethodPatch, Path: job, Role: wire.Operate, Body: true, Handle: s.update},
		{Method: http.MethodDelete, Path: job, Role: wire.Admin, Query: []string{"force"}, Handle: s.remove},
		{Method: post, Path: job + "/run", Role: wire.Operate, Query: wait, Handle: s.run},
		{Method: post, Path: job + "/redo", Role: wire.Operate, Query: wait, Body: true, Handle: s.redo},
		{Method: post, Path: job + "/settle", Role: wire.Operate, Body: true, Handle: s.settle},

		{Method: get, Path: "/cluster/workers", Role: wire.Read, Handle: s.workers},
		{Method: post, Path: "/cluster/work/claim", Role: wire.Worker, Query: wait, Body: true, Handle: s.claim},
		{Method: post, Path: "/cluster/work/report", Role: wire.Worker, Body: true, Handle: s.report},
	}
}

func (s *server) state() *fsm.State {
	state, _ := s.cluster.View()
	return state
}

// await returns the first state that satisfies done, or false on timeout.
func (s *server) await(ctx context.Context, limit time.Duration, done func(*fsm.State) bool) (*fsm.State, bool) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		state, changed := s.cluster.View()
		if done(state) {
			return state, true
		}
		select {
		case <-ctx.Done():
			return state, false
		case <-changed:
		}
	}
}

func findJob(state *fsm.State, id string) (fsm.Job, error) {
	j, ok := state.Jobs[id]
	if !ok {
		return j, notFound(fsm.ErrNoJob, id)
	}
	return j, nil
}

// notFound returns a 404 with the code and message of the equivalent fsm refusal.
func notFound(like *fsm.Refusal, id string) *wire.Error {
	message := fmt.Sprintf("%s: %.64q", like.Message, id)
	return &wire.Error{Status: http.StatusNotFound, Code: like.Rule, Message: message, Hint: like.Hint}
}

// refuse builds an fsm refusal without proposing anything.
func refuse(like *fsm.Refusal, format string, args ...any) error {
	return &fsm.Refusal{Rule: like.Rule, Message: like.Message + ": " + fmt.Sprintf(format, args...), Hint: like.Hint}
}

func badInput(hint, format string, args ...any) error {
	message := fmt.Sprintf(format, args...)
	return &wire.Error{Status: http.StatusBadRequest, Code: wire.CodeBadInput, Message: message, Hint: hint}
}

func checkName(field, name string) error {
	if fsm.IsValidJobName(name) {
		return nil
	}
	hint := fmt.Sprintf("use 1 to %d lowercase letters, digits, '-' or '_'", fsm.MaxJobID)
	return badInput(hint, "%q cannot be %.64q", field, name)
}
