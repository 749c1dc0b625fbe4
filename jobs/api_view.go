package jobs

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/jobs/schedule"
)

// jobView returns the clients' view of a job. A transaction is shown by id only, because anyone with the signed bytes
// could broadcast them.
func jobView(state *fsm.State, peers map[string]health.Peer, j fsm.Job, now time.Time) wire.Job {
	v := wire.Job{
		ID: j.Spec.ID, Kind: j.Spec.Kind, Status: jobStatus(j), Disabled: j.Disabled, Schedule: scheduleText(j.Spec),
		Definition: definition(j.Spec), Actor: j.Actor, FromFile: j.File != nil, Refused: refusedFilesOf(state, j.Spec.ID),
		Queued: len(j.Queue), Firing: firingView(j), Cursor: j.Cursor, State: json.RawMessage(j.State),
		Counts: wire.JobCounts(j.Counts), Failures: j.Failures, Succeeded: wire.FormatMillis(j.Succeeded),
		Results: []wire.JobResult{}, Items: len(j.Items),
	}
	outlook := schedule.Explain(state, j, peers, now)
	v.Next = formatTime(outlook.At)
	v.NextBlock = outlook.Block
	v.Waits = outlook.Waits
	if v.Firing != nil {
		v.Firing.Retry = formatTime(outlook.Retry)
	}
	if j.InDoubt() || (j.OutcomeUnknown() && now.UnixMilli() > j.Firing.Tx.Expires) {
		span := state.LogGapOf(j)
		v.Firing.Span = wire.JobSpan{Since: wire.FormatMillis(span.Since), Until: wire.FormatMillis(span.Until)}
	}
	for _, d := range slices.Backward(j.Displaced) {
		v.Dropped = append(v.Dropped, wire.DroppedFirings{Due: wire.FormatMillis(d.At), Block: d.Block, Count: d.Count})
	}
	if v.Status == wire.JobIdle && outlook.Stuck {
		v.Status = wire.JobWaiting
	}
	for _, member := range slices.Sorted(maps.Keys(j.Files)) {
		if !j.HasFile(member) {
			v.Outdated = append(v.Outdated, member)
			continue
		}
		v.Members = append(v.Members, member)
		mayRun := j.Spec.HasProgram && cmp.Or(j.Spec.Member, member) == member
		if reason := state.JobHosts[member].Unconfined; reason != "" && mayRun {
			v.Unconfined = append(v.Unconfined, wire.UnconfinedMember{Member: member, Reason: reason})
		}
	}
	for _, r := range slices.Backward(j.Results) {
		v.Results = append(v.Results, resultView(r))
	}
	for _, item := range j.Items {
		v.ItemsSize += item.Size
	}
	return v
}

func formatTime(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return wire.FormatTime(t)
}

func jobStatus(j fsm.Job) string {
	switch r := j.Spec.Range; {
	case j.Firing.Running() > 0:
		return wire.JobRunning
	case j.Disabled:
		return wire.JobDisabled
	case j.Orphaned():
		return wire.JobOrphaned
	case j.Firing != nil, len(j.Queue) > 0:
		return wire.JobWaiting
	case r.To != 0 && j.Cursor >= r.To, j.Spec.When.AtBlock != 0 && j.Due == 0:
		return wire.JobFinished
	}
	return wire.JobIdle
}

func scheduleText(spec fsm.JobSpec) string {
	switch w := spec.When; {
	case w.Every != 0:
		return "every " + wire.FormatLength(w.Every)
	case w.Cron != "":
		return fmt.Sprintf("cron %s (%s)", w.Cron, cmp.Or(w.Zone, "UTC"))
	case w.After != 0:
		return wire.FormatLength(w.After) + " after the last success"
	case w.Blocks != 0:
		return fmt.Sprintf("every %d blocks", w.Blocks)
	case w.AtBlock != 0:
		return fmt.Sprintf("at block %d", w.AtBlock)
	case w.On != "":
		return "on " + w.On
	case w.Follows != "":
		return "after each success of " + w.Follows
	case spec.Range.To != 0:
		return fmt.Sprintf("blocks %d to %d", spec.Range.From, spec.Range.To)
	case spec.HasRange():
		return "follows the chain"
	}
	return "on request"
}

func definition(spec fsm.JobSpec) wire.JobDefinition {
	w := spec.When
	length := wire.FormatLength
	d := wire.JobDefinition{
		Every: length(w.Every), Cron: w.Cron, Timezone: w.Zone, After: length(w.After),
		EveryBlocks: w.Blocks, AtBlock: w.AtBlock, On: w.On, Follows: w.Follows,
		Jitter: length(spec.Jitter), Late: length(spec.Late), CatchUp: spec.CatchUp,
		Member: spec.Member, Holder: spec.Holder, Timeout: length(spec.Timeout), Stall: length(spec.Stall),
		Retries: spec.Retries, Backoff: length(spec.Backoff), Space: spec.Space, Program: spec.HasProgram,
		Needs: spec.Needs, Params: json.RawMessage(spec.Params), Keep: length(spec.Keep), Removes: spec.Removes,
	}
	if spec.Kind == fsm.JobAction {
		d.Action = new(actionView(spec.Action))
	}
	for _, a := range spec.MoreActions {
		d.MoreActions = append(d.MoreActions, actionView(a))
	}
	if spec.HasRange() {
		d.Range = new(wire.JobRange(spec.Range))
	}
	return d
}

func actionView(a fsm.ActionSpec) wire.JobAction {
	v := wire.JobAction{
		Account: a.Account, Name: a.Name, Permission: a.Actor + "@" + a.Permission, KeyFile: a.KeyFile,
		Data: json.RawMessage(a.Data), NotYet: a.NotYet,
	}
	for _, s := range a.Cosigners {
		v.Cosigners = append(v.Cosigners, wire.JobSigner{Permission: s.Actor + "@" + s.Permission, KeyFile: s.KeyFile})
	}
	return v
}

func firingView(j fsm.Job) *wire.JobFiring {
	f := j.Firing
	if f == nil {
		return nil
	}
	v := &wire.JobFiring{
		Trigger: f.Trigger.Kind, Subject: f.Trigger.Subject, Started: wire.FormatMillis(f.Started),
		From: f.Trigger.First, To: f.Trigger.Last, Attempts: f.Attempts, Running: []wire.JobAttempt{}, Message: f.Text,
		Due: wire.FormatMillis(f.Trigger.At), Doubt: f.Doubt,
	}
	if f.Trigger.Kind != fsm.TriggerRemoval {
		v.Number = j.NextFiring()
	}
	if f.Tx != nil {
		v.Transaction, v.Expires = f.Tx.ID, wire.FormatMillis(f.Tx.Expires)
	}
	v.Later = len(f.Pieces) == 1 && f.Pieces[0].Laters > 0 && f.Pieces[0].Failures == 0 && !j.OutcomeUnknown()
	for _, p := range f.Pieces {
		if a := p.Attempt; a != nil {
			v.Running = append(v.Running, wire.JobAttempt{
				ID: a.ID, Member: a.On.Member, Worker: a.On.Worker, Progress: a.Progress,
				Started: wire.FormatMillis(a.Started), Advanced: wire.FormatMillis(a.Advanced),
				From: p.First, To: p.Last, Cursor: p.Cursor,
			})
		}
	}
	return v
}

func resultView(r fsm.JobResult) wire.JobResult {
	return wire.JobResult{
		Firing: r.Firing, Trigger: r.Trigger, Request: r.Request, Outcome: r.Outcome, Runner: r.Runner,
		Attempts: r.Attempts, Ended: wire.FormatMillis(r.Ended), Took: r.Took, Block: r.Block, Message: r.Text,
	}
}

func refusedFiles(state *fsm.State) []wire.RefusedJobFile {
	list := []wire.RefusedJobFile{}
	for _, member := range slices.Sorted(maps.Keys(state.JobHosts)) {
		for _, f := range state.JobHosts[member].Faults {
			list = append(list, wire.RefusedJobFile{Member: member, File: f.File, Problem: f.Problem})
		}
	}
	return list
}

// refusedFilesOf returns the rejected files that would have defined the job.
func refusedFilesOf(state *fsm.State, id string) []wire.RefusedJobFile {
	return slices.DeleteFunc(refusedFiles(state), func(f wire.RefusedJobFile) bool { return f.File != id+".toml" })
}
