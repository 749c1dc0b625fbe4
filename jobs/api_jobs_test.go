package jobs

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/jobs/action"
)

const claimJob = `every = "1h"
[action]
account = "eosio"
name = "claimrewards"
permission = "alice@claim"
key_file = "claim.key"
`

func TestAddRefuses(t *testing.T) {
	silent := fmt.Errorf("%w: timeout", action.ErrUnchecked)
	for name, tc := range map[string]struct {
		member, text string
		check        error
		status       int
		code         string
	}{
		"a program":         {"a", "[command]\nrun = [\"true\"]", nil, 400, "job.program"},
		"a bad key":         {"a", "evry = \"1h\"\n[worker]", nil, 400, "job.invalid"},
		"an unknown member": {"a", "member = \"z\"\n" + claimJob, nil, 404, "member.unknown"},
		"for a witness":     {"a", "member = \"w\"\n" + claimJob, nil, 400, "job.invalid"},
		"a failed check":    {"a", claimJob, errors.New("no link"), 400, wire.CodeJobCheck},
		"a silent node":     {"a", claimJob, silent, 503, wire.CodeJobUnchecked},
		"on a witness":      {"w", claimJob, nil, 503, wire.CodeJobUnchecked},
		"without a head":    {"a", "every_blocks = 10\n[worker]", nil, 503, wire.CodeJobUnchecked},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.checkErr = tc.check
			_, err := w.client("admin", tc.member).AddJob(t.Context(), wire.JobRequest{ID: "x", TOML: tc.text})
			if wantError(t, err, tc.status, tc.code); len(w.state().Jobs) > 0 || errors.Is(err, client.ErrUnknownOutcome) {
				t.Errorf("%d jobs, %v", len(w.state().Jobs), err)
			}
		})
	}
}

func TestActionJobFromAddToRemove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		ctx, c := t.Context(), w.client("admin", "w", "a")
		set, err := c.AddJob(ctx, wire.JobRequest{ID: "index", TOML: claimJob})
		if must(t, err); set.Job.Schedule != "every 1h" || set.Job.Next != wire.FormatTime(time.Now().Add(time.Hour)) {
			t.Errorf("%+v", set.Job)
		}
		_, err = c.RunJob(ctx, "index", 0)
		must(t, err)
		w.fire()
		attempt := w.apply(fsm.StartAttempt{ID: "index", Firing: 1, On: fsm.Runner{Member: "a", Incarnation: "a"}})
		tx := fsm.Transaction{ID: strings.Repeat("ab", 32), Packed: []byte("signed"), Signature: "SIG_K1_x", Expires: 1}
		w.apply(fsm.CommitTransaction{ID: "index", Attempt: attempt, Tx: tx})

		var raw []byte
		job, err := c.Job(ctx, "index", client.RawBody(&raw))
		must(t, err)
		if job.Status != wire.JobRunning || job.Firing.Transaction != tx.ID ||
			strings.Contains(string(raw), tx.Signature) ||
			strings.Contains(string(raw), base64.StdEncoding.EncodeToString(tx.Packed)) {
			t.Errorf("%s", raw)
		}
		_, err = c.Report(ctx, wire.ReportRequest{Job: "index", Attempt: attempt, Order: 1, Error: "not mine"})
		wantError(t, err, http.StatusConflict, "job.worker")

		_, err = c.RemoveJob(ctx, "index", false)
		wantError(t, err, http.StatusConflict, "job.in_use")
		for range 2 {
			_, err = c.RemoveJob(ctx, "index", true, client.IdempotencyKey("once"))
			must(t, err)
		}
		_, err = c.RemoveJob(ctx, "index", true)
		wantError(t, err, http.StatusNotFound, "job.unknown")
	})
}

func TestRedoWaitsForItsOwnResult(t *testing.T) {
	inRange(t, func(t *testing.T, w *world) {
		ctx, c, blocks := t.Context(), w.client("admin", "b"), wire.RedoRequest{From: 5, To: 7}
		_, err := c.RedoJob(ctx, "index", blocks, 0)
		wantError(t, err, http.StatusConflict, "job.invalid")
		defer w.work("w1", func(_ context.Context, a *client.Attempt) error {
			a.Report(wire.WorkReport{Message: a.Trigger, Items: []wire.WorkItem{{Place: "s3://x", Size: 9}}})
			return nil
		})()
		time.Sleep(time.Minute)

		key := client.IdempotencyKey("redo")
		if run, err := c.RedoJob(ctx, "index", blocks, time.Second, key); err != nil || run.Result != nil {
			t.Errorf("before it fires: %+v, %v", run, err)
		}
		time.AfterFunc(time.Second, w.fire)
		run, err := c.RedoJob(ctx, "index", blocks, time.Minute, key)
		if must(t, err); run.Result == nil || run.Result.Message != "redo" || len(w.job().Queue) > 0 {
			t.Errorf("%+v", run)
		}
		list, err := c.Jobs(ctx)
		if must(t, err); list.Jobs[0].Status != wire.JobFinished || list.Jobs[0].Results[0].Firing != 2 {
			t.Errorf("%+v", list)
		}
		if items, err := c.JobItems(ctx, "index"); err != nil || len(items) != 1 || items[0].Size != 9 {
			t.Errorf("%+v, %v", items, err)
		}
		if workers, err := c.Workers(ctx); err != nil || len(workers) != 1 || workers[0].Actor != "token:pool" {
			t.Errorf("%+v, %v", workers, err)
		}

		time.AfterFunc(time.Second, func() { w.apply(fsm.SetJob{ID: "index", Disabled: true}) })
		_, err = c.RunJob(ctx, "index", time.Hour)
		wantError(t, err, http.StatusConflict, "job.stale")
		if set, err := c.UpdateJob(ctx, "index", wire.JobPatch{Disabled: new(false)}); err != nil || set.Job.Disabled {
			t.Errorf("%+v, %v", set, err)
		}
	})
}

func TestAnyMemberServesTheLogs(t *testing.T) {
	inRange(t, func(t *testing.T, w *world) {
		for member, file := range map[string]string{"a": "1-20.log", "b": "2-30.log"} {
			dir := filepath.Join(string(w.members[member].logs), "index")
			must(t, os.Mkdir(dir, 0o700))
			text := strings.Repeat("\x01", 200<<10) + member // too long for one response once it is escaped
			must(t, os.WriteFile(filepath.Join(dir, file), []byte(text), 0o600))
		}
		read := func(f client.JobLogFilter) (got string) {
			logs, err := w.client("admin", "w").JobLogs(t.Context(), "index", f)
			must(t, err)
			for _, l := range logs {
				got += fmt.Sprintf("[%d %s%s]", l.Attempt, l.Text[max(len(l.Text)-1, 0):], l.Problem)
			}
			return got
		}
		got := read(client.JobLogFilter{}) + read(client.JobLogFilter{Firing: 1})
		w.members["b"].down = true
		if got += read(client.JobLogFilter{}); got != "[30 b][20 a]"+"[20 a]"+"[20 a][0 connection refused]" {
			t.Error(got)
		}
	})
}

func TestAReaderSeesNoParameters(t *testing.T) {
	w := newWorld(t)
	w.addRange()
	spec := w.job().Spec
	spec.Params = `{"password":"swordfish"}`
	w.apply(fsm.PutJob{Spec: spec})
	for role, want := range map[string]string{fsm.RoleRead: "", fsm.RoleOperate: spec.Params} {
		w.addToken(role, role)
		job, err := w.client(role, "a").Job(t.Context(), spec.ID)
		must(t, err)
		if got := strings.Join(strings.Fields(string(job.Definition.Params)), ""); got != want {
			t.Errorf("%s sees %q, want %q", role, got, want)
		}
	}
}

func TestAReaderSeesNeitherStateNorPlaces(t *testing.T) {
	const secret = "Planted4711"
	w := newWorld(t)
	w.addRange()
	w.fire()
	w.apply(fsm.PutWorker{Name: "w1", Can: []string{"index"}})
	attempt := w.apply(fsm.StartAttempt{ID: "index", Firing: 1, Piece: 1, On: fsm.Runner{Worker: "w1"}})
	w.apply(fsm.ReportAttempt{
		ID: "index", Attempt: attempt, Order: 1, State: `"` + secret + `"`, Items: []fsm.Item{{Place: secret, Expires: 1}},
		End: fsm.EndLater,
	})
	w.apply(fsm.CancelFiring{ID: "index", Firing: 1, Outcome: fsm.JobCanceled})
	w.apply(fsm.FireJob{ID: "index", Revision: w.job().Revision, Firing: 2, Item: secret})

	// The list and the job each have the state and the item that is being removed.
	for role, want := range map[string]int{fsm.RoleRead: 0, fsm.RoleOperate: 5} {
		w.addToken(role, role)
		c := w.client(role, "a")
		list, listErr := c.Jobs(t.Context())
		job, jobErr := c.Job(t.Context(), "index")
		items, itemsErr := c.JobItems(t.Context(), "index")
		all, err := json.Marshal([]any{list, job, items})
		must(t, errors.Join(listErr, jobErr, itemsErr, err))
		if got := strings.Count(string(all), secret); got != want || len(items) != 1 {
			t.Errorf("%s sees the secret %d times, want %d: %s", role, got, want, all)
		}
	}
}
