package api

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strconv"
	"time"

	"roundtable/cluster/control/operations"
	"roundtable/fsm"
)

// node-manager's requests that are not about backups, with its paths, status codes and bodies. Each is for the member that is asked.

func (s *Server) nodeManagerRoutes() []route {
	const get, post = http.MethodGet, http.MethodPost
	list := []route{
		{get, "/v1/ping", None, nil, false, func(*http.Request) (answer, error) { return answer{body: "pong"}, nil }, nil},
		{get, "/healthz", None, []string{anything}, false, s.getHealthz, nil},
		{get, "/v1/healthz", None, []string{anything}, false, s.getHealthz, nil},
		{get, "/v1/server_id", Read, nil, false, s.getServerID, nil},
		{get, "/v1/is_running", None, nil, false, s.getIsRunning, nil},
		{get, "/v1/start_command", Read, nil, false, s.getStartCommand, nil},
	}
	for _, c := range []struct {
		name   string
		begin  func(r *http.Request) (begun, error)
		others []string // parameters beside sync
	}{
		{"maintenance", s.haltNode, nil}, {"resume", s.resumeNode, []string{"debug-firehose-logs"}},
		{"reload", s.reloadNode, nil}, {"safely_reload", s.reloadNode, nil},
		{"safely_pause_production", s.pauseProduction, nil}, {"safely_resume_production", s.resumeProduction, nil},
	} {
		list = append(list, route{post, "/v1/" + c.name, Operate, append([]string{"sync"}, c.others...), false, s.command(c.name, c.begin), nil})
	}
	return list
}

// getHealthz tells load balancers whether the node is fit to be asked.
func (s *Server) getHealthz(*http.Request) (answer, error) {
	state, _ := s.cfg.Cluster.View()
	why := ""
	if state.Members[s.cfg.Self].Maintenance {
		why = "the member is in maintenance"
	}
	for _, role := range []string{"ready", "synced"} {
		reason, _ := s.health(role)
		why = cmp.Or(why, reason)
	}
	if why != "" {
		return answer{status: http.StatusServiceUnavailable, body: "not ready: " + why}, nil
	}
	return answer{body: "ready"}, nil
}

// getServerID answers with the name of the host.
func (s *Server) getServerID(*http.Request) (answer, error) {
	host, err := os.Hostname()
	return answer{body: verbatim{"text/plain; charset=utf-8", []byte(host)}}, err
}

// getIsRunning reports whether there is a process of nodeos. The answer has no line end: scripts compare it.
func (s *Server) getIsRunning(*http.Request) (answer, error) {
	up := slices.Contains([]string{"starting", "running", "stopping"}, s.nodeState())
	return answer{body: verbatim{"application/json", bytes.TrimSpace(encode(IsRunning{up}).text)}}, nil
}

func (s *Server) getStartCommand(*http.Request) (answer, error) {
	if s.cfg.Command == nil {
		return answer{}, s.noNode()
	}
	return answer{body: "Command:\n" + s.cfg.Command()}, nil
}

// nodeState is one of NodeStates; "" for a witness.
func (s *Server) nodeState() string {
	if l := s.cfg.Local(); l.Node != nil {
		return l.Node.State
	}
	return ""
}

// noNode is the refusal of a witness.
func (s *Server) noNode() error {
	return &Error{Status: http.StatusConflict, Code: fsm.ErrAsked.Rule, Message: s.cfg.Self + " is a witness: it has no node", Hint: "ask a member that has one"}
}

// begun is what a command has started.
type begun struct {
	operation uint64                                    // that must succeed; 0: none
	settled   func(s *fsm.State) (done bool, err error) // after that; nil: nothing else is awaited
	undo      fsm.Command                               // if the operation fails; nil: nothing
	limit     time.Duration                             // for all of it; 0: maxWait
}

// moveTime is how long production may take to come here: more than the longest round.
const moveTime = 3 * time.Minute

// command answers like node-manager: at once, or with ?sync=true when it is done.
func (s *Server) command(name string, begin func(r *http.Request) (begun, error)) handler {
	return func(r *http.Request) (answer, error) {
		wait, err := syncOf(r)
		if err != nil {
			return answer{}, err
		}
		if s.cfg.Halt == nil {
			err = s.noNode()
		}
		var b begun
		if err == nil {
			b, err = begin(r)
		}
		a := answer{}
		if b.operation != 0 {
			a.location = "/cluster/operations/" + strconv.FormatUint(b.operation, 10)
		}
		if wait == 0 {
			a.status, a.body = http.StatusCreated, name+" command submitted"
			return a, err
		}
		if err == nil {
			err = s.finish(r, b, wait)
		}
		if err != nil {
			e := toError(err)
			s.cfg.Log.Warn("command failed", "command", name, "err", err)
			a.status, a.body = http.StatusInternalServerError, fmt.Sprintf("ERROR: %s failed: %s%s", name, words(e.Message), because("; ", e.Hint))
			return a, nil
		}
		a.body = "Success: " + name + " completed"
		return a, nil
	}
}

// settleLook is how often the local node is looked at while a command waits for it.
const settleLook = 100 * time.Millisecond

// finish waits until a command has done all it is to do.
func (s *Server) finish(r *http.Request, b begun, wait time.Duration) error {
	ctx, cancel := context.WithTimeout(r.Context(), cmp.Or(b.limit, wait))
	defer cancel()
	unfinished := &Error{Status: http.StatusServiceUnavailable, Code: "timeout", Message: "it has not ended yet", Hint: "it goes on: see /cluster/operations"}
	if b.operation != 0 {
		o, ended := s.await(ctx, b.operation, wait)
		switch {
		case !ended:
			return unfinished
		case o.Outcome != fsm.Done:
			if b.undo != nil {
				if _, err := s.propose(r, "undo", b.undo); err != nil {
					return errors.Join(failedOperation(o), err)
				}
			}
			return failedOperation(o)
		}
	}
	look := time.NewTicker(settleLook)
	defer look.Stop()
	for b.settled != nil {
		state, changed := s.cfg.Cluster.View()
		if done, err := b.settled(state); done || err != nil {
			return err
		}
		select {
		case <-changed:
		case <-look.C:
		case <-ctx.Done():
			return unfinished
		}
	}
	return nil
}

// handAway moves production from this member to the best standby; 0 if it does not produce.
func (s *Server) handAway(r *http.Request) (uint64, error) {
	state, _ := s.cfg.Cluster.View()
	if o, ok := state.HandoffOf(s.cfg.Self); ok {
		if o.Handoff.From == s.cfg.Self {
			return o.ID, nil
		}
		return 0, &Error{Status: http.StatusConflict, Code: fsm.ErrBusy.Rule, Message: fmt.Sprintf("handoff %d is bringing production here", o.ID), Hint: "repeat it when that has ended"}
	}
	if !s.holds(state) {
		return 0, nil
	}
	return s.change(r, "handoff", func(ctx context.Context, key string) (uint64, error) {
		return s.cfg.Control.Handoff(ctx, "", "safe", key)
	})
}

// holds reports whether this member has the lease.
func (s *Server) holds(state *fsm.State) bool {
	return state.Lease.Open() && state.Lease.Holder == s.cfg.Self
}

// gone settles once production is elsewhere.
func (s *Server) gone(state *fsm.State) (bool, error) {
	if s.holds(state) {
		return false, &Error{Status: http.StatusConflict, Code: fsm.ErrHandoff.Rule, Message: "production came back to " + s.cfg.Self, Hint: "look at: roundtable status"}
	}
	return true, nil
}

// pauseProduction moves production away and keeps it away until it is resumed somewhere.
func (s *Server) pauseProduction(r *http.Request) (begun, error) {
	on, off := true, false
	b := begun{settled: s.gone}
	var err error
	if b.operation, err = s.handAway(r); err != nil {
		return b, err
	}
	if state, _ := s.cfg.Cluster.View(); !state.Members[s.cfg.Self].Paused {
		b.undo = fsm.SetMember{ID: s.cfg.Self, Paused: &off}
		_, err = s.propose(r, "pause", fsm.SetMember{ID: s.cfg.Self, Paused: &on})
	}
	return b, err
}

// resumeProduction brings production here, and ends all pauses: it is where the operator wants it.
func (s *Server) resumeProduction(r *http.Request) (b begun, err error) {
	if state := s.nodeState(); state != "running" {
		return b, &Error{Status: http.StatusConflict, Code: fsm.ErrHandoff.Rule, Message: "the node is " + state, Hint: "start it with POST /v1/resume"}
	}
	state, _ := s.cfg.Cluster.View()
	if o, ok := state.HandoffOf(s.cfg.Self); ok && o.Handoff.To == s.cfg.Self {
		b.operation = o.ID
	} else if state.Lease.Open() && !s.holds(state) {
		b.operation, err = s.change(r, "handoff", func(ctx context.Context, key string) (uint64, error) {
			return s.cfg.Control.Handoff(ctx, s.cfg.Self, "safe", key)
		})
		if err != nil {
			return b, err
		}
	}
	off := false
	for _, id := range state.MemberIDs() {
		if state.Members[id].Paused {
			if _, err := s.propose(r, "resume "+id, fsm.SetMember{ID: id, Paused: &off}); err != nil {
				return b, err
			}
		}
	}
	b.limit = moveTime
	b.settled = func(state *fsm.State) (bool, error) {
		if l := state.Lease; l.Open() && l.Holder != s.cfg.Self {
			return false, &Error{Status: http.StatusConflict, Code: fsm.ErrHandoff.Rule, Message: "production went to " + l.Holder, Hint: "repeat it to bring it here"}
		}
		return s.holds(state), nil
	}
	return b, nil
}

// haltNode moves production away, puts this member into maintenance, and stops its node.
func (s *Server) haltNode(r *http.Request) (b begun, err error) {
	if b.operation, err = s.handAway(r); err != nil {
		return b, err
	}
	on, off := true, false
	state, _ := s.cfg.Cluster.View()
	index := state.Index
	if !state.Members[s.cfg.Self].Maintenance {
		b.undo = fsm.SetMember{ID: s.cfg.Self, Maintenance: &off}
		if index, err = s.propose(r, "maintenance", fsm.SetMember{ID: s.cfg.Self, Maintenance: &on}); err != nil {
			return b, err
		}
	}
	s.cfg.Halt(index)
	b.settled = func(state *fsm.State) (bool, error) {
		if !state.Members[s.cfg.Self].Maintenance {
			return false, &Error{Status: http.StatusConflict, Code: fsm.ErrEnded.Rule, Message: "somebody ended the maintenance", Hint: "repeat it"}
		}
		return s.nodeState() == "stopped", nil
	}
	return b, nil
}

// resumeNode ends the maintenance, with which the node starts. One that is down for another reason is restarted.
func (s *Server) resumeNode(r *http.Request) (b begun, err error) {
	if v := r.URL.Query().Get("debug-firehose-logs"); v != "" && v != "false" {
		return b, badInput("leave it out", "nodeos has no Firehose logs here: %q must be false, not %.32q", "debug-firehose-logs", v)
	}
	state, _ := s.cfg.Cluster.View()
	off := false
	switch {
	case state.Members[s.cfg.Self].Maintenance:
		_, err = s.propose(r, "resume", fsm.SetMember{ID: s.cfg.Self, Maintenance: &off})
	case s.nodeState() == "failed":
		return s.reloadNode(r)
	}
	before := s.starts()
	b.settled = func(*fsm.State) (bool, error) {
		switch state := s.nodeState(); {
		case state == "running":
			return true, nil
		case (state == "failed" || state == "backoff") && s.starts() > before:
			return false, &Error{Status: http.StatusConflict, Code: operations.ErrRestart.Rule, Message: "the node does not start", Hint: "its reason is in: roundtable status"}
		}
		return false, nil
	}
	return b, err
}

// starts counts the starts of the local node.
func (s *Server) starts() uint64 {
	if l := s.cfg.Local(); l.Node != nil {
		return l.Node.Starts
	}
	return 0
}

// reloadNode restarts the node; production moves away before that.
func (s *Server) reloadNode(r *http.Request) (b begun, err error) {
	if state, _ := s.cfg.Cluster.View(); state.Members[s.cfg.Self].Maintenance && s.nodeState() != "running" {
		return b, &Error{Status: http.StatusConflict, Code: operations.ErrRestart.Rule, Message: "the node is stopped for a maintenance", Hint: "start it with POST /v1/resume"}
	}
	b.operation, err = s.change(r, nil, func(ctx context.Context, key string) (uint64, error) {
		return s.cfg.Operations.Restart(ctx, operations.RestartRequest{Member: s.cfg.Self, Queue: maxWait}, key)
	})
	return b, err
}

// syncOf reads ?sync=: how long the client waits, 0 for not at all.
func syncOf(r *http.Request) (time.Duration, error) {
	text := cmp.Or(r.URL.Query().Get("sync"), "false")
	switch sync, err := strconv.ParseBool(text); {
	case err != nil:
		return 0, badInput("?sync=true answers when it is done", `"sync" must be true or false, not %.32q`, text)
	case sync:
		return maxWait, nil
	}
	return 0, nil
}
