package runner

import (
	"context"
	"encoding/json"
	"maps"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/fsm"
)

// echo is a job that records its last request, and sends a report.
type echo struct {
	request wire.Work
	report  wire.WorkReport
}

func (e *echo) execute(_ context.Context, a Attempt) Result {
	e.request = a.Work
	return finalUnless(a.Report(e.report))
}

// holdAt makes the cluster one whose members support only the given entry version.
func (r *rig) holdAt(version uint32) {
	r.Set(func(state *fsm.State) {
		state.Level = min(state.Level, version)
		state.Members = maps.Clone(state.Members)
		for id, m := range state.Members {
			m.EntryVersion = version
			state.Members[id] = m
		}
	})
}

// storeAsBefore commits a report as a member with an earlier release did.
func (r *rig) storeAsBefore(report fsm.ReportAttempt) {
	r.must(r.firing(fsm.Runner{Member: "a", Incarnation: "earlier"}))
	report.ID = "j"
	report.Attempt = r.job().Firing.Pieces[0].Attempt.ID
	report.Order = 1
	report.End = fsm.EndFinal
	r.must(report)
}

func (r *rig) removeFirstItem() {
	r.pass(2 * time.Hour)
	j := r.job()
	r.must(fsm.FireJob{ID: "j", Revision: j.Revision, Firing: j.NextFiring(), Item: j.Items[0].Name(), On: &here})
}

func keepsItems(s *fsm.JobSpec) {
	s.Keep = time.Hour.Milliseconds()
	s.Removes = true
}

func TestAStoredPlaceholderIsExpandedButNewTextIsNot(t *testing.T) {
	const memo = `{"last_memo":"***API_KEY***"}`
	for _, version := range []uint32{12, fsm.EntryVersion} {
		var job echo
		bubble(t, nil, job.execute, func(r *rig) {
			r.holdAt(version)
			r.storeAsBefore(fsm.ReportAttempt{State: `{"key":"***API_KEY***","other":"***OTHER***"}`})
			job.report.State = json.RawMessage(memo)
			for _, want := range []string{`{"key":"Planted\"4711","other":"***OTHER***"}`, memo, memo} {
				r.fire()
				r.expect(fsm.JobDone, "")
				if got := string(job.request.State); got != want {
					r.t.Errorf("at version %d: got the state %s, want %s", version, got, want)
				}
			}
		})
	}
}

func TestAStoredPlaceIsExpandedButANewOneIsNot(t *testing.T) {
	job := echo{report: wire.WorkReport{Items: []wire.WorkItem{{Place: "new/***API_KEY***"}}}}
	bubble(t, keepsItems, job.execute, func(r *rig) {
		r.holdAt(fsm.EntryVersion)
		r.storeAsBefore(fsm.ReportAttempt{Items: []fsm.Item{{Place: "old/***API_KEY***"}}})
		r.fire()
		job.report = wire.WorkReport{}
		for _, want := range []string{"old/" + apiKey, "new/***API_KEY***"} {
			r.removeFirstItem()
			if got := job.request.Remove.Place; got != want {
				r.t.Errorf("got the place %s, want %s", got, want)
			}
		}
	})
}

func TestAPlaceThatLooksLikeAPlaceholderWaitsForTheFinalization(t *testing.T) {
	job := echo{report: wire.WorkReport{Items: []wire.WorkItem{{Place: "new/***API_KEY***"}}}}
	bubble(t, keepsItems, job.execute, func(r *rig) {
		r.holdAt(12)
		r.fire()
		r.expect(fsm.JobFailed, "finalize")
		if items := r.job().Items; len(items) > 0 {
			r.t.Errorf("got the items %+v, want none", items)
		}
	})
}

func TestAnItemWithAPlaceholderIsRenewed(t *testing.T) {
	job := echo{report: wire.WorkReport{Items: []wire.WorkItem{{Place: apiKey + "/latest", Size: 2}}}}
	bubble(t, keepsItems, job.execute, func(r *rig) {
		r.storeAsBefore(fsm.ReportAttempt{Items: []fsm.Item{{Place: "***API_KEY***/latest", Size: 1}}})
		r.fire()
		if items := r.job().Items; len(items) != 1 || items[0].Size != 2 {
			r.t.Fatalf("got the items %+v, want only the renewed one", items)
		}
		job.report = wire.WorkReport{}
		r.removeFirstItem()
		if got, want := job.request.Remove.Place, apiKey+"/latest"; got != want {
			r.t.Errorf("got the place %s, want %s", got, want)
		}
	})
}

func TestAReasonDoesNotQuoteAPath(t *testing.T) {
	const secret = "Planted4711"
	for _, path := range []string{secret, "../" + secret, "/" + secret, secret + "/\x00"} {
		job := echo{report: wire.WorkReport{Items: []wire.WorkItem{{Path: path}}}}
		bubble(t, nil, job.execute, func(r *rig) {
			r.fire()
			r.expect(fsm.JobFailed, "item 1 is not a file")
			if got := r.job().Results[0].Text; strings.Contains(got, secret) {
				r.t.Errorf("got the reason %q, want it without the path", got)
			}
		})
	}
}
