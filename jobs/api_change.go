package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"roundtable/api"
	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/internal/difference"
	"roundtable/jobs/action"
	"roundtable/jobs/schedule"
	"roundtable/jobs/spec"
)

// add adds a job, or replaces one added through the API.
func (s *server) add(r *api.Request) (api.Response, error) {
	var body wire.JobRequest
	if err := r.Decode(&body); err != nil {
		return api.Response{}, err
	}
	job, err := parseJob(body)
	if err != nil {
		return api.Response{}, err
	}
	var warnings []string
	var changes difference.Difference
	index, err := r.Change(body, func(ctx context.Context, key string) (uint64, error) {
		put := fsm.PutJob{Spec: job}
		if err := s.checkJob(ctx, job); errors.Is(err, action.ErrRefusedNow) {
			warnings = append(warnings, err.Error())
		} else if err != nil {
			return 0, err
		}
		if changes, err = confirmReplacement(ctx, r, job); err != nil {
			return 0, err
		}
		if put.Due, err = s.firstDue(job); err != nil {
			return 0, err
		}
		if expired := schedule.KeepWarning(s.state(), put, "", s.now()); expired != "" {
			warnings = append(warnings, expired)
		}
		return s.control.Change(ctx, put, key)
	})
	if err != nil {
		return api.Response{}, err
	}
	set := wire.JobSet{Index: index, Warning: strings.Join(warnings, "; "), Difference: changes.String()}
	resp, err := s.changeResponse(job.ID, set)
	resp.Status = http.StatusCreated
	resp.Location = "/cluster/jobs/" + job.ID
	return resp, err
}

// confirmReplacement returns how a job differs from the one of that name, if there is one. It fails if the job would
// drop settings without the client's consent.
func confirmReplacement(ctx context.Context, r *api.Request, job fsm.JobSpec) (difference.Difference, error) {
	state, err := r.CurrentState(ctx)
	if err != nil {
		return difference.Difference{}, err
	}
	old, exists := state.Jobs[job.ID]
	if !exists || len(old.Files) > 0 { // the state machine refuses to replace a job that members have as a file
		return difference.Difference{}, nil
	}
	changes := spec.Difference(old.Spec, job)
	return changes, r.ConfirmDrops("the new version of job "+job.ID, changes)
}

func parseJob(q wire.JobRequest) (fsm.JobSpec, error) {
	if err := checkName("id", q.ID); err != nil {
		return fsm.JobSpec{}, err
	}
	job, err := spec.ParseRequest(q.ID, []byte(q.TOML))
	invalid, ok := errors.AsType[*spec.Error](err)
	if !ok {
		return job, err
	}
	code := fsm.ErrJob.Rule
	if errors.Is(err, fsm.ErrJobProgram) {
		code = fsm.ErrJobProgram.Rule
	}
	hint := cmp.Or(invalid.Hint, "reference/job-rules.md in the manual describes the keys")
	return job, &wire.Error{Status: http.StatusBadRequest, Code: code, Message: invalid.Message(), Hint: hint}
}

// checkJob rejects a job that could never run, and an action that this member cannot check. An error that matches
// action.ErrRefusedNow is only a warning.
func (s *server) checkJob(ctx context.Context, job fsm.JobSpec) error {
	if _, known := s.state().Members[job.Member]; job.Member != "" && !known {
		return notFound(fsm.ErrMember, job.Member)
	}
	if _, known := s.state().Jobs[job.When.Follows]; job.When.Follows != "" && !known {
		return notFound(fsm.ErrNoJob, job.When.Follows)
	}
	if job.Kind != fsm.JobAction {
		return nil
	}
	if job.Member != "" && !s.state().Members[job.Member].TakesTransactions() {
		return &wire.Error{
			Status: http.StatusBadRequest, Code: fsm.ErrJob.Rule,
			Message: job.Member + " cannot run an action: it is a witness or a reader",
			Hint:    `remove "member", or name a member whose node takes transactions`,
		}
	}
	if s.Check == nil {
		return s.uncheckedError("it has no node")
	}
	err := s.Check(ctx, job)
	if err == nil || errors.Is(err, action.ErrRefusedNow) {
		return err
	}
	text := err.Error()
	hint := "nothing was changed"
	if problem, ok := errors.AsType[*action.Problem](err); ok {
		text = problem.Text
		hint = cmp.Or(problem.Hint, hint)
	}
	if errors.Is(err, action.ErrUnchecked) || ctx.Err() != nil {
		return s.uncheckedError(text)
	}
	message := fmt.Sprintf("%s checked the action: %s", s.self, text)
	return &wire.Error{Status: http.StatusBadRequest, Code: wire.CodeJobCheck, Message: message, Hint: hint}
}

// uncheckedError returns a 503, so that a client with several addresses tries the next member.
func (s *server) uncheckedError(reason string) error {
	return &wire.Error{
		Status: http.StatusServiceUnavailable, Code: wire.CodeJobUnchecked,
		Message: fmt.Sprintf("%s cannot check the action's key, permission and data: %s", s.self, reason),
		Hint:    "nothing was changed; use a member that has the key file and a running node",
	}
}

// firstDue returns the time or block at which a schedule that starts now is first due.
func (s *server) firstDue(job fsm.JobSpec) (int64, error) {
	now := s.now()
	head, _ := schedule.Head(s.state(), s.cluster.Peers(), now)
	due, err := schedule.FirstDue(job, now, head)
	switch {
	case errors.Is(err, schedule.ErrNoHead):
		return 0, &wire.Error{
			Status: http.StatusServiceUnavailable, Code: wire.CodeJobUnchecked,
			Message: "a block-based schedule cannot start: " + err.Error(),
			Hint:    "nothing was changed; try again when a node is synced",
		}
	case err != nil:
		return 0, refuse(fsm.ErrJob, "%v", err)
	}
	return due, nil
}

func (s *server) changeResponse(id string, set wire.JobSet) (api.Response, error) {
	state := s.state()
	j, err := findJob(state, id)
	if err != nil { // it has been removed in the meantime
		return api.Response{}, err
	}
	set.Job = jobView(state, s.cluster.Peers(), j, s.now())
	return api.Response{Body: set}, nil
}

// change proposes the command that build returns for the job in the request's path. The job is looked up only after the
// Idempotency-Key is checked, because a retried request must get its original result even if the job is gone.
func (s *server) change(r *api.Request, body any, build func(fsm.Job) (fsm.Command, error)) (uint64, error) {
	return r.Change(body, func(ctx context.Context, key string) (uint64, error) {
		j, err := findJob(s.state(), r.PathValue("id"))
		if err != nil {
			return 0, err
		}
		c, err := build(j)
		if err != nil {
			return 0, err
		}
		return s.control.Change(ctx, c, key)
	})
}

// update enables or disables a job.
func (s *server) update(r *api.Request) (api.Response, error) {
	var body wire.JobPatch
	if err := r.Decode(&body); err != nil {
		return api.Response{}, err
	}
	if body.Disabled == nil {
		return api.Response{}, badInput(`send {"disabled":true} or {"disabled":false}`,
			"the request does not say what to change")
	}
	index, err := s.change(r, body, func(j fsm.Job) (_ fsm.Command, err error) {
		set := fsm.SetJob{ID: j.Spec.ID, Disabled: *body.Disabled}
		if j.Disabled && !set.Disabled {
			set.Due, err = s.firstDue(j.Spec)
		}
		return set, err
	})
	if err != nil {
		return api.Response{}, err
	}
	return s.changeResponse(r.PathValue("id"), wire.JobSet{Index: index})
}

// settle resolves a run whose outcome is unknown.
func (s *server) settle(r *api.Request) (api.Response, error) {
	var body wire.SettleRequest
	if err := r.Decode(&body); err != nil {
		return api.Response{}, err
	}
	if body.Firing == 0 || body.Done == nil {
		return api.Response{}, badInput(`for example: {"firing":7,"done":true}`, `"firing" and "done" are required`)
	}
	index, err := s.change(r, body, func(j fsm.Job) (fsm.Command, error) {
		return fsm.SettleFiring{ID: j.Spec.ID, Firing: body.Firing, Done: *body.Done}, nil
	})
	if err != nil {
		return api.Response{}, err
	}
	return s.changeResponse(r.PathValue("id"), wire.JobSet{Index: index})
}

func (s *server) remove(r *api.Request) (api.Response, error) {
	text := r.URL.Query().Get("force")
	if text != "" && text != "true" && text != "false" {
		return api.Response{}, badInput("for example: ?force=true", "force must be true or false, not %.32q", text)
	}
	force := text == "true"
	index, err := s.change(r, force, func(j fsm.Job) (fsm.Command, error) {
		if !force && s.state().ForgetsPayment(j, s.now().UnixMilli()) {
			return nil, refuse(fsm.ErrJobInUse,
				"until the upgrade is finalized, %q would be forgotten, and would pay at once if it were added again", j.Spec.ID)
		}
		return fsm.RemoveJob{ID: j.Spec.ID, Force: force}, nil
	})
	return api.Response{Body: wire.Removed{Index: index, ID: r.PathValue("id")}}, err
}

func (s *server) run(r *api.Request) (api.Response, error) { return s.queue(r, wire.RedoRequest{}) }

func (s *server) redo(r *api.Request) (api.Response, error) {
	var body wire.RedoRequest
	if err := r.Decode(&body); err != nil {
		return api.Response{}, err
	}
	if body.From == 0 || body.To < body.From {
		return api.Response{}, badInput(`for example: {"from":1000,"to":1999}; both blocks are included`,
			`"from" and "to" must be block numbers in ascending order, not %d and %d`, body.From, body.To)
	}
	return s.queue(r, body)
}

// queue requests a run. It responds with the result if this member sees it within ?wait=, and otherwise with 202.
func (s *server) queue(r *api.Request, blocks wire.RedoRequest) (api.Response, error) {
	wait, err := r.Wait()
	if err != nil {
		return api.Response{}, err
	}
	run := wire.JobRun{Job: r.PathValue("id")}
	run.Request, err = s.change(r, blocks, func(j fsm.Job) (fsm.Command, error) {
		return fsm.QueueJob{ID: j.Spec.ID, First: blocks.From, Last: blocks.To}, nil
	})
	if err != nil {
		return api.Response{}, err
	}
	resp := api.Response{Status: http.StatusAccepted, Location: "/cluster/jobs/" + run.Job, Body: run}
	if wait == 0 {
		return resp, nil
	}
	state, finished := s.await(r.Context(), wait, func(state *fsm.State) bool {
		return !isPending(state.Jobs[run.Job], run.Request)
	})
	if !finished {
		return resp, nil
	}
	for _, result := range state.Jobs[run.Job].Results {
		if result.Request == run.Request {
			run.Result = new(resultView(result))
			resp.Status = http.StatusOK
			resp.Body = run
			return resp, nil
		}
	}
	return api.Response{}, &wire.Error{
		Status: http.StatusConflict, Code: fsm.ErrJobStale.Rule, Hint: "see: roundtable job show " + run.Job,
		Message: fmt.Sprintf("request %d of %q has no result: the job was disabled or removed meanwhile, "+
			"or newer results have replaced it", run.Request, run.Job),
	}
}

// isPending reports whether a requested run is still queued or in progress.
func isPending(j fsm.Job, request uint64) bool {
	return (j.Firing != nil && j.Firing.Trigger.Index == request) ||
		slices.ContainsFunc(j.Queue, func(t fsm.Trigger) bool { return t.Index == request })
}
