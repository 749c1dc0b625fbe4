package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"roundtable/api"
	"roundtable/attach"
	"roundtable/chain"
	"roundtable/config"
)

// localMember is the manager of a home on this machine, and no other member.
type localMember struct {
	a    *app
	home string
	node attach.Endpoint // of its nodeos, once that is known
}

func (m *localMember) ask(ctx context.Context, method, path string, body, v any) error {
	servers, err := m.a.open(profile{Home: m.home})
	if err != nil {
		return err
	}
	r, err := servers[0].send(ctx, method, path, rand.Text(), body)
	switch {
	case err != nil:
		return err
	case r.status >= http.StatusMultipleChoices:
		return refused(r)
	}
	return json.Unmarshal(r.body, v)
}

// State is what it knows of the cluster.
func (m *localMember) State(ctx context.Context) (attach.State, error) {
	var o api.Overview
	if err := m.ask(ctx, http.MethodGet, "/cluster", nil, &o); err != nil {
		return attach.State{}, err
	}
	if len(o.Members) == 0 {
		return attach.State{}, errors.New("the manager does not know its cluster yet")
	}
	s := stateOf(o)
	s.NodeAPI = m.nodeAPI()
	return s, nil
}

// nodeAPI is the address of the member's nodeos; none if config.toml cannot be read.
func (m *localMember) nodeAPI() attach.Endpoint {
	if m.node.Address != "" {
		return m.node
	}
	file := filepath.Join(m.home, "config.toml")
	if text, err := os.ReadFile(file); err == nil {
		if c, err := config.Parse(file, text, nil, nil); err == nil {
			m.node.Address = cmp.Or(c.Node.HTTP, config.Default().Node.HTTP)
		}
	}
	return m.node
}

// stateOf picks from an overview what attach and detach need.
func stateOf(o api.Overview) attach.State {
	s := attach.State{
		Members: len(o.Members), Round: attach.Round{Schedule: o.Round.Schedule, Ours: o.Producers},
		Finalizers: map[string][]string{}, Lease: &attach.Lease{Signed: newestSigned(o.Round)},
	}
	if l := o.Lease; l.Epoch > 0 && !l.Released && l.SlotsLeft >= 0 {
		s.Lease.Holder = l.Holder
	}
	if y := o.Lease.Yielded; y != nil {
		s.Lease.Yielded = y.From
	}
	voters, otherVotes := 0, 0
	for _, one := range o.Members {
		if one.Fit {
			s.Fit, s.Lease.Fit = one.ID, s.Lease.Fit || one.ID == s.Lease.Holder
		}
		votes := one.Suffrage == "voter"
		if votes || one.ID == o.Member { // a new member is about to get its vote
			voters++
		}
		if one.ID == o.Member {
			s.Voter, s.Node, s.Ready, s.Reason = votes, one.Node, one.Fit, one.Reason
			continue
		}
		if votes && one.Alive {
			otherVotes++
		}
		s.APIs, s.Finalizers[one.ID] = append(s.APIs, one.API), o.FinalizerKeys[one.ID]
	}
	s.Needed = s.Node != "" && len(o.Members) > 1 && otherVotes <= voters/2
	return s
}

// newestSigned returns the newest slot that a member is known to have signed, or 0.
func newestSigned(r api.Round) (newest chain.Slot) {
	windows := slices.Clone(r.Windows)
	if r.Current != nil {
		windows = append(windows, *r.Current)
	}
	for _, w := range windows {
		if i := strings.LastIndexByte(w.Slots, 's'); i >= 0 {
			newest = max(newest, w.First+chain.Slot(i))
		}
	}
	return newest
}

// Yield gives production to a node outside of the cluster.
func (m *localMember) Yield(ctx context.Context, reason string) (next string, err error) {
	var v api.YieldedTo
	err = m.ask(ctx, http.MethodPost, "/cluster/yield", map[string]string{"reason": reason}, &v)
	return v.NextAt, err
}

// TakeOver ends that.
func (m *localMember) TakeOver(ctx context.Context) error {
	var v api.TakenOver
	return m.ask(ctx, http.MethodPost, "/cluster/takeover", map[string]any{}, &v)
}

// HandOver gives production to another member, and keeps it from coming back here.
func (m *localMember) HandOver(ctx context.Context) error {
	servers, err := m.a.open(profile{Home: m.home})
	if err != nil {
		return err
	}
	r, err := servers[0].send(ctx, http.MethodPost, "/v1/safely_pause_production?sync=true", rand.Text(), nil)
	if err == nil && r.status != http.StatusOK {
		err = errors.New(strings.TrimSpace(string(r.body)))
	}
	return err
}

// removeTime is for one attempt at a member's own removal.
const removeTime = 5 * time.Second

// Remove takes this member out of the cluster. The answer to the request may never come, since the others no longer speak to a member that is
// removed; then its own state shows it. A refusal is tried again: the end of its lease may not be known yet.
func (m *localMember) Remove(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, removeTime)
	defer cancel()
	var o api.Overview
	if err := m.ask(ctx, http.MethodGet, "/cluster", nil, &o); err != nil {
		return err
	}
	self, answer := o.Member, make(chan error, 1)
	remove := func() { answer <- m.ask(ctx, http.MethodDelete, memberPath(self), nil, new(api.Removed)) }
	go remove()
	tick := time.NewTicker(pollTime)
	defer tick.Stop()
	var refused error
	waits := true // for an answer
	for {
		select {
		case err := <-answer:
			if err == nil {
				return nil
			}
			refused, waits = err, false
		case <-tick.C:
			var now api.Overview
			if err := m.ask(ctx, http.MethodGet, "/cluster", nil, &now); err == nil && !slices.ContainsFunc(now.Members, func(one api.Member) bool { return one.ID == self }) {
				return nil
			}
			if !waits {
				waits = true
				go remove()
			}
		case <-ctx.Done():
			return errors.Join(refused, ctx.Err())
		}
	}
}
