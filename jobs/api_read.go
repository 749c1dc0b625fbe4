package jobs

import (
	"context"
	"maps"
	"slices"
	"time"

	"roundtable/api"
	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/internal/redact"
)

// seesJobData reports whether a client may see jobs' parameters, states and items' places, which may contain any
// secret.
func seesJobData(r *api.Request) bool { return r.Require(wire.Operate) == nil }

// visibleTo returns a job without what the client may not see.
func visibleTo(r *api.Request, v wire.Job) wire.Job {
	if seesJobData(r) {
		return v
	}
	v.Definition.Params = nil
	v.State = nil
	if v.Firing != nil && v.Firing.Trigger == fsm.TriggerRemoval {
		v.Firing.Subject = redact.Hidden
	}
	return v
}

func (s *server) list(r *api.Request) (api.Response, error) {
	state := s.state()
	peers := s.cluster.Peers()
	now := s.now()
	list := wire.JobList{Jobs: []wire.Job{}, Refused: refusedFiles(state)}
	for _, id := range slices.Sorted(maps.Keys(state.Jobs)) {
		list.Jobs = append(list.Jobs, visibleTo(r, jobView(state, peers, state.Jobs[id], now)))
	}
	return api.Response{Body: list}, nil
}

func (s *server) show(r *api.Request) (api.Response, error) {
	id := r.PathValue("id")
	state := s.state()
	j, err := findJob(state, id)
	if err == nil {
		v := visibleTo(r, jobView(state, s.cluster.Peers(), j, s.now()))
		s.addBlockRange(r, j, v.Firing)
		return api.Response{Body: v, Omitted: wire.Omitted{Before: wire.FormatMillis(j.ResultsCompleteSince())}}, nil
	}
	if refused := refusedFilesOf(state, id); len(refused) > 0 {
		missing := notFound(fsm.ErrNoJob, id)
		missing.Hint = refused[0].Member + " refused its file: " + refused[0].Problem
		err = missing
	}
	return api.Response{}, err
}

// addBlockRange asks the local node for the block range in which a run may have taken effect. On failure, the range
// stays unknown.
func (s *server) addBlockRange(r *api.Request, j fsm.Job, v *wire.JobFiring) {
	if v == nil || v.Span == (wire.JobSpan{}) || s.SpanOfDoubt == nil {
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), 2*time.Second)
	defer cancel()
	r.Await(func() {
		if span, err := s.SpanOfDoubt(ctx, j); err == nil {
			v.Span.Since = wire.FormatMillis(span.Since)
			v.Span.From = span.First
			v.Span.To = span.Last
		}
	})
}

func (s *server) items(r *api.Request) (api.Response, error) {
	j, err := findJob(s.state(), r.PathValue("id"))
	list := []wire.JobItem{}
	for _, i := range slices.Backward(j.Items) {
		if !seesJobData(r) {
			i.Place = redact.Hidden
		}
		list = append(list, wire.JobItem{
			Place: i.Place, Member: i.Member, Size: i.Size, From: i.First, To: i.Last,
			Created: wire.FormatMillis(i.Created), Expires: wire.FormatMillis(i.Expires),
			Failures: i.Failures, Problem: i.Problem,
		})
	}
	return api.Response{Body: list}, err
}

func (s *server) workers(*api.Request) (api.Response, error) {
	state := s.state()
	list := []wire.RemoteWorker{}
	for _, name := range slices.Sorted(maps.Keys(state.Workers)) {
		w := state.Workers[name]
		v := wire.RemoteWorker{
			Name: name, Can: w.Can, Actor: w.Actor, Via: w.Via, Seen: wire.FormatMillis(w.Seen), Working: []string{},
		}
		if j, _, busy := state.WorkOf(name); busy {
			v.Working = append(v.Working, j.Spec.ID)
		}
		list = append(list, v)
	}
	return api.Response{Body: list}, nil
}
