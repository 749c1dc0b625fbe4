package api

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/cluster/control/controltest"
	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/node"
)

// process is a fake local node that stops as soon as it is halted.
type process struct {
	mu     sync.Mutex
	state  string
	starts int
	halts  []uint64
}

func (p *process) set(state string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.state = state
}

func (p *process) attach(s *Server) {
	s.cfg.Local = func() Local {
		p.mu.Lock()
		defer p.mu.Unlock()
		return Local{Node: &LocalNode{Process: node.Status{State: node.State(p.state), Starts: p.starts}}}
	}
	s.cfg.Halt = func(index uint64) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.state, p.halts = "stopped", append(p.halts, index)
	}
	s.cfg.Command = func() string { return "nodeos --config-dir /etc" }
}

// callRaw sends a request and returns the status and the raw body.
func callRaw(t *testing.T, base, method, path string) (int, string) {
	t.Helper()
	req, err := http.NewRequest(method, base+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(body)
}

// instantHandoffs makes handoffs succeed immediately, by default to b. It returns the requested targets.
func (w *world) instantHandoffs(t *testing.T) *[]string {
	requested := new([]string)
	w.handoff = func(ctx context.Context, to, when, key string) (uint64, error) {
		*requested = append(*requested, to+" "+when)
		if to == "" {
			to = "b"
		}
		id, err := w.Change(ctx, fsm.StartOperation{Name: fsm.KindHandoff, Handoff: &fsm.Handoff{To: to, When: when}, Deadline: now.UnixMilli() + 5000}, key)
		if err != nil {
			return 0, err
		}
		state, _ := w.View()
		l := state.Lease
		w.apply(t, fsm.AdvanceOperation{ID: id, From: fsm.StepValidate, To: fsm.StepAwait, Assignee: l.Holder, Deadline: now.UnixMilli() + 5000})
		w.apply(t, fsm.AdvanceOperation{ID: id, From: fsm.StepAwait, To: fsm.StepStop, Assignee: l.Holder, Deadline: now.UnixMilli() + 5000})
		w.apply(t, fsm.Transfer{
			Epoch: l.Epoch, Incarnation: l.Incarnation, Signed: l.First, To: to, ToIncarnation: state.Members[to].Incarnation,
			Last: l.First + 4, Operation: id, Deadline: now.UnixMilli() + 5000,
		})
		w.apply(t, fsm.AdvanceOperation{ID: id, From: fsm.StepStart, To: fsm.StepVerify, Deadline: now.UnixMilli() + 5000})
		w.apply(t, fsm.FinishOperation{ID: id, Step: fsm.StepVerify, Outcome: fsm.Done})
		return id, nil
	}
	return requested
}

func TestReadsMatchNodeManagerExactly(t *testing.T) {
	w := newWorld(t)
	s, p := w.server(t), &process{state: "running"}
	p.attach(s)
	srv := listen(t, s)
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	expect := func(path string, status int, body string) {
		t.Helper()
		if got, text := callRaw(t, srv.URL, http.MethodGet, path); got != status || text != body {
			t.Errorf("%s: %d %q, want %d %q", path, got, text, status, body)
		}
	}
	expect("/v1/ping", 200, "pong\n")
	expect("/healthz", 200, "ready\n")
	expect("/v1/healthz", 200, "ready\n")
	expect("/v1/server_id", 200, host)
	expect("/v1/is_running", 200, `{"is_running":true}`)
	expect("/v1/start_command", 200, "Command:\nnodeos --config-dir /etc\n")
	p.set("stopped")
	expect("/v1/is_running", 200, `{"is_running":false}`)
	on := true
	w.apply(t, fsm.SetMember{ID: "a", Maintenance: &on})
	expect("/healthz", 503, "not ready: the member is in maintenance\n")
	s.Drain()
	expect("/v1/healthz", 503, "not ready: the member is in maintenance\n")
}

func TestPauseAndResumeProduction(t *testing.T) {
	w := newWorld(t)
	s, p := w.server(t), &process{state: "running"}
	p.attach(s)
	requested := w.instantHandoffs(t)
	srv := listen(t, s)
	done := func(name, holder string, paused bool, handoffs int) {
		t.Helper()
		status, body := callRaw(t, srv.URL, http.MethodPost, "/v1/"+name+"?sync=true")
		state, _ := w.View()
		if status != 200 || body != "Success: "+name+" completed\n" || state.Lease.Holder != holder ||
			state.Members["a"].Paused != paused || len(*requested) != handoffs {
			t.Errorf("%s: %d %q; %s holds, paused: %v, handoffs: %q", name, status, body, state.Lease.Holder, state.Members["a"].Paused, *requested)
		}
	}
	done("safely_pause_production", "b", true, 1)
	done("safely_pause_production", "b", true, 1)
	done("safely_resume_production", "a", false, 2)
	done("safely_resume_production", "a", false, 2)
	if (*requested)[0] != " safe" || (*requested)[1] != "a safe" {
		t.Errorf("handoffs: %q", *requested)
	}
	on := true
	w.apply(t, fsm.SetMember{ID: "c", Paused: &on})
	if status, body := callRaw(t, srv.URL, http.MethodPost, "/v1/safely_resume_production"); status != 201 ||
		body != "safely_resume_production command submitted\n" {
		t.Errorf("%d %q", status, body)
	}
	if state, _ := w.View(); state.Members["c"].Paused {
		t.Error("c is still paused after the resume")
	}
	p.set("stopped")
	if status, body := callRaw(t, srv.URL, http.MethodPost, "/v1/safely_resume_production?sync=true"); status != 500 ||
		!strings.HasPrefix(body, "ERROR: safely_resume_production failed: the node is stopped") {
		t.Errorf("%d %q", status, body)
	}
}

// The holder is gone, and only it had our last final block. The route runs on the real controller's handoff.
func TestResumeGivesUpNoFinalBlock(t *testing.T) {
	for want, head := range map[int]chain.Slot{http.StatusCreated: slotNow, http.StatusConflict: slotNow - 10} {
		w := newWorld(t)
		later := now.Add(time.Minute)
		w.State.Final = chain.Block{Slot: slotNow - 1, Num: 999, ID: strings.Repeat("f", 64)}
		for _, id := range []string{"a", "b", "c"} {
			w.peer(id, func(p *health.Peer) {
				p.Alive = id == "b"
				p.Seen = later
				p.Report.Head.Slot = head
			})
		}
		group := controltest.NewGroup(w.State, w.Peers())
		manager, err := control.NewManager(control.Config{
			Record: w.State.Members["w"], Cluster: group, Now: func() time.Time { return later }, MinSlots: 4,
			Jumped: func() bool { return false }, OnFatal: func(err error) { t.Errorf("fatal: %v", err) },
			Log: slog.New(slog.DiscardHandler),
		})
		if err != nil {
			t.Fatal(err)
		}
		w.handoff = manager.Handoff
		group.Before = func(c fsm.Command) error {
			if _, ok := c.(fsm.StartOperation); !ok || want != http.StatusCreated {
				t.Errorf("with its head at slot %d, it proposed %+v", head, c)
			}
			return nil
		}
		group.Admit = func(c fsm.Command) (fsm.Command, error) { // the group has a clock of its own
			start := c.(fsm.StartOperation)
			start.Deadline = controltest.Now.Add(time.Second).UnixMilli()
			return start, nil
		}
		s := w.server(t, func(c *Config) { c.Self = "b" })
		(&process{state: "running"}).attach(s)
		status, body := callRaw(t, listen(t, s).URL, http.MethodPost, "/v1/safely_resume_production")
		if status != want || strings.Contains(body, "--give-up-block 999") != (want == http.StatusConflict) {
			t.Errorf("with its head at slot %d: got %d %q, want %d", head, status, body, want)
		}
	}
}

func TestFailedPauseChangesNothing(t *testing.T) {
	w := newWorld(t)
	s := w.server(t)
	(&process{state: "running"}).attach(s)
	srv := listen(t, s)
	noStandby := &fsm.Refusal{Rule: fsm.ErrHandoff.Rule, Message: "no fit standby: b is not alive", Hint: "see: roundtable status"}
	w.handoff = func(context.Context, string, string, string) (uint64, error) { return 0, noStandby }
	for _, name := range []string{"safely_pause_production", "maintenance"} {
		if status, body := callRaw(t, srv.URL, http.MethodPost, "/v1/"+name+"?sync=true"); status != 500 ||
			body != "ERROR: "+name+" failed: no fit standby: b is not alive; see: roundtable status\n" {
			t.Errorf("%d %q", status, body)
		}
		if status, _ := callRaw(t, srv.URL, http.MethodPost, "/v1/"+name); status != 409 {
			t.Errorf("%s: %d", name, status)
		}
	}
	w.handoff = func(context.Context, string, string, string) (uint64, error) {
		id := w.start(t)
		w.apply(t, fsm.FinishOperation{ID: id, Step: fsm.StepValidate, Outcome: fsm.Failed, Reason: "b has no peers"})
		return id, nil
	}
	for _, name := range []string{"safely_pause_production", "maintenance"} {
		if status, body := callRaw(t, srv.URL, http.MethodPost, "/v1/"+name+"?sync=true"); status != 500 || !strings.Contains(body, "b has no peers") {
			t.Errorf("%d %q", status, body)
		}
		if m := w.State.Members["a"]; m.Paused || m.Maintenance || w.State.Lease.Holder != "a" {
			t.Errorf("after %s: %+v", name, m)
		}
	}
}

func TestNodeMaintenanceMovesProductionFirst(t *testing.T) {
	w := newWorld(t)
	s, p := w.server(t), &process{state: "running"}
	p.attach(s)
	w.instantHandoffs(t)
	srv := listen(t, s)
	for range 2 {
		status, body := callRaw(t, srv.URL, http.MethodPost, "/v1/maintenance?sync=true")
		if state, _ := w.View(); status != 200 || body != "Success: maintenance completed\n" || state.Lease.Holder != "b" || !state.Members["a"].Maintenance {
			t.Errorf("%d %q, %s holds", status, body, state.Lease.Holder)
		}
	}
	if len(p.halts) != 2 || p.halts[0] == 0 {
		t.Errorf("halts: %d", p.halts)
	}
	for _, name := range []string{"reload", "safely_reload"} {
		if status, body := callRaw(t, srv.URL, http.MethodPost, "/v1/"+name+"?sync=true"); status != 500 || !strings.Contains(body, "POST /v1/resume") {
			t.Errorf("%s: %d %q", name, status, body)
		}
	}
	if status, body := callRaw(t, srv.URL, http.MethodPost, "/v1/resume"); status != 201 ||
		body != "resume command submitted\n" || w.State.Members["a"].Maintenance {
		t.Errorf("%d %q", status, body)
	}
	p.set("running")
	for range 2 {
		if status, body := callRaw(t, srv.URL, http.MethodPost, "/v1/resume?sync=true&debug-firehose-logs=false"); status != 200 ||
			body != "Success: resume completed\n" {
			t.Errorf("%d %q", status, body)
		}
	}
}

func TestAHaltOutlastsATimedMaintenance(t *testing.T) {
	w := newWorld(t)
	s := w.server(t)
	(&process{state: "running"}).attach(s)
	w.instantHandoffs(t)
	w.apply(t, fsm.SetMember{ID: "a", Maintenance: new(true), Until: now.Add(time.Hour).UnixMilli()})
	status, body := callRaw(t, listen(t, s).URL, http.MethodPost, "/v1/maintenance?sync=true")
	if m := s.self(); status != 200 || !m.Maintenance || m.Until != 0 {
		t.Errorf("got %d %q and %+v, want a maintenance without an end", status, body, m)
	}
}

func TestAFailedHandoffIsUndoneAlthoughNobodyWaits(t *testing.T) {
	for name, c := range map[string]struct {
		command string
		until   int64 // of an earlier maintenance; 0 for none
	}{
		"a pause":                       {command: "safely_pause_production"},
		"a halt":                        {command: "maintenance"},
		"a halt in a timed maintenance": {command: "maintenance", until: now.Add(time.Hour).UnixMilli()},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			s, p := w.server(t), &process{state: "running"}
			p.attach(s)
			w.apply(t, fsm.SetMember{ID: "a", Maintenance: new(c.until != 0), Until: c.until})
			handoff := w.start(t)
			if status, body := callRaw(t, listen(t, s).URL, http.MethodPost, "/v1/"+c.command); status != 201 {
				t.Fatalf("got %d %q, want 201", status, body)
			}
			w.apply(t, fsm.FinishOperation{ID: handoff, Step: fsm.StepValidate, Outcome: fsm.Failed, Reason: "no peers"})
			for late := time.After(time.Minute); ; {
				state, changed := w.View()
				m := state.Members["a"]
				if !m.Paused && m.Maintenance == (c.until != 0) && m.Until == c.until {
					break
				}
				select {
				case <-changed:
				case <-late:
					t.Fatalf("got %+v, want the settings from before the command", m)
				}
			}
			p.mu.Lock()
			defer p.mu.Unlock()
			if c.until != 0 && p.halts[len(p.halts)-1] != 0 {
				t.Errorf("got halts %v, want the last one withdrawn", p.halts)
			}
		})
	}
}

func TestTheLastFitMemberIsNotExcludedWhileNobodyProduces(t *testing.T) {
	for _, command := range []string{"maintenance", "safely_pause_production"} {
		for want, unfit := range map[int][]string{201: {"b"}, 409: {"b", "c"}} {
			w := newWorld(t)
			s := w.server(t)
			(&process{state: "running"}).attach(s)
			w.apply(t, fsm.Release{Epoch: 1, Incarnation: w.State.Lease.Incarnation, Signed: slotNow})
			for _, id := range unfit {
				w.unfit(id, "is not alive")
			}
			status, body := callRaw(t, listen(t, s).URL, http.MethodPost, "/v1/"+command)
			if m := s.self(); status != want || (m.Paused || m.Maintenance) != (want == 201) {
				t.Errorf("%s without %v: got %d %q and %+v, want %d", command, unfit, status, body, m, want)
			}
		}
	}
}

func TestResumeRestartsANodeThatFailedBeforeItsMaintenance(t *testing.T) {
	w := newWorld(t)
	s := w.server(t)
	(&process{state: "failed"}).attach(s)
	srv := listen(t, s)
	w.apply(t, fsm.SetMember{ID: "a", Maintenance: new(true)})
	if status, _ := callRaw(t, srv.URL, http.MethodPost, "/v1/resume?accept_downtime=maybe"); status != 400 || !s.self().Maintenance {
		t.Errorf("bad input: got %d and %+v, want 400 and no change", status, s.self())
	}
	status, body := callRaw(t, srv.URL, http.MethodPost, "/v1/resume")
	running := s.state().RunningOperations()
	if status != 201 || s.self().Maintenance || len(running) != 1 || running[0].Kind != fsm.KindRestart {
		t.Errorf("got %d %q and operations %+v, want a restart", status, body, running)
	}
}

func TestReloadQueuesARestartOfThisNode(t *testing.T) {
	w := newWorld(t)
	s := w.server(t)
	(&process{state: "running"}).attach(s)
	srv := listen(t, s)
	for range 2 {
		if status, body := callRaw(t, srv.URL, http.MethodPost, "/v1/safely_reload"); status != 201 || body != "safely_reload command submitted\n" {
			t.Errorf("%d %q", status, body)
		}
		if o := w.newest(); o.Kind != fsm.KindRestart || len(o.Roll.Members) != 1 || o.Roll.Members[0] != "a" {
			t.Errorf("%+v", o)
		}
	}
	if n := len(w.State.RunningOperations()); n != 2 {
		t.Errorf("%d operations run or wait", n)
	}
}

func TestCommandsFailWithoutNodeOrLeader(t *testing.T) {
	w := newWorld(t)
	s := w.server(t)
	srv := listen(t, s)
	before := w.State.Index
	call := func(want string) {
		t.Helper()
		for _, name := range []string{"maintenance", "reload", "safely_reload", "safely_pause_production", "safely_resume_production"} {
			if status, body := callRaw(t, srv.URL, http.MethodPost, "/v1/"+name+"?sync=true"); status != 500 ||
				!strings.HasPrefix(body, "ERROR: "+name+" failed: ") || !strings.Contains(body, want) {
				t.Errorf("%s: %d %q", name, status, body)
			}
		}
	}
	call("is a witness")
	(&process{state: "running"}).attach(s)
	w.leader, s.cfg.Self = "", "b"
	w.handoff = func(context.Context, string, string, string) (uint64, error) { t.Error("a handoff"); return 0, nil }
	call("no leader")
	if w.State.Index != before {
		t.Error("something was changed")
	}
}

// nodeManagerContract sends a valid request for each command.
func nodeManagerContract(t *testing.T, w *world, s *Server, call func(role wire.Role, method, path, body string, want int, headers ...string) string) {
	t.Helper()
	p := &process{state: "running"}
	local, handoff := s.cfg.Local, w.handoff
	p.attach(s)
	w.instantHandoffs(t)
	for _, path := range []string{"/v1/ping", "/healthz", "/v1/healthz", "/v1/server_id", "/v1/is_running", "/v1/start_command"} {
		call(wire.Read, http.MethodGet, path, "", http.StatusOK)
	}
	for _, name := range []string{"safely_pause_production", "safely_resume_production", "maintenance", "resume"} {
		call(wire.Operate, http.MethodPost, "/v1/"+name, "", http.StatusCreated)
	}
	p.set("running")
	call(wire.Operate, http.MethodPost, "/v1/resume?sync=true", "", http.StatusOK)
	call(wire.Operate, http.MethodPost, "/v1/safely_resume_production?sync=true", "", http.StatusOK)
	for _, name := range []string{"reload", "safely_reload"} {
		call(wire.Operate, http.MethodPost, "/v1/"+name, "", http.StatusCreated)
		if _, err := w.Cancel(t.Context(), w.newest().ID, ""); err != nil {
			t.Fatal(err)
		}
	}
	s.cfg.Local, w.handoff = local, handoff
}

func TestAFailedCommandsTextShowsNoPassword(t *testing.T) {
	w := newWorld(t)
	s := w.server(t)
	(&process{state: "running"}).attach(s)
	w.handoff = func(context.Context, string, string, string) (uint64, error) {
		return 0, &fsm.Refusal{Rule: fsm.ErrHandoff.Rule, Message: "cannot reach http://bp:correct-horse@signer"}
	}
	_, body := callRaw(t, listen(t, s).URL, http.MethodPost, "/v1/maintenance?sync=true")
	if strings.Contains(body, "correct-horse") || !strings.Contains(body, "cannot reach") {
		t.Errorf("got %q, want the error without the password", body)
	}
}

func TestMaintenanceDoesNotStopTheHoldersOnlyLinkToTheChain(t *testing.T) {
	for want, holdersPeers := range map[int][]uint32{http.StatusCreated: {3, 4}, http.StatusConflict: nil} {
		w := newWorld(t)
		w.apply(t, fsm.PutRound{Version: 8, Schedule: []string{"alice", "other"}, Window: slotNow.Window(),
			Producers: map[string]fsm.ProducerRound{"alice": {State: fsm.ProducingNow, InSchedule: true}}})
		for id, links := range map[string]health.Links{
			"a": {Members: []string{"b", "c"}, Outside: holdersPeers},
			"b": {Members: []string{"a", "c"}, Outside: []uint32{1, 2}},
			"c": {Members: []string{"a", "b"}},
		} {
			w.peer(id, func(p *health.Peer) { p.Report.Reach = &health.Connectivity{Links: &links} })
		}
		s := w.server(t, func(c *Config) { c.Self = "b" })
		node := &process{state: "running"}
		node.attach(s)
		status, body := callRaw(t, listen(t, s).URL, http.MethodPost, "/v1/maintenance")
		node.mu.Lock()
		halted := len(node.halts) > 0
		node.mu.Unlock()
		if status != want || halted != (want == http.StatusCreated) || s.self().Maintenance != halted {
			t.Errorf("got %d %q and halted = %t, want %d", status, body, halted, want)
		}
	}
}
