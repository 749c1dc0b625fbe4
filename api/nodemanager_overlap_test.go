package api

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/fsm"
)

func TestResumeIsRefusedWhileProductionMovesAway(t *testing.T) {
	for _, first := range []string{"safely_pause_production", "safely_reload"} {
		w := newWorld(t)
		s := w.server(t)
		(&process{state: "running"}).attach(s)
		url := listen(t, s).URL
		w.start(t)
		if status, body := callRaw(t, url, http.MethodPost, "/v1/"+first); status != http.StatusCreated {
			t.Fatalf("%s: got %d %q", first, status, body)
		}
		paused := s.self().Paused
		status, body := callRaw(t, url, http.MethodPost, "/v1/safely_resume_production?sync=true")
		if status != http.StatusInternalServerError || !strings.Contains(body, "is moving production away") || s.self().Paused != paused {
			t.Errorf("after %s: got %d %q and %+v, want a refusal that changes nothing", first, status, body, s.self())
		}
		s.Drain()
	}
}

// slowControl commits the end of a maintenance after one second, and its beginning after two.
type slowControl struct {
	*world
	slow atomic.Bool
}

func (c *slowControl) Change(ctx context.Context, command fsm.Command, key string) (uint64, error) {
	if set, ok := command.(fsm.SetMember); ok && c.slow.Load() {
		time.Sleep(time.Second)
		if *set.Maintenance {
			time.Sleep(time.Second)
		}
	}
	return c.world.Change(ctx, command, key)
}

func TestTwoHaltsThatShareAFailedHandoffLeaveNoMaintenance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		log := &slowControl{world: w}
		s := w.server(t, func(c *Config) { c.Control = log })
		(&process{state: "running"}).attach(s)
		handoff := w.start(t)
		for range 2 {
			answer := httptest.NewRecorder()
			s.ServeHTTP(answer, httptest.NewRequest(http.MethodPost, "http://localhost/v1/maintenance", nil))
			if answer.Code != http.StatusCreated {
				t.Fatalf("got %d %q, want 201", answer.Code, answer.Body)
			}
		}
		log.slow.Store(true)
		w.apply(t, fsm.FinishOperation{ID: handoff, Step: fsm.StepValidate, Outcome: fsm.Failed, Reason: "no peers"})
		time.Sleep(time.Minute)
		if m := s.self(); m.Maintenance {
			t.Errorf("got %+v, want no maintenance", m)
		}
	})
}
