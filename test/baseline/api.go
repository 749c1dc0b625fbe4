package baseline

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// Status is the response to GET /status.
type Status struct {
	ID       string   `json:"id"`
	Kind     string   `json:"kind"`
	Leader   string   `json:"leader"` // the leader according to this member; "" for none
	Holder   bool     `json:"holder"` // it wants its node to produce
	Paused   bool     `json:"paused"` // as reported by the node; true if it does not answer
	NodeUp   bool     `json:"node_up"`
	HeadNum  uint32   `json:"head_num"`
	HeadSlot uint64   `json:"head_slot"`
	Peers    []string `json:"peers"`
	Error    string   `json:"error,omitempty"` // why the node does not answer
}

func (m *manager) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /status", func(w http.ResponseWriter, r *http.Request) { reply(w, m.status(r.Context()), nil) })
	mux.HandleFunc("POST /handoff", func(w http.ResponseWriter, r *http.Request) {
		var ask struct {
			To string `json:"to"`
		}
		err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 1<<16)).Decode(&ask)
		if err == nil {
			err = m.handoff(r.Context(), ask.To, r.Header.Get(forwarded) != "")
		}
		reply(w, m.status(r.Context()), err)
	})
	mux.HandleFunc("POST /drain", func(w http.ResponseWriter, r *http.Request) {
		err := m.system.drain()
		reply(w, m.status(r.Context()), err)
	})
	mux.HandleFunc("GET /block/{num}", func(w http.ResponseWriter, r *http.Request) {
		num, err := strconv.ParseUint(r.PathValue("num"), 10, 32)
		var b blockRef
		if err == nil {
			b, err = m.node.block(r.Context(), uint32(num))
		}
		reply(w, b, err)
	})
	return mux
}

// reply writes v, or the error.
func reply(w http.ResponseWriter, v any, err error) {
	w.Header().Set("Content-Type", "application/json")
	if err != nil {
		w.WriteHeader(http.StatusServiceUnavailable)
		v = map[string]string{"error": err.Error()}
	}
	_ = json.NewEncoder(w).Encode(v) // the client may have disconnected
}

func (m *manager) status(ctx context.Context) Status {
	ctx, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
	defer cancel()
	s := Status{ID: m.cfg.ID, Kind: m.kind, Leader: m.system.leader(), Holder: m.system.holds(), Paused: true}
	for _, p := range m.cfg.Peers {
		s.Peers = append(s.Peers, p.ID)
	}
	h, _, err := m.node.info(ctx)
	s.HeadNum, s.HeadSlot = h.num, h.slot
	if err == nil {
		s.Paused, err = m.node.paused(ctx)
	}
	if err != nil {
		s.Error, s.Paused = err.Error(), true
	}
	s.NodeUp = err == nil
	return s
}

// forwarded marks a request forwarded by another member, which must not be forwarded again.
const forwarded = "X-Baseline-Forwarded"

// handoff moves production to a member and waits until it produces. A member that is not the leader forwards the request to it.
func (m *manager) handoff(ctx context.Context, to string, passed bool) error {
	if !m.system.holds() {
		if passed {
			return errNoHolder
		}
		p, err := m.holder(ctx)
		if err != nil {
			return err
		}
		return forward(ctx, p, to)
	}
	if to == m.cfg.ID {
		return nil
	}
	p, err := m.cfg.peer(to)
	if err != nil {
		return err
	}
	if err := m.system.handoff(ctx, p); err != nil {
		return err
	}
	return taken(ctx, p)
}

var errNoHolder = errors.New("baseline: nobody to hand production over")

// holder finds the other member that leads, and asks around if this one does not know it.
func (m *manager) holder(ctx context.Context) (Peer, error) {
	if p, err := m.cfg.peer(m.system.leader()); err == nil {
		return p, nil
	}
	for _, p := range m.cfg.Peers {
		ctx, cancel := context.WithTimeout(ctx, askTime)
		s, err := ask(ctx, p)
		cancel()
		if err == nil && s.Holder {
			return p, nil
		}
	}
	return Peer{}, errNoHolder
}

func forward(ctx context.Context, p Peer, to string) error {
	body, err := json.Marshal(map[string]string{"to": to})
	if err != nil {
		return fmt.Errorf("baseline: %w", err)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, p.API+"/handoff", strings.NewReader(string(body)))
	if err != nil {
		return fmt.Errorf("baseline: %w", err)
	}
	req.Header.Set(forwarded, "1")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return fmt.Errorf("baseline: ask %s: %w", p.ID, err)
	}
	return answer(resp, nil)
}

// taken waits until a member reports that its node produces.
func taken(ctx context.Context, p Peer) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	for {
		s, err := ask(ctx, p)
		if err == nil && s.Holder && !s.Paused {
			return nil
		}
		if ctx.Err() != nil {
			return errors.Join(fmt.Errorf("baseline: %s does not produce", p.ID), err)
		}
		wait(ctx, 20*time.Millisecond)
	}
}

func ask(ctx context.Context, p Peer) (s Status, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, p.API+"/status", nil)
	if err != nil {
		return s, fmt.Errorf("baseline: %w", err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return s, fmt.Errorf("baseline: ask %s: %w", p.ID, err)
	}
	err = answer(resp, &s)
	return s, err
}
