package control

import (
	"context"
	"fmt"
	"time"

	"roundtable/chain"
	"roundtable/fsm"
)

// Change proposes an operator's command and returns its index once it is applied on this member, or a *fsm.Refusal. key
// is an idempotency key, "" for none: repeating a key has no further effect.
func (m *Manager) Change(ctx context.Context, c fsm.Command, key string) (uint64, error) {
	if p, ok := c.(fsm.PatchCluster); ok {
		if err := m.checkPatch(p); err != nil {
			return 0, err
		}
	}
	return m.cluster.Propose(ctx, c, key)
}

// checkPatch performs the checks that the state machine cannot. It rejects a lease too short for this manager's raft
// timing (an election could then cause a failover), a config overlay too long for a raft entry, and a chain id or
// producers that conflict with the members' nodes.
func (m *Manager) checkPatch(c fsm.PatchCluster) error {
	s, _ := m.cluster.View()
	if c.Producers != nil && len(*c.Producers) > 0 {
		if err := checkProducers(s, m.record, *c.Producers); err != nil {
			return err
		}
	}
	if c.ChainID != nil && m.node != nil {
		if err := checkChainDigits(*c.ChainID, m.node.View().ChainID); err != nil {
			return err
		}
	}
	if c.ChainID != nil {
		if err := checkChainID(s, m.cluster.Peers(), *c.ChainID, m.slotNow()); err != nil {
			return err
		}
	}
	if c.Slots != nil && *c.Slots > fsm.MaxSlots {
		return Refuse(fsm.ErrConfig, fmt.Sprintf("a lease of %d slots is too long", *c.Slots),
			fmt.Sprintf("use a value between %d and %d", m.minSlots, fsm.MaxSlots))
	}
	if c.Slots != nil && *c.Slots < m.minSlots {
		return &fsm.Refusal{
			Rule: fsm.ErrConfig.Rule,
			Message: fmt.Sprintf("a lease of %d slots lasts %s, less than the slowest election plus 2 slots",
				*c.Slots, time.Duration(*c.Slots)*chain.SlotMillis*time.Millisecond),
			Hint: fmt.Sprintf("use at least %d, or lower raft.election on every member first", m.minSlots),
		}
	}
	if _, err := fsm.Encode(fsm.Entry{Command: c}); err != nil { // an overlay with many escaped characters
		return Refuse(fsm.ErrConfig, err.Error(), "shorten the overlay: move lines to each member's node.config_template")
	}
	return nil
}

// Refuse returns a copy of a refusal with a reason and hint.
func Refuse(r *fsm.Refusal, reason, hint string) error {
	return &fsm.Refusal{Rule: r.Rule, Message: r.Message + ": " + reason, Hint: hint}
}
