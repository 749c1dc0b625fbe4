package main

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/config"
	"roundtable/node/attach"
)

// localMember implements attach.Cluster using the manager of a local home. It never falls back to other members.
type localMember struct {
	cl   *client.Client
	home string
	node attach.Endpoint // cached by nodeAPI
}

// State returns the manager's view of the cluster.
func (m *localMember) State(ctx context.Context) (attach.State, error) {
	o, err := m.cl.Overview(ctx)
	if err != nil {
		return attach.State{}, err
	}
	if len(o.Members) == 0 {
		return attach.State{}, errors.New("the manager does not know its cluster yet")
	}
	s := stateOf(o)
	s.NodeAPI = m.nodeAPI()
	return s, nil
}

// nodeAPI returns the address of the member's nodeos, which is empty if config.toml cannot be read.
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

// stateOf extracts what attach and detach need from an overview.
func stateOf(o wire.Overview) attach.State {
	s := attach.State{
		Members: len(o.Members), Round: attach.Round{Schedule: o.Round.Schedule, Ours: o.Producers},
		ChainID: o.ChainID, Finalizers: map[string][]string{}, Lease: &attach.Lease{Signed: newestSignedSlot(o.Round)},
	}
	if l := o.Lease; isHeld(l) {
		s.Lease.Holder = l.Holder
	}
	if y := o.Lease.Yielded; y != nil {
		s.Lease.Yielded = y.From
	}
	if f := o.Finality; f != nil {
		s.VotesOutside = f.State == "active" && f.Member == ""
	}
	voters := 0
	otherVotes := 0
	for _, peer := range o.Members {
		if peer.Fit {
			s.Fit, s.Lease.Fit = peer.ID, s.Lease.Fit || peer.ID == s.Lease.Holder
		}
		votes := peer.Suffrage == "voter"
		if votes || (peer.ID == o.Member && !peer.Nonvoter) { // a new member is about to become a voter
			voters++
		}
		if peer.ID == o.Member {
			s.Voter = votes
			s.Node = peer.Node
			s.Ready = peer.Fit
			s.Reason = peer.Reason
			continue
		}
		if votes && peer.Alive {
			otherVotes++
		}
		if peer.P2P != "" {
			s.P2P = append(s.P2P, peer.P2P)
		}
		s.APIs = append(s.APIs, peer.API)
		s.Finalizers[peer.ID] = o.FinalizerKeys[peer.ID]
	}
	s.Needed = s.Node != "" && len(o.Members) > 1 && otherVotes <= voters/2
	return s
}

// newestSignedSlot returns the newest slot that a member is known to have signed, or 0.
func newestSignedSlot(r wire.Round) (newest chain.Slot) {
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

// Yield hands production over to a node outside the cluster.
func (m *localMember) Yield(ctx context.Context, reason string) (next string, err error) {
	v, err := m.cl.Yield(ctx, wire.YieldRequest{Reason: reason})
	return v.NextAt, err
}

// TakeOver undoes Yield.
func (m *localMember) TakeOver(ctx context.Context) error {
	_, err := m.cl.TakeOver(ctx)
	return err
}

const removeTimeout = 5 * time.Second

// Remove takes this member out of the cluster. The response may never arrive, because the others drop their connections
// to a removed member, so Remove also polls the local state. A rejected request is retried, because the cluster may not
// know yet that the member's lease has ended.
func (m *localMember) Remove(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, removeTimeout)
	defer cancel()
	o, err := m.cl.Overview(ctx)
	if err != nil {
		return err
	}
	self := o.Member
	result := make(chan error, 1)
	remove := func() {
		_, err := m.cl.RemoveMember(ctx, self)
		result <- err
	}
	go remove()
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	var lastErr error
	pending := true
	for {
		select {
		case err := <-result:
			if err == nil {
				return nil
			}
			lastErr = err
			pending = false
		case <-tick.C:
			now, err := m.cl.Overview(ctx)
			if err == nil && !slices.ContainsFunc(now.Members, func(peer wire.Member) bool { return peer.ID == self }) {
				return nil
			}
			if !pending {
				pending = true
				go remove()
			}
		case <-ctx.Done():
			return errors.Join(lastErr, ctx.Err())
		}
	}
}

// HandOver moves production to another member and keeps it from moving back.
func (m *localMember) HandOver(ctx context.Context) error {
	r, err := m.cl.Do(ctx, http.MethodPost, "/v1/safely_pause_production?sync=true", nil)
	if err == nil && r.Status != http.StatusOK {
		err = errors.New(strings.TrimSpace(string(r.Body)))
	}
	return err
}
