package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"roundtable/internal/clock"
	"roundtable/internal/logkey"
	"roundtable/internal/netutil"
)

// A group is founded once, by a member with explicit permission (Config.Found). An empty raft folder is not enough: a
// member that lost its disk has one too, and a second group would grant a second lease.
//
//	raft state  permission  Join   what the member does
//	yes         any         any    continues; any leftover permission is revoked
//	no          no          empty  refuses to start
//	no          no          some   waits to be added (membership_lost_log.go)
//	no          yes         empty  founds at once
//	no          yes         some   founds once all these addresses have answered and no known manager is in a
//	                               group; if one is, it waits to be added to that group
//
// So a founder that lost its disk and was set up again with this permission does not found a second group while any
// other member still has its log or is silent. If several members have permission by mistake, the one with the lowest
// id founds the group.

// storedState is what the raft stores record about a group.
type storedState struct {
	existing bool   // raft has a term, an entry or a snapshot
	empty    bool   // neither an entry nor a snapshot
	group    string // "" if the member was never in a group
	filling  bool   // the log is still being copied from a leader (membership_lost_log.go)
}

func readStoredState(s Stores) (h storedState, err error) {
	recovering, err := storedString(s.Stable, recoveringKey)
	if err == nil && recovering != "" {
		return h, &ConfigError{"a recovery of this home was interrupted", "run the same command again: roundtable recover"}
	}
	group, gerr := storedString(s.Stable, groupKey)
	filling, ferr := storedString(s.Stable, fillingKey)
	existing, eerr := raft.HasExistingState(s.Log, s.Stable, s.Snapshots)
	last, lerr := s.Log.LastIndex()
	list, serr := s.Snapshots.List()
	if err := errors.Join(err, gerr, ferr, eerr, lerr, serr); err != nil {
		return h, fmt.Errorf("cluster: look for a raft state: %w", err)
	}
	return storedState{existing, last == 0 && len(list) == 0, group, filling != ""}, nil
}

// mayStart returns a ConfigError if the member can neither resume, found a group nor join one.
func (h storedState) mayStart(found bool, join []string) error {
	if h.existing || h.group != "" || found || len(join) > 0 {
		return nil
	}
	return &ConfigError{
		"this member has no raft log, nobody to join, and no permission to found a cluster: " +
			"if it was a member before, it would create a second cluster alongside the first",
		"to rejoin, name the other members' gossip addresses in manager.join " +
			"(or invite it again: roundtable members add); to create a new cluster, use a new home: roundtable init",
	}
}

// foundingInterrupted reports whether this member was interrupted while founding the group, and must resume.
func (h storedState) foundingInterrupted(id string) bool {
	_, recoveries, ok := lineage(h.group)
	return h.empty && ok && recoveries == 0 && strings.HasSuffix(h.group, "/"+id)
}

// MayStart checks a member's raft folder in advance. It returns the ConfigError that Open would return if the member
// can neither resume, found a group nor join one.
func MayStart(dir string, found bool, join []string) error {
	stores, err := fileStores(dir, raftLogger(quiet), false)
	if err != nil {
		return err
	}
	h, err := readStoredState(stores)
	if err == nil {
		err = h.mayStart(found, join)
	}
	return errors.Join(err, stores.Close())
}

// openGroup loads the group's id and decides how a member without raft state starts. founds is true if it must found
// the group now, before raft is opened.
func (c *Cluster) openGroup() (founds bool, err error) {
	h, err := readStoredState(c.stores)
	if err == nil {
		err = h.mayStart(c.cfg.Found, c.cfg.Join)
	}
	if err != nil {
		return false, err
	}
	isFirstStart := !h.existing && h.group == "" && len(c.cfg.Join) == 0
	founds = c.cfg.Found && (h.foundingInterrupted(c.cfg.ID) || isFirstStart)
	switch {
	case founds:
		if h.group == "" {
			h.group = newGroupID(c.cfg.ID)
			err = c.stores.Stable.Set(groupKey, []byte(h.group))
		}
		if err == nil && h.existing { // raft saved a term but no entry, so it would refuse to bootstrap
			err = c.stores.Stable.SetUint64(currentTermKey, 0)
		}
		if err == nil && h.filling {
			err = c.stores.Stable.Set(fillingKey, nil)
		}
		if err != nil {
			return false, fmt.Errorf("cluster: save the raft group's id: %w", err)
		}
		if err := c.cfg.Founding(); err != nil {
			return false, fmt.Errorf("cluster: found: %w", err)
		}
	case !h.existing:
		if err := c.markFilling(); err != nil {
			return false, err
		}
		c.mayFound.Store(c.cfg.Found && h.group == "")
	case h.filling:
		c.filling.Store(true)
	}
	if c.cfg.Found && !founds && !c.mayFound.Load() {
		if err := c.cfg.Founded(); err != nil {
			return false, fmt.Errorf("cluster: remove the permission to found a cluster: %w", err)
		}
	}
	c.streams.group.Store(&h.group)
	c.streams.adopt = func(group string) error {
		if err := c.stores.Stable.Set(groupKey, []byte(group)); err != nil {
			return fmt.Errorf("save the raft group's id: %w", err)
		}
		return nil
	}
	return founds, nil
}

// currentTermKey is raft's stable store key for the term.
var currentTermKey = []byte("CurrentTerm")

func (c *Cluster) soloConfiguration() raft.Configuration {
	return raft.Configuration{Servers: []raft.Server{{Suffrage: raft.Voter, ID: raft.ServerID(c.cfg.ID), Address: raft.ServerAddress(c.streams.advertise)}}}
}

// revokeFounding revokes the permission to found a group, once the group exists.
func (c *Cluster) revokeFounding() error {
	c.log.Info("founded a cluster of one", "raft", c.streams.advertise, "group", c.streams.groupID())
	if err := c.cfg.Founded(); err != nil {
		return fmt.Errorf("cluster: founded, but cannot remove the permission to found a cluster: %w", err)
	}
	return nil
}

// prepareToJoin revokes the permission to found a group before this member rejoins one that it founded itself.
// Otherwise a restart before the first entry would look like an interrupted founding, and create the group again.
func (c *Cluster) prepareToJoin(group string) error {
	afterJoining := storedState{empty: true, group: group}
	if !c.cfg.Found || !afterJoining.foundingInterrupted(c.cfg.ID) {
		return nil
	}
	if err := c.giveUpFounding(); err != nil {
		return fmt.Errorf("remove the permission to found a cluster: %w", err)
	}
	return nil
}

// giveUpFounding revokes the permission to found a group, unless an earlier call has done so.
func (c *Cluster) giveUpFounding() error {
	c.foundingMu.Lock()
	defer c.foundingMu.Unlock()
	if c.gaveUpFounding {
		return nil
	}
	err := c.cfg.Founded()
	c.gaveUpFounding = err == nil
	return err
}

// foundOrJoin founds the group once all expected managers have responded and none is in a group. If any of them is in a
// group, this member gives up its permission to found one, and joins that group.
func (c *Cluster) foundOrJoin() {
	lastLogged := ""
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-c.ctx.Done():
			return
		case <-timer.C:
		}
		action, why := planFound(c.cfg.ID, c.gossip.silentJoinAddresses(c.ctx), c.gossip.snapshot(), c.cfg.Now())
		if c.streams.groupID() != "" {
			action = giveUp
			why = "this member was added to a group"
		}
		if why != lastLogged {
			lastLogged = why
			c.log.Info("founding a cluster", "decision", action.String(), logkey.Reason, why)
		}
		switch action {
		case giveUp:
			c.mayFound.Store(false)
			if err := c.giveUpFounding(); err != nil { // retried at the next startup
				c.log.Error("permission to found a cluster not removed", logkey.Err, err)
			}
			return
		case foundNow:
			if err := c.foundWhileRunning(); err != nil {
				c.fatal(err)
			}
			return
		}
		timer.Reset(clock.NextTick(tick))
	}
}

// foundWhileRunning founds the group while raft is running. If it is interrupted, it resumes at the next startup.
func (c *Cluster) foundWhileRunning() error {
	if err := c.streams.setGroup(newGroupID(c.cfg.ID)); err != nil {
		return err
	}
	if c.cfg.Restored != nil { // a running raft cannot load a snapshot of its own
		return ErrRestart
	}
	// From here on other members' streams are refused, so that raft's state stays empty.
	if err := c.stores.Stable.Set(fillingKey, nil); err != nil {
		return fmt.Errorf("cluster: found: %w", err)
	}
	if err := c.cfg.Founding(); err != nil {
		return fmt.Errorf("cluster: found: %w", err)
	}
	if err := c.wait(c.ctx, func() raft.Future { return c.raft.BootstrapCluster(c.soloConfiguration()) }); err != nil {
		if c.ctx.Err() != nil {
			return nil //nolint:nilerr // closed
		}
		return fmt.Errorf("cluster: bootstrap: %w", err)
	}
	c.mayFound.Store(false)
	if err := c.revokeFounding(); err != nil {
		return err
	}
	return c.enableVoting()
}

// foundingAction is the decision of a member that has join addresses and also permission to found a group.
type foundingAction int

const (
	keepWaiting foundingAction = iota
	foundNow
	giveUp
)

func (f foundingAction) String() string { return [...]string{"wait", "found", "join the others"}[f] }

// planFound decides from gossip whether to found the group. unheard lists the join addresses without a known manager;
// nodes holds all other managers.
func planFound(self string, unheard []string, nodes map[string]Node, now time.Time) (action foundingAction, why string) {
	ids := keys(nodes)
	slices.Sort(ids)
	for _, id := range ids {
		if n := nodes[id]; n.Group != "" {
			return giveUp, fmt.Sprintf("%s is in the group %s", id, n.Group)
		}
	}
	if len(unheard) > 0 {
		return keepWaiting, "no answer from " + strings.Join(unheard, ", ") +
			", so it is unknown whether a cluster already exists"
	}
	for _, id := range ids {
		switch n := nodes[id]; {
		case !n.Alive || now.Sub(n.Seen) >= maxReportAge:
			return keepWaiting, id + " is silent"
		case n.Founds && id < self:
			return keepWaiting, id + " may also found the cluster, and has priority"
		}
	}
	return foundNow, "all other members have answered, and none is in a group: " + strings.Join(ids, ", ")
}

// silentJoinAddresses lists the join addresses without a live manager. A manager may answer at an address that it does
// not advertise. Such answers count only if there is a further live manager for each, since an address that wrongly
// leads to this member, or to one that is already counted, answers too.
func (g *gossip) silentJoinAddresses(ctx context.Context) []string {
	var unmatched []string
	known := slices.Collect(maps.Keys(g.liveAddresses()))
	own := []string{g.cfg.GossipAdvertise, g.address()}
	expected := 0
	for _, a := range g.cfg.Join {
		if !netutil.ContainsAddress(known, a) && !netutil.Lookup(ctx, a).Contains(known, a) {
			unmatched = append(unmatched, a)
		}
		if !netutil.ContainsAddress(own, a) {
			expected++
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if others := len(g.live) - 1; others < expected {
		return unmatched
	}
	return slices.DeleteFunc(unmatched, func(a string) bool { return slices.Contains(g.answering, a) })
}
