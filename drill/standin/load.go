package standin

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
)

// This file carries out a startPlan, in two steps. Between them the node opens the deep-mind log and the state history,
// which receive the replayed blocks.

// The manager reads startup progress from these two log lines.
var (
	siteSnapshotLoaded = site{"controller.cpp", 1975, "startup"}
	siteReplayProgress = site{"controller.cpp", 1786, "replay_block_log"}
)

const replayReportInterval = 500 // blocks

// openData plans the startup and opens the state, which is dirty from then on.
func (n *Node) openData() error {
	for _, step := range []func() error{n.initFeatures, n.opts.checkRetention, n.prepareFolders} {
		if err := step(); err != nil {
			return err
		}
	}
	in, err := n.takeInventory()
	if err == nil {
		n.startPlan, err = planStart(in)
	}
	if err == nil {
		err = n.chain.identify(n.startPlan.genesis, n.opts)
	}
	if err != nil {
		return errors.Join(err, n.chain.disk.close())
	}
	if err := n.createEmptyLog(); err != nil {
		return err
	}
	n.preload()
	state, err := openState(n.dirs, n.opts.stateSize(), n.chain.genesis.raw)
	if err == nil || n.startPlan.source == fromSnapshot { // shutdown closes even a half-loaded snapshot's state
		n.state, n.chain.state = state, state
	}
	if err == nil {
		n.logInfo(ownSite, "starting from %s", n.startPlan.source)
	}
	return err
}

// createEmptyLog creates blocks.log without a header, as nodeos does before it loads a snapshot (fact 81).
func (n *Node) createEmptyLog() error {
	if n.startPlan.source != fromSnapshot || n.chain.disk != nil || n.opts.strides().noLog {
		return nil
	}
	return os.WriteFile(n.dirs.log(), nil, 0o644)
}

// identify sets the chain's genesis, schedule and id. The id also covers the options that all nodes must share.
func (c *controller) identify(g *genesis, o *options) error {
	sched, err := newSchedule(o.get("sim-schedule"), o.all("sim-keys"), g)
	if err != nil {
		return refuseStart(err.Error())
	}
	sched.path = o.get("sim-schedule-file")
	identity := string(g.raw)
	if c.savanna || o.isSet("sim-schedule") || o.isSet("sim-keys") {
		identity += fmt.Sprintf("%s savanna=%t", sched.json(0), c.savanna)
	}
	c.genesis = g
	c.sched = sched
	c.chainID = sha256.Sum256([]byte(identity))
	return nil
}

// reachHead carries out the second step of the plan: it replays the block log and sets the head (N6).
func (n *Node) reachHead() error {
	c := n.chain
	p := n.startPlan
	n.startPlan.reversible = nil // release the blocks, which can be large; p has a copy
	if p.failure != nil {
		return p.failure
	}
	if last := n.opts.num("terminate-at-block"); afterSpring12() && last > 0 && last <= int64(p.headNum) {
		return refuseStart("terminate-at-block is " + markStopBlock)
	}
	if p.source == fromSnapshot {
		n.loadRows()
		n.logInfo(siteSnapshotLoaded, "Snapshot loaded, head: %d : %s", p.headNum, p.head)
	}
	c.deepMindOut.start(p.headNum)
	if err := n.ensureLog(p); err != nil {
		return err
	}
	rule := finality{c.sched.names, c.savanna, c.finalizers != nil, uint32(n.opts.num("sim-lib-lag"))}
	tip := p.base
	perBlock := n.opts.profile().Block
	for tip.num < c.disk.last() {
		simulateWork(perBlock, n.term)
		var err error
		if tip, err = c.applyFromLog(rule, tip); err != nil {
			return err
		}
		if tip.num%replayReportInterval == 0 {
			n.logInfo(siteReplayProgress, "%d of %d", tip.num, c.disk.last())
		}
	}
	if tip != p.base {
		n.logInfo(ownSite, "applied blocks %d to %d", p.base.num+1, tip.num)
	}
	if err := c.loadForkDB(rule, tip, p); err != nil {
		return err
	}
	return errors.Join(removeIfExists(n.dirs.forkDB()), removeIfExists(n.dirs.head())) // fact 16
}

func (n *Node) ensureLog(p startPlan) error {
	if p.newLogAt == 0 || (n.chain.disk != nil && n.chain.disk.first() == p.newLogAt) {
		return nil
	}
	log, err := createBlockLog(n.dirs, n.opts.strides(), p.genesis.raw, p.newLogAt)
	if err != nil {
		return err
	}
	_ = n.chain.disk.close() // any existing log is empty
	n.chain.disk = log
	if p.newLogAt == p.base.num && log.append(p.base.block) != nil {
		return errors.New("blocks.log: cannot write")
	}
	return nil
}

// applyFromLog applies the block that follows parent in the block log.
func (c *controller) applyFromLog(rule finality, parent *node) (*node, error) {
	b, err := c.disk.read(parent.num + 1)
	if err != nil || b == nil || b.Previous != parent.id {
		why := fmt.Sprintf("the block log has no child of block %d", parent.num)
		return nil, newError(3030001, markUnlinkable, "cannot start", why, "", ownSite)
	}
	child := rule.extend(parent, b)
	if err := c.history.add(child); err != nil {
		return nil, err
	}
	c.deepMindOut.block(child, parent)
	child.parent = nil // otherwise the whole log would stay in memory
	return child, nil
}

// loadForkDB adds the plan's reversible blocks that descend from root, and sets the head.
func (c *controller) loadForkDB(rule finality, root *node, p startPlan) error {
	c.forks = newForkDB(rule, root)
	c.head = root
	for _, b := range p.reversible {
		if c.forks.find(b.Previous) == nil {
			continue
		}
		if _, err := c.forks.add(b, false); err != nil {
			return fmt.Errorf("fork_db.dat: %w", err)
		}
	}
	if head := c.forks.find(p.head); head != nil { // missing if fork_db.dat is from a different shutdown
		c.head = head
	}
	return nil
}
