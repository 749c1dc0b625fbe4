package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"roundtable/fsm"
	"roundtable/internal/hint"
	"roundtable/internal/logkey"
)

// A claim is a manager's statement in gossip that it is in a different group from ours. Anyone with the gossip key,
// including removed members, can forge a claim, so a claim only triggers a check over an authenticated stream.
type claim struct {
	id, group string
	raft      string // claimed raft address
}

const (
	claimCheckInterval = time.Second      // minimum interval between checks of one member's claim
	claimAlarmInterval = 10 * time.Minute // minimum interval between alarms about a claim
	// claimConfirmPeriod is how long a claim must keep passing verification if this process has seen the claimant in
	// our group. The claim may come from a copy of the member's home while the member is merely restarting.
	claimConfirmPeriod = 30 * time.Second
)

// claimState is the result of checking one member's claims.
type claimState struct {
	checkedAt, warnedAt, alarmedAt time.Time
	confirmedSince                 time.Time // start of the current streak of confirmations; zero: none
	connections                    uint64    // the member's streams in our group before that streak
}

// stopIfSuperseded terminates this process when a recovery has replaced our group. Otherwise a majority that was
// declared dead could come back and continue granting leases. One of our members must prove that it is in the new
// group. The claim may never arrive, so safety depends on the operator's confirmation that the lost members' nodes are
// shut down.
func (c *Cluster) stopIfSuperseded() {
	claims := map[string]*claimState{} // by member id; all non-members share the key ""
	for {
		select {
		case <-c.ctx.Done():
			return
		case cl := <-c.gossip.claims:
			key := cl.id
			if !c.isMember(key) {
				key = ""
			}
			if claims[key] == nil {
				claims[key] = &claimState{}
			}
			if c.checkClaim(cl, claims[key]) {
				return
			}
		}
	}
}

// checkClaim verifies a claim and reports whether it terminated this process. On error the claim is unproven, so this
// member keeps running and checks it again.
func (c *Cluster) checkClaim(cl claim, state *claimState) bool {
	now := time.Now()
	ours := c.streams.groupID()
	if now.Sub(state.checkedAt) < claimCheckInterval {
		return false
	}
	state.checkedAt = now
	if supersedes(ours, cl.group) {
		if now.Sub(state.warnedAt) >= claimAlarmInterval {
			state.warnedAt = now
			c.log.Warn("a manager from before the recovery is running: stop it and empty its raft folder, so that it can rejoin",
				logkey.Peer, cl.id, "group", cl.group)
		}
		return false
	}
	if !supersedes(cl.group, ours) {
		return false
	}
	group, err := c.verify(c.ctx, cl)
	if c.ctx.Err() != nil {
		return true
	}
	if err == nil {
		connections := c.streams.connections(cl.id)
		hasReturned := connections != state.connections
		if state.confirmedSince.IsZero() || hasReturned {
			state.confirmedSince = now
			state.connections = connections
		}
		if connections == 0 || now.Sub(state.confirmedSince) >= claimConfirmPeriod {
			err := fmt.Errorf("%w: the raft group is now %s, as %s has proved, but this member is in %s",
				ErrSuperseded, group, cl.id, ours)
			c.fatal(hint.Withf(err, "stop this manager, empty its raft folder %s, and start it again to rejoin", c.cfg.Dir))
			return true
		}
		return false
	}
	state.confirmedSince = time.Time{}
	if now.Sub(state.alarmedAt) >= claimAlarmInterval {
		state.alarmedAt = now
		c.log.Error("false claim in gossip that the cluster was recovered without this member", logkey.Peer, cl.id, "address", cl.raft, "group", cl.group, logkey.Err, err)
		c.wg.Go(func() {
			c.raiseAlarm(cl.id, fmt.Sprintf("claims at %s that the cluster was recovered, without proof: %v", cl.raft, err), now)
		})
	}
	return false
}

// verify returns nil if the claimant is one of our members, proves over an authenticated stream that its group
// supersedes ours, and is not also running in ours. Otherwise a copy of a member's home was recovered somewhere, or the
// sender is not a member.
func (c *Cluster) verify(ctx context.Context, cl claim) (group string, err error) {
	if !c.isMember(cl.id) || c.banned(cl.id) {
		return "", errors.New("not a member")
	}
	if group, err = c.groupOf(ctx, cl.id, cl.raft); err != nil {
		return "", fmt.Errorf("it did not prove its identity: %w", err)
	}
	if ours := c.streams.groupID(); !supersedes(group, ours) {
		return "", fmt.Errorf("the member there is in the group %s", group)
	}
	for _, address := range c.addressesOf(cl.id) {
		if address == cl.raft {
			continue
		}
		if g, err := c.groupOf(ctx, cl.id, address); err == nil && g == c.streams.groupID() {
			return "", fmt.Errorf("a copy of its home was recovered: the member itself is at %s", address)
		}
	}
	return group, nil
}

// addressesOf returns a member's addresses according to the log.
func (c *Cluster) addressesOf(id string) []string {
	var list []string
	if s, ok := c.server(id); ok {
		list = append(list, string(s.Address))
	}
	state, _ := c.View()
	if m, ok := state.Members[id]; ok && m.Raft != "" && (len(list) == 0 || list[0] != m.Raft) {
		list = append(list, m.Raft)
	}
	return list
}

// groupOf asks the member at an address for its group. With TLS this also proves the member's identity.
func (c *Cluster) groupOf(ctx context.Context, id, address string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	conn, err := c.streams.dial(ctx, kindGroup, address, id)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	deadline, _ := ctx.Deadline()
	_ = conn.SetReadDeadline(deadline)
	return readName(conn)
}

// raiseAlarm writes an alarm to the history. The idempotency key keeps other members from repeating it.
func (c *Cluster) raiseAlarm(subject, text string, now time.Time) {
	ctx, cancel := context.WithTimeout(c.ctx, proposeTimeout)
	defer cancel()
	key := fmt.Sprintf("superseded-%d", now.UnixMilli()/claimAlarmInterval.Milliseconds())
	alarm := fsm.RaiseAlarm{Name: "superseded", Subject: subject, Text: text, Details: fsm.Details{Critical: true}}
	if _, err := c.Propose(ctx, alarm, key); err != nil && c.ctx.Err() == nil {
		c.log.Warn("alarm not written to the history", "alarm", "superseded", logkey.Err, err)
	}
}
