package jobs

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/internal/clock"
)

// inRange runs a test in virtual time, with a firing of index that waits for a worker, and the token "pool".
func inRange(t *testing.T, test func(*testing.T, *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.addToken("pool", fsm.RoleWorker)
		w.addRange()
		w.fire()
		test(t, w)
	})
}

func as(worker string) wire.ClaimRequest {
	return wire.ClaimRequest{Worker: worker, Can: []string{"index"}}
}

func (w *world) claim(worker string, opts ...client.Option) wire.Work {
	w.t.Helper()
	work, ok, err := w.client("pool", "a").Claim(w.t.Context(), as(worker), 0, opts...)
	if err != nil || !ok {
		w.t.Fatalf("%s got no work: %v", worker, err)
	}
	return work
}

func (w *world) report(member string, work wire.Work, order uint32, r wire.WorkReport) error {
	_, err := w.client("pool", member).Report(w.t.Context(), wire.NewReportRequest(work, order, r))
	return err
}

func (w *world) abandon() {
	a := w.job().Firing.Pieces[0].Attempt
	w.apply(fsm.AbandonAttempt{ID: "index", Attempt: a.ID, Order: a.Order, Reason: "silent"})
}

// work runs a worker until stop is called.
func (w *world) work(name string, do func(context.Context, *client.Attempt) error) (stop func()) {
	ctx, cancel := context.WithCancel(w.t.Context())
	var wg sync.WaitGroup
	wg.Go(func() {
		err := w.client("pool", "a", "b").Work(ctx, client.Worker{Name: name, Can: []string{"index"}, Do: do})
		if !errors.Is(err, context.Canceled) {
			w.t.Errorf("%s: %v", name, err)
		}
	})
	return func() {
		cancel()
		wg.Wait()
	}
}

func TestReportsAreOrderedAndRecordedOnce(t *testing.T) {
	inRange(t, func(t *testing.T, w *world) {
		work, began := w.claim("w1"), time.Now()
		wantError(t, w.report("a", work, 2, wire.WorkReport{Cursor: 5}), http.StatusConflict, "job.order")
		must(t, w.report("a", work, 1, wire.WorkReport{Cursor: 3}))
		must(t, w.report("b", work, 1, wire.WorkReport{Cursor: 3}))
		if time.Since(began) < reportInterval {
			t.Error("two reports were proposed within a second")
		}
		final := wire.WorkReport{Cursor: 10, Final: true}
		wantError(t, w.report("b", work, 1, final), http.StatusConflict, "job.order")
		wantError(t, w.report("b", work, 2, wire.WorkReport{Final: true, Later: true}), http.StatusBadRequest, "bad_input")
		must(t, w.report("a", work, 2, final))
		must(t, w.report("b", work, 2, final))
		wantError(t, w.report("b", work, 3, final), http.StatusConflict, "job.attempt")
		if w.reports != 2 || w.job().Cursor != 10 {
			t.Errorf("%d reports, cursor %d", w.reports, w.job().Cursor)
		}
	})
}

func TestLateReportIsRefused(t *testing.T) {
	inRange(t, func(t *testing.T, w *world) {
		work := w.claim("w1")
		w.set(func() { w.members["b"].stale = w.state() })
		w.abandon()
		for _, member := range []string{"a", "b"} {
			err := w.report(member, work, 1, wire.WorkReport{Cursor: 10, Final: true})
			wantError(t, err, http.StatusConflict, "job.attempt")
		}
	})
}

func TestGapFailsTheAttempt(t *testing.T) {
	inRange(t, func(t *testing.T, w *world) {
		err := w.report("a", w.claim("w1"), 1, wire.WorkReport{Cursor: 9, Final: true})
		wantError(t, err, http.StatusConflict, "job.gap")
		if j := w.job(); j.Cursor != 0 || j.Firing.Running() != 0 || j.Firing.Pieces[0].Failures != 1 {
			t.Errorf("cursor %d, firing %+v", j.Cursor, j.Firing)
		}
	})
}

func TestLaggingMemberRefusesNothingWrongly(t *testing.T) {
	inRange(t, func(t *testing.T, w *world) {
		lag := func() { w.set(func() { w.members["b"].stale = w.state() }) }
		lag()
		work := w.claim("w1")
		wantError(t, w.report("b", work, 1, wire.WorkReport{}), http.StatusServiceUnavailable, wire.CodeLagging)
		lag()
		must(t, w.report("a", work, 1, wire.WorkReport{}))
		must(t, w.report("b", work, 2, wire.WorkReport{}))
		lag()
		must(t, w.report("a", work, 3, wire.WorkReport{Cursor: 10, Final: true}))
		must(t, w.report("b", work, 3, wire.WorkReport{Cursor: 10, Final: true}))
	})
}

func TestOnlyTheClaimingTokenReports(t *testing.T) {
	inRange(t, func(t *testing.T, w *world) {
		w.addToken("other", fsm.RoleWorker)
		work, other := w.claim("w1"), w.client("other", "b")
		_, _, err := other.Claim(t.Context(), as("w1"), 0)
		wantError(t, err, http.StatusConflict, "job.worker")
		_, err = other.Report(t.Context(), wire.NewReportRequest(work, 1, wire.WorkReport{}))
		wantError(t, err, http.StatusConflict, "job.worker")
	})
}

func TestClaimIsRepeatedOnlyWithItsKey(t *testing.T) {
	inRange(t, func(t *testing.T, w *world) {
		work := w.claim("w1", client.IdempotencyKey("one"))
		for key, want := range map[string]uint64{"one": work.Attempt, "two": 0, "": 0} {
			got, _, err := w.client("pool", "b").Claim(t.Context(), as("w1"), time.Second, client.IdempotencyKey(key))
			if err != nil || got.Attempt != want {
				t.Errorf("key %q: attempt %d, %v; want %d", key, got.Attempt, err, want)
			}
		}
	})
}

func TestLongPollEnds(t *testing.T) {
	inRange(t, func(t *testing.T, w *world) {
		idle, id := wire.ClaimRequest{Worker: "w1", Can: []string{"other"}}, w.addToken("brief", fsm.RoleWorker)
		time.AfterFunc(time.Minute, func() { w.apply(fsm.RemoveToken{ID: id}) })
		_, _, err := w.client("brief", "a").Claim(t.Context(), idle, time.Hour)
		wantError(t, err, http.StatusUnauthorized, wire.CodeUnauthenticated)

		time.AfterFunc(time.Minute, func() { w.set(func() { w.members["a"].cutOff = true }) })
		_, _, err = w.client("pool", "a").Claim(t.Context(), idle, time.Hour)
		wantError(t, err, http.StatusServiceUnavailable, wire.CodeNoLeader)
	})
}

func TestAClaimOutlastsATransferOfTheLeadership(t *testing.T) {
	inRange(t, func(t *testing.T, w *world) {
		w.set(func() { w.members["a"].cutOff = true })
		time.AfterFunc(200*time.Millisecond, func() { w.set(func() { w.members["a"].cutOff = false }) })
		idle := wire.ClaimRequest{Worker: "w1", Can: []string{"other"}}
		if _, _, err := w.client("pool", "a").Claim(t.Context(), idle, 0); err != nil {
			t.Error(err)
		}
	})
}

func TestLongPollEndsAtShutdown(t *testing.T) {
	inRange(t, func(t *testing.T, w *world) {
		serving, stop := context.WithTimeout(t.Context(), time.Minute) // a request's context is the server's
		defer stop()
		r := httptest.NewRequestWithContext(serving, http.MethodPost, "/cluster/work/claim?wait=1h",
			strings.NewReader(`{"worker":"w1","can":["other"]}`))
		r.Header.Set("Authorization", "Bearer "+w.tokens["pool"])
		resp, began := httptest.NewRecorder(), time.Now()
		w.members["a"].server.ServeHTTP(resp, r)
		if took := time.Since(began); resp.Code != http.StatusNoContent || resp.Body.Len() > 0 || took != time.Minute {
			t.Errorf("%d %q after %s", resp.Code, resp.Body, took)
		}
	})
}

func TestWorkersHaveTheirOwnRateLimit(t *testing.T) {
	inRange(t, func(t *testing.T, w *world) {
		c, idle := w.client("pool", "a"), wire.ClaimRequest{Worker: "w1", Can: []string{"other"}}
		for range 200 { // five times the burst of changes
			_, _, err := c.Claim(t.Context(), idle, 0)
			must(t, err)
		}
		_, _, err := c.Claim(t.Context(), idle, 0)
		wantError(t, err, http.StatusTooManyRequests, wire.CodeRateLimited)
	})
}

func TestWorkersTakeTurnsThroughFaults(t *testing.T) {
	inRange(t, func(t *testing.T, w *world) {
		w.apply(fsm.PutWorker{Name: "dead", Can: []string{"index"}})
		var mu sync.Mutex
		var order []string
		done := uint32(0)
		for _, name := range []string{"w1", "w2"} {
			defer w.work(name, func(ctx context.Context, a *client.Attempt) error {
				mu.Lock()
				if a.From != done+1 {
					t.Errorf("block %d after %d", a.From, done)
				}
				order, done = append(order, name), a.To
				mu.Unlock()
				for i := range 25 { // more than one report takes
					a.Report(wire.WorkReport{Items: []wire.WorkItem{{Place: strconv.Itoa(int(a.From)*100 + i)}}})
				}
				err := clock.Sleep(ctx, 2500*time.Millisecond)
				w.set(func() { w.members["a"].loseNext, w.members["a"].down = true, a.From > 50 })
				return err
			})()
		}
		time.Sleep(time.Minute)
		mu.Lock()
		defer mu.Unlock()
		turns := len(slices.Compact(slices.Clone(order)))
		if j := w.job(); j.Cursor != 100 || j.Counts.Done != 1 || len(j.Items) != 250 || turns != 10 {
			t.Errorf("cursor %d, %+v, %d items, by %v", j.Cursor, j.Counts, len(j.Items), order)
		}
	})
}

func TestWorkEndsWhenItsAttemptIsLost(t *testing.T) {
	for name, fault := range map[string]func(*world){
		"replaced": (*world).abandon,
		"cut off":  func(w *world) { w.set(func() { w.members["a"].down, w.members["b"].down = true, true }) },
	} {
		t.Run(name, func(t *testing.T) {
			inRange(t, func(t *testing.T, w *world) {
				causes := make(chan error, 10)
				defer w.work("w1", func(ctx context.Context, _ *client.Attempt) error {
					<-ctx.Done()
					causes <- context.Cause(ctx)
					return ctx.Err()
				})()
				time.Sleep(time.Minute + 100*time.Millisecond)
				if len(causes) > 0 || w.job().Firing.Pieces[0].Attempt.Order < 15 {
					t.Fatal("heartbeats did not keep the attempt")
				}
				fault(w)
				time.Sleep(25 * time.Second) // less than the cluster waits
				if len(causes) == 0 || !errors.Is(<-causes, client.ErrAttemptLost) {
					t.Error("the work goes on")
				}
			})
		})
	}
}

func TestStoppingWorkerHandsItsWorkBack(t *testing.T) {
	inRange(t, func(t *testing.T, w *world) {
		stop := w.work("w1", func(ctx context.Context, a *client.Attempt) error {
			<-ctx.Done()
			a.Report(wire.WorkReport{Cursor: 4})
			return ctx.Err()
		})
		time.Sleep(5500 * time.Millisecond)
		stop()
		if p := w.job().Firing.Pieces[0]; p.Attempt != nil || p.Laters != 1 || p.Cursor != 4 {
			t.Errorf("%+v", p)
		}
	})
}
