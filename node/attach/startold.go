package attach

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"roundtable/chain"
	"roundtable/internal/textutil"
	"roundtable/node/attach/running"
	"roundtable/node/nodeapi"
	"roundtable/node/nodelog"
)

// oldNodeStart starts the old node and monitors it until it is confirmed to work.
type oldNodeStart struct {
	*move
	production    productionCheck
	ownerRestored bool      // the node was already running, and its unit or container was re-enabled
	launched      time.Time // when the start command began
	pid           int       // the node's PID at the last poll
	pidSince      time.Time
	api           apiEndpoints
	logRead       time.Time
	seen          time.Time // when the node was last seen after the start command
	head          uint32
	headAt        time.Time  // when head last changed
	firstAnswer   time.Time  // when the node's chain API first answered
	lastHead      uint32     // at the previous poll
	follows       bool       // its head was seen to advance
	signed        chain.Slot // the newest block of ours that it was seen to have
	resumed       bool
	mustStop      bool // the node can sign although the cluster has not yielded
}

func (c *oldNodeStart) step(ctx context.Context) (missing string, err error) {
	r := c.r
	old, err := c.oldNodesWithoutOrphans(ctx)
	if err != nil {
		return "", err
	}
	if i := slices.IndexFunc(old, func(n oldNode) bool { return n.isStray }); i >= 0 {
		c.mustStop = !c.oldSigns || !c.canStartManager() // otherwise fallBack stops it
		return "", &Problem{
			fmt.Sprintf("the start command started a node on the wrong data: %s instead of %s", processList(old[i:i+1]), r.Data),
			"make the command independent of its working directory and environment, then try again",
		}
	}
	if len(old) == 0 {
		return c.startOrGiveUp(ctx)
	}
	if c.start == nil && !c.ownerRestored {
		c.ownerRestored = true
		if err := c.System.start(ctx, r, true); err != nil {
			c.Say("%s might not restart automatically: %v", r.Owner, err)
		}
	}
	n := &old[max(0, slices.IndexFunc(old, func(n oldNode) bool { return len(n.Settings) > 0 }))].Node
	c.seen = c.Now()
	if n.PID != c.pid {
		c.pid = n.PID
		c.pidSince = c.Now()
		c.resumed = false
		c.production.readyAt = time.Time{}
		c.firstAnswer = time.Time{}
		c.follows = false
		c.signed = 0
		c.api = c.findAPI(ctx, n)
	}
	if !c.oldSigns {
		return c.awaitStandby(ctx, n)
	}
	s, err := c.observe(ctx, n)
	if noAPI(err) {
		return c.awaitLoggedBlock(ctx, n)
	} else if err != nil {
		return "", err
	}
	result, missing, err := c.production.evaluate(s)
	if result != "" {
		c.Say("%s", result)
	}
	return missing, err
}

// startOrGiveUp runs the start command, once, and decides when to give up on it.
func (c *oldNodeStart) startOrGiveUp(ctx context.Context) (missing string, err error) {
	const retryDelay = 2 * time.Second // a script may start nodeos again, for example after a failed attempt
	if c.start == nil {
		if err := c.checkOneTimeOptions(ctx); err != nil {
			return "", err
		}
		c.Say("starting the old node")
		c.skipStrayCheck = false
		c.launched = c.Now()
		c.seen = time.Time{}
		c.start = c.launch(ctx, func(ctx context.Context) error { return c.System.start(ctx, c.r, false) })
	}
	hint := "fix the cause shown in its log, then repeat the command"
	switch now := c.Now(); {
	case !c.seen.IsZero() && c.since(c.seen) > retryDelay && (c.start.finished() || c.since(c.seen) > appearTimeout):
		return "", &Problem{"the old node exited right after starting", hint}
	case c.start.finishedFor(appearTimeout, now), c.start.finishedFor(retryDelay, now) && c.start.err != nil,
		c.since(c.launched) > startTimeout:
		if c.seen.IsZero() {
			return "", &Problem{"no nodeos is using " + c.r.Data + " after the start command", hint}
		}
	}
	return "no process is using the data", nil
}

// findAPI finds a newly started node's API from its process, or else from the record.
func (c *oldNodeStart) findAPI(ctx context.Context, n *running.Node) apiEndpoints {
	r := c.r
	found, err := c.System.endpoints(ctx, n)
	if err != nil || len(n.Settings) == 0 || (r.Process.PID != 0 && r.ChainAPI.Address == "") {
		return apiEndpoints{chain: r.ChainAPI, producer: r.ProducerAPI, resume: r.ResumeAPI}
	}
	return found
}

func (c *oldNodeStart) readChain(ctx context.Context) (info nodeapi.Info, s nodeapi.Schedules, err error) {
	if info, err = query(ctx, c.host, c.api.chain, nodeAPI.Info); err != nil {
		return info, s, err
	}
	if want := c.r.ChainID; want != "" && info.ChainID != want {
		return info, s, &Problem{
			"the old node is running on a different chain: " + info.ChainID,
			"check its start command",
		}
	}
	s, err = query(ctx, c.host, c.api.chain, nodeAPI.Schedule)
	return info, s, err
}

// identity returns the node's accounts and keys, from its process or else from the record.
func (c *oldNodeStart) identity(n *running.Node) (accounts, keys []string) {
	if len(n.Settings) == 0 {
		return c.r.Accounts, c.r.Keys
	}
	return n.All("producer-name"), signingKeys(n.Settings)
}

// noAPI reports whether err means that the node does not support the call.
func noAPI(err error) bool {
	return errors.Is(err, errNoAPI) || errors.Is(err, nodeapi.ErrUnknownEndpoint)
}

// observe inspects a node that should produce, and resumes it if it has started paused.
func (c *oldNodeStart) observe(ctx context.Context, n *running.Node) (observation, error) {
	const freshSlots = 2 * chain.WindowSlots
	info, schedules, err := c.readChain(ctx)
	if err != nil {
		c.production.readyAt = time.Time{}
		return observation{}, err
	}
	accounts, keys := c.identity(n)
	if len(accounts) == 0 {
		return observation{}, &Problem{"the old node has no producer-name", "put it back into its configuration"}
	}
	s := observation{now: c.Now(), round: Round{Schedule: schedules.Active.Names(), Ours: accounts}}
	if s.round.ours(info.HeadProducer) {
		s.signed = info.Head().Slot
	} else if info.HeadNum > c.head+1 { // on a busy host, a whole window can pass between two polls
		var known bool
		c.round = s.round
		s.signed, known = c.latestOwnBlock(ctx, c.api.chain, c.production.after)
		if !known {
			return s, errors.New("cannot read its latest blocks")
		}
	}
	match := compareKeys(schedules, accounts, keys)
	if match.scheduled && !match.matches && len(keys) > 0 {
		return s, c.r.missingKeyError(match)
	}
	paused, err := query(ctx, c.host, c.api.producer, nodeAPI.Paused)
	switch {
	case err != nil && !noAPI(err):
		return s, err
	case paused && c.needsResume(n):
		s.signed = 0
		s.notReadyReason = "it has just been resumed"
		return s, c.resume(ctx)
	}
	if info.HeadNum != c.head {
		c.head = info.HeadNum
		c.headAt = s.now
	}
	fresh := info.Head().Slot+freshSlots >= c.slot()
	if !fresh && c.since(c.headAt) < minReadyTime { // a stalled head is reported later, as a missed window
		s.notReadyReason = fmt.Sprintf("it is catching up: its head block is from %s", slotTime(info.Head().Slot))
	}
	s.verified = fresh && match.complete && err == nil && !paused
	c.signed = max(c.signed, s.signed)
	s.signed = c.signed
	c.alone = c.alone || (len(s.round.Schedule) > 0 && !s.round.hasOthers())
	if c.alone && s.signed > c.production.after {
		return s, nil
	}
	// With enable-stale-production, a node without peers signs a fork of its own, so our blocks prove nothing.
	missing, err := c.awaitAdvance(n, info, c.alone || !s.round.ours(info.HeadProducer))
	if missing != "" {
		s.signed = 0
		s.notReadyReason = missing
	}
	return s, err
}

// awaitAdvance returns "" once the node's head has advanced to a block that counts, and a Problem if that takes too
// long. A recent head is not enough, because the member's node has left one in the data.
func (c *oldNodeStart) awaitAdvance(n *running.Node, info nodeapi.Info, counts bool) (missing string, err error) {
	if c.firstAnswer.IsZero() {
		c.firstAnswer = c.Now()
	} else if info.HeadNum > c.lastHead && counts {
		c.follows = true
	}
	c.lastHead = info.HeadNum
	if c.follows {
		return "", nil
	}
	// nodeos dials a peer again after 30 seconds. Wait for that only if there is still time to go back within the gap.
	limit := min(max(c.round.gap()/3, firstBlockGrace), 40*time.Second)
	if !c.oldSigns || c.round.gap() == 0 {
		limit = 40 * time.Second
	}
	if c.alone {
		limit += time.Duration(c.round.slots()) * chain.SlotMillis * time.Millisecond
	}
	if c.since(c.firstAnswer) < limit {
		return fmt.Sprintf("it is at block %d, and has received none since its start", info.HeadNum), nil
	}
	file := c.r.Config
	if c.oldSigns && c.canStartManager() { // the fallback sets it aside again
		file = savedConfigPath(file)
	}
	peers := cmp.Or(strings.Join(dialedPeers(n.Settings), ", "), "none")
	return "", &Problem{
		fmt.Sprintf("the old node has received no block for %s, and is at block %d (its peers: %s)",
			textutil.FormatDuration(limit), info.HeadNum, peers),
		"put peers that work into " + file + ", then repeat the command",
	}
}

// awaitLoggedBlock uses the log to confirm that a node without a chain API is producing.
func (c *oldNodeStart) awaitLoggedBlock(ctx context.Context, n *running.Node) (missing string, err error) {
	const missingBlock = "it has no chain API, and its log shows no block yet"
	if c.since(c.logRead) < minReadyTime {
		return missingBlock, nil
	}
	c.logRead = c.Now()
	if c.needsResume(n) {
		return missingBlock, c.resume(ctx)
	}
	log := readLog(ctx, c.System, n)
	since := time.UnixMilli(c.production.after.UnixMilli())
	if !producedSince(log, since) {
		return missingBlock, nil
	}
	if c.round.hasOthers() && !c.alone && !loggedSince(log, nodelog.EventReceived, since) {
		return "it has no chain API, and its log shows no block of another producer", nil
	}
	c.Say("the old node produces: its log shows a new block")
	return "", nil
}

// needsResume reports whether the node starts paused and has not been resumed yet.
func (c *oldNodeStart) needsResume(n *running.Node) bool {
	return !c.resumed && (c.r.Resumed || startsPaused(n.Settings))
}

func (c *oldNodeStart) resume(ctx context.Context) error {
	_, err := query(ctx, c.host, c.api.resume, func(api nodeAPI, ctx context.Context) (bool, error) {
		return true, api.Resume(ctx)
	})
	if noAPI(err) {
		return &Problem{"the old node starts paused, and has no API to resume it", "remove its pause-on-startup"}
	}
	c.resumed = err == nil
	if c.resumed {
		c.Say("the old node started paused and was resumed, as before the attach; a restart will pause it again")
	}
	return err
}

func (r *Record) missingKeyError(s keyMatch) error {
	return &Problem{
		"the old node would be unable to sign: the chain requires " + strings.Join(s.missingKeys, ", ") +
			", and it has no such key",
		"add the key as a signature-provider to " + savedConfigPath(r.Config) + "; or leave production with the other members: " +
			"roundtable detach --keep-production",
	}
}

// awaitStandby waits until a node that must not sign is running, and checks that it cannot sign.
func (c *oldNodeStart) awaitStandby(ctx context.Context, n *running.Node) (missing string, err error) {
	r := c.r
	errCanSign := &Problem{
		"the old node was a standby, but has started with the producer's key and is not paused: it has been stopped",
		"configure it with pause-on-startup, then repeat the command",
	}
	if c.start != nil && r.Paused && len(n.Settings) > 0 && !startsPaused(n.Settings) { // catch it before it can sign
		c.mustStop = true
		return "", errCanSign
	}
	info, schedules, err := c.readChain(ctx)
	if noAPI(err) {
		if c.since(c.pidSince) < appearTimeout {
			return "it has just started", nil
		}
		c.Say("the old node has been running for %s as pid %d; it has no API for further checks",
			textutil.FormatDuration(appearTimeout), n.PID)
		return "", nil
	} else if err != nil {
		return "", err
	}
	paused, err := query(ctx, c.host, c.api.producer, nodeAPI.Paused)
	if noAPI(err) {
		paused = startsPaused(n.Settings)
	} else if err != nil {
		return "", err
	}
	if accounts, keys := c.identity(n); !paused && compareKeys(schedules, accounts, keys).matches {
		c.mustStop = true
		return "", errCanSign
	}
	if missing, err := c.awaitAdvance(n, info, true); missing != "" || err != nil {
		return missing, err
	}
	if c.since(c.pidSince) < minReadyTime {
		return "it has just started", nil
	}
	c.Say("the old node is ready: it is at block %d, and is not signing", info.HeadNum)
	return "", nil
}
