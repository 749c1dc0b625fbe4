package drill

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"roundtable/internal/clock"
	"roundtable/node/nodeapi"
)

// policyFile lists the finalizers of a simulated chain (--sim-finalizers). actfinkey changes it.
func (s *Sandbox) policyFile() string { return filepath.Join(s.Dir, "finalizers") }

// writePolicy writes policyFile, with the first member's key active for our producer.
func (s *Sandbox) writePolicy() error {
	if !s.simulated() || !s.opts.Savanna {
		return nil
	}
	text := s.Producer + " " + s.Members[0].finalizer.Public + "\n"
	for _, f := range s.others.finalizers {
		text += f.description + " " + f.key.Public + "\n"
	}
	for _, m := range s.finalizers() {
		text += "+registered " + s.Producer + " " + m.finalizer.Public + "\n"
	}
	text += "+permission " + s.Producer + " " + activationPermission + " " +
		s.others.activationKey.Public().String() + "\n"
	if err := os.WriteFile(s.policyFile(), []byte(text), 0o600); err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	return nil
}

// activeFinalizer returns the member whose finalizer key is active on the chain.
func (s *Sandbox) activeFinalizer(ctx context.Context) (*Member, error) {
	policy, err := s.activePolicy(ctx)
	if err != nil {
		return nil, err
	}
	for _, f := range policy.Finalizers {
		for _, m := range s.Members {
			if f.PublicKey == m.finalizer.Public {
				return m, nil
			}
		}
	}
	return nil, errors.New("drill: no member has the active finalizer key")
}

// activePolicy returns the chain's active finalizer policy.
func (s *Sandbox) activePolicy(ctx context.Context) (*nodeapi.FinalizerPolicy, error) {
	var f nodeapi.Finalizers
	if err := s.get(ctx, s.others.NodeHTTP()+"/v1/chain/get_finalizer_info", &f); err != nil {
		return nil, err
	}
	if f.Active == nil {
		return nil, errors.New("no finalizer policy is active")
	}
	return f.Active, nil
}

// voterDowntime is how long the active finalizer stays down. nodeos pauses production after 6 s without its votes.
const voterDowntime = 20 * time.Second

// missingVotes kills the member with the active finalizer key, and expects another member to vote before the killed
// member restarts.
func (d *drill) missingVotes(ctx context.Context) (Event, error) {
	m, err := d.activeFinalizer(ctx)
	if err != nil {
		return Event{What: "missing votes"}, err
	}
	if v, err := d.currentView(ctx); err != nil {
		return Event{What: "missing votes"}, err
	} else if v.Holder == m.ID {
		to, err := d.otherMember(m.ID)
		if err != nil {
			return Event{What: "missing votes"}, err
		}
		if err := errors.Join(d.Handoff(ctx, m, to.ID), d.settle(ctx)); err != nil {
			return Event{What: "missing votes"}, err
		}
	}
	e, err := d.beginEvent(ctx, "missing votes of "+m.ID)
	if err != nil {
		return e, err
	}
	if err := d.KillMember(ctx, m); err != nil {
		return e, err
	}
	if err := clock.Sleep(ctx, voterDowntime); err != nil {
		return e, err
	}
	if now, err := d.activeFinalizer(ctx); err != nil || now == m {
		return e, errors.Join(err, fmt.Errorf("drill: the finalizer key of %s is still the active one", m.ID))
	}
	e.HealedAt = time.Now()
	e.Took = time.Since(e.At)
	return e, d.StartMember(m)
}
