package attach

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"roundtable/chain"
	"roundtable/node"
	"roundtable/node/running"
)

// comeback starts the old node and follows it until it is seen to work.
type comeback struct {
	*move
	proof    proof
	allowed  bool      // a node that was found running has been given back to its owner
	launched time.Time // when the start command began
	pid      int       // of the node at the last look
	pidSince time.Time
	api      api
	logRead  time.Time
	seen     time.Time // when it was last seen after the start command
	head     uint32
	headAt   time.Time // when head last changed
	resumed  bool
	mustStop bool // it can sign although the cluster has not yielded
}

func (c *comeback) step(ctx context.Context) (missing string, err error) {
	r := c.r
	old, err := c.sweep(ctx)
	if err != nil {
		return "", err
	}
	if i := slices.IndexFunc(old, func(n running.Node) bool { return strings.HasPrefix(n.DataDir, strayData) }); i >= 0 {
		c.mustStop = !c.signs || !c.canStartManager() // otherwise the way back to the cluster stops it
		return "", &Problem{
			fmt.Sprintf("the start command started a node on the wrong data: %s instead of %s", processList(old[i:i+1]), r.Data),
			"make the command independent of its folder and environment, then repeat this one",
		}
	}
	if len(old) == 0 {
		return c.absent(ctx)
	}
	if c.start == nil && !c.allowed {
		c.allowed = true
		if err := c.System.start(ctx, r, true); err != nil {
			c.Say("%s may not start again by itself: %v", r.Owner, err)
		}
	}
	n := &old[max(0, slices.IndexFunc(old, func(n running.Node) bool { return len(n.Settings) > 0 }))]
	if c.seen = c.Now(); n.PID != c.pid {
		c.pid, c.pidSince, c.resumed, c.proof.ready = n.PID, c.Now(), false, time.Time{}
		c.api = c.locate(ctx, n)
	}
	if !c.signs {
		return c.standby(ctx, n)
	}
	s, err := c.sight(ctx, n)
	if noAPI(err) {
		return c.awaitLoggedBlock(ctx, n)
	} else if err != nil {
		return "", err
	}
	result, missing, err := c.proof.judge(s)
	if result != "" {
		c.Say("%s", result)
	}
	return missing, err
}

// absent runs the start command, once, and decides when to give up on it.
func (c *comeback) absent(ctx context.Context) (missing string, err error) {
	const brief = 2 * time.Second // a script may start nodeos a second time, such as after a failed first try
	if c.start == nil {
		if err := c.checkOneStart(ctx); err != nil {
			return "", err
		}
		c.Say("starting the old node")
		c.noStrays = false
		c.launched, c.seen = c.Now(), time.Time{}
		c.start = c.launch(ctx, func(ctx context.Context) error { return c.System.start(ctx, c.r, false) })
	}
	hint := "its log says why; correct that, then repeat the command"
	switch now := c.Now(); {
	case !c.seen.IsZero() && c.since(c.seen) > brief && (c.start.over() || c.since(c.seen) > appearTime):
		return "", &Problem{"the old node ended right after its start", hint}
	case c.start.overFor(appearTime, now), c.start.overFor(brief, now) && c.start.err != nil, c.since(c.launched) > startTime:
		if c.seen.IsZero() {
			return "", &Problem{"no nodeos runs on " + c.r.Data + " after the start command", hint}
		}
	}
	return "no process uses the data", nil
}

// locate finds the API of a node that has just appeared. What its process does not show is taken from the record.
func (c *comeback) locate(ctx context.Context, n *running.Node) api {
	r := c.r
	found, err := c.System.endpoints(ctx, n)
	if err != nil || len(n.Settings) == 0 || r.Process.PID != 0 && r.ChainAPI.Address == "" {
		return api{chain: r.ChainAPI, producer: r.ProducerAPI, resume: r.ResumeAPI}
	}
	return found
}

// readChain reads the node's head and schedules.
func (c *comeback) readChain(ctx context.Context) (info node.Info, s node.Schedules, err error) {
	if info, err = query(ctx, c.host, c.api.chain, nodeAPI.Info); err != nil {
		return info, s, err
	}
	if want := c.r.ChainID; want != "" && info.ChainID != want {
		return info, s, &Problem{"the old node runs on another chain: " + info.ChainID, "check its start command"}
	}
	s, err = query(ctx, c.host, c.api.chain, nodeAPI.Schedule)
	return info, s, err
}

// identity returns the node's accounts and keys, as its process shows them or else as they were recorded.
func (c *comeback) identity(n *running.Node) (accounts, keys []string) {
	if len(n.Settings) == 0 {
		return c.r.Accounts, c.r.Keys
	}
	return n.All("producer-name"), signingKeys(n.Settings)
}

// noAPI reports whether an error means that a node does not offer a call at all.
func noAPI(err error) bool {
	return errors.Is(err, errNoAPI) || errors.Is(err, node.ErrUnknownEndpoint)
}

// sight looks at a node that is to produce, and resumes it if it has started paused.
func (c *comeback) sight(ctx context.Context, n *running.Node) (sighting, error) {
	const freshSlots = 2 * chain.WindowSlots
	info, schedules, err := c.readChain(ctx)
	if err != nil {
		c.proof.ready = time.Time{}
		return sighting{}, err
	}
	accounts, keys := c.identity(n)
	if len(accounts) == 0 {
		return sighting{}, &Problem{"the old node has no producer-name", "put it back into its configuration"}
	}
	s := sighting{now: c.Now(), round: Round{Schedule: schedules.Active.Names(), Ours: accounts}}
	if s.round.ours(info.HeadProducer) {
		s.signed = info.Head().Slot
	} else if info.HeadNum > c.head+1 { // on a busy host, a whole window can pass between two looks
		var known bool
		c.round = s.round
		if s.signed, known = c.newestOfOurs(ctx, c.api.chain, c.proof.after); !known {
			return s, errors.New("cannot read its latest blocks")
		}
	}
	standing := compareKeys(schedules, accounts, keys)
	if standing.scheduled && !standing.matches && len(keys) > 0 {
		return s, c.r.lacksKey(standing)
	}
	paused, err := query(ctx, c.host, c.api.producer, nodeAPI.Paused)
	switch {
	case err != nil && !noAPI(err):
		return s, err
	case paused && !c.resumed && (c.r.Resumed || startsPaused(n.Settings)):
		s.signed, s.missing = 0, "it has just been resumed"
		return s, c.resume(ctx)
	}
	if info.HeadNum != c.head {
		c.head, c.headAt = info.HeadNum, s.now
	}
	fresh := info.Head().Slot+freshSlots >= c.slot()
	if !fresh && c.since(c.headAt) < steadyTime { // a head that stands still is judged by the window that goes by
		s.missing = fmt.Sprintf("it is catching up: its head is the block of %s", clock(info.Head().Slot))
	}
	s.verified = fresh && standing.complete && err == nil && !paused
	return s, nil
}

// awaitLoggedBlock is the proof for a producer without a chain API.
func (c *comeback) awaitLoggedBlock(ctx context.Context, n *running.Node) (missing string, err error) {
	const missingBlock = "it has no chain API, and its log shows no block yet"
	if c.since(c.logRead) < steadyTime {
		return missingBlock, nil
	}
	if c.logRead = c.Now(); c.r.Resumed && !c.resumed {
		return missingBlock, c.resume(ctx)
	}
	if !producedSince(readLog(ctx, c.System, n), time.UnixMilli(c.proof.after.UnixMilli())) {
		return missingBlock, nil
	}
	c.Say("the old node produces: its log shows a new block")
	return "", nil
}

func (c *comeback) resume(ctx context.Context) error {
	_, err := query(ctx, c.host, c.api.resume, func(api nodeAPI, ctx context.Context) (bool, error) {
		return true, api.Resume(ctx)
	})
	if noAPI(err) {
		return &Problem{"the old node starts paused, and has no API to resume it", "remove its pause-on-startup"}
	}
	if c.resumed = err == nil; c.resumed {
		c.Say("the old node started paused and was resumed, as before the attach; its next start pauses it again")
	}
	return err
}

func (r *Record) lacksKey(s standing) error {
	return &Problem{
		"the old node could not sign: the chain wants " + strings.Join(s.lacks, ", ") + ", and it has no such key",
		"add the key as a signature-provider to " + aside(r.Config) + "; or leave production with the other members: " +
			"roundtable detach --keep-production",
	}
}

// standby waits until a node that must not sign runs, and checks that it cannot.
func (c *comeback) standby(ctx context.Context, n *running.Node) (missing string, err error) {
	r := c.r
	signs := &Problem{
		"the old node was a standby, but has started with the producer's key and is not paused: it was stopped again",
		"let it start with pause-on-startup, then repeat the command",
	}
	if c.start != nil && r.Paused && len(n.Settings) > 0 && !startsPaused(n.Settings) { // before it can sign
		c.mustStop = true
		return "", signs
	}
	info, schedules, err := c.readChain(ctx)
	if noAPI(err) {
		if c.since(c.pidSince) < appearTime {
			return "it has only just started", nil
		}
		c.Say("the old node has been running for %s as pid %d; it has no API that could tell more", appearTime, n.PID)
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
		return "", signs
	}
	if c.since(c.pidSince) < steadyTime {
		return "it has only just started", nil
	}
	c.Say("the old node is ready: it answers with block %d, and signs nothing", info.HeadNum)
	return "", nil
}
