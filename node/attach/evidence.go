package attach

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"time"

	"roundtable/chain"
	"roundtable/node/attach/running"
	"roundtable/node/nodeapi"
	"roundtable/node/nodelog"
)

const (
	requestTimeout = 3 * time.Second  // for each request to the old node
	maxHeadDelay   = 10 * time.Second // a node is in sync if its head lags by less than one round plus this
	logTailBytes   = 16 << 20         // how many bytes at the end of its log are searched
)

func (e Endpoint) dial() (*nodeapi.Client, error) {
	return nodeapi.New(nodeapi.Config{Addr: e.Address, Host: e.Host, Timeout: requestTimeout})
}

// observe collects the evidence on whether the old node is producing. It does not look at keys.
func (p *Plan) observe(ctx context.Context, s *System) {
	n := &p.Node
	e := &p.evidence
	e.accounts = n.All("producer-name")
	e.edited = n.Edited
	e.startsPaused = len(n.All("pause-on-startup")) > 0 && parseSwitch(n.Get("pause-on-startup"), true)
	e.paused, e.unknownReason = p.queryPaused(ctx)
	round, err := p.queryChain(ctx, s)
	if err != nil && e.unknownReason == "" {
		e.unknownReason = err.Error()
	}
	e.logShowsProduction = producedSince(p.log(ctx, s), time.Now().Add(-round-maxHeadDelay))
	p.cachedLog = nil
}

// queryPaused returns the old node's pause flag, or why it is unknown.
func (p *Plan) queryPaused(ctx context.Context) (paused answer, reason string) {
	n := &p.Node
	if p.api.producer.Address != "" {
		c, err := p.api.producer.dial()
		if err == nil {
			defer c.Close()
			var isPaused bool
			if isPaused, err = c.Paused(ctx); err == nil {
				return answerOf(isPaused), ""
			}
		}
		reason = fmt.Sprintf(" at %s (%v)", p.api.producer.Address, err)
	}
	switch {
	case n.Has("producer_api_plugin") && len(n.Listeners("producer_ro"))+len(n.Listeners("producer_rw")) > 0:
		return unknown, "it can be paused through its producer API, but the producer_ro endpoints do not answer" + reason
	case n.Edited:
		return unknown, "its config.ini was changed after it started, and it has no producer API"
	}
	return answerOf(p.evidence.startsPaused), "" // the flag cannot have changed since startup
}

// queryChain reads the schedules and the last block produced by the node's accounts, and returns the round duration.
func (p *Plan) queryChain(ctx context.Context, s *System) (round time.Duration, err error) {
	const window, usualProducers = chain.WindowSlots * chain.SlotMillis * time.Millisecond, 21
	e := &p.evidence
	round = usualProducers * window
	unreachable := func(err error) error {
		return fmt.Errorf("its chain API does not answer at %s (%w)", p.api.chain.Address, err)
	}
	if p.api.chain.Address == "" {
		return round, &Problem{Text: "it has no chain API that this host can reach, so the schedule is unknown"}
	}
	c, err := p.api.chain.dial()
	if err != nil {
		return round, unreachable(err)
	}
	defer c.Close()
	if p.info, err = c.Info(ctx); err != nil {
		return round, unreachable(err)
	}
	schedules, err := c.Schedule(ctx)
	if err != nil {
		return round, unreachable(err)
	}
	e.schedules, p.Schedule = &schedules, schedules.Active.Names()
	round = time.Duration(len(p.Schedule)) * window
	e.inSync = time.Since(p.info.HeadTime.Time) < round+maxHeadDelay
	if finalizers, err := c.FinalizerInfo(ctx); err == nil {
		e.savanna = finalizers.Active != nil
	} else {
		e.maybeSavanna = !noAPI(err)
	}
	p.registered, err = registrations(ctx, c, p.Producers)
	if err != nil {
		addPlanLine(&p.trialResults, "not checked: the registered keys: %v", err)
	}
	if len(entries(e.schedules, e.accounts)) == 0 {
		return round, nil
	}
	block, signed := lastBlock(ctx, c, p.info.HeadNum, e.accounts, time.Now().Add(-round-window))
	e.signed = signed
	if signed == yes {
		e.signedHere = producedLocally(p.log(ctx, s), block)
	}
	return round, nil
}

// lastBlock looks for a block that one of the accounts produced at or after since.
func lastBlock(
	ctx context.Context, c nodeAPI, head uint32, accounts []string, since time.Time,
) (nodeapi.BlockInfo, answer) {
	const stride = chain.WindowSlots / 3 // samples every window that is at least a third full
	for num := int64(head); num > 1; num -= stride {
		switch block, err := c.BlockInfo(ctx, uint32(num)); {
		case err != nil:
			return block, unknown
		case block.Time.Before(since):
			return block, no
		case slices.Contains(accounts, block.Producer):
			return block, yes
		}
	}
	return nodeapi.BlockInfo{}, no
}

// registrations returns the rows that the system contract's producers table has for the accounts. With an error, it
// returns those that it could read.
func registrations(ctx context.Context, c nodeAPI, accounts []string) (all []nodeapi.Producer, failure error) {
	for _, account := range accounts {
		registered, found, err := c.Registration(ctx, account)
		failure = cmp.Or(failure, err)
		if found && !slices.Contains(registered.Keys, "") { // a contract's table may omit the keys
			all = append(all, registered)
		}
	}
	return all, failure
}

// log returns the tail of the old node's log file or journal. It is empty if the node logs elsewhere.
func (p *Plan) log(ctx context.Context, s *System) []byte {
	if p.cachedLog == nil {
		p.cachedLog = readLog(ctx, s, &p.Node)
	}
	return p.cachedLog
}

// readLog returns the tail of a node's log. On error it is empty, like the log of a node that logs elsewhere.
func readLog(ctx context.Context, s *System, n *running.Node) []byte {
	if tail := s.Proc.LogTail(n.PID, logTailBytes); tail != nil || n.Unit == "" {
		return tail
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	out, _ := s.Run(ctx, "journalctl", "--boot", "--since=-5min", "--output=cat", "--no-pager", "_PID="+strconv.Itoa(n.PID))
	return []byte(out)
}

// producedLocally reports whether a node's log shows that it produced a block (yes) or received it (no).
func producedLocally(log []byte, block nodeapi.BlockInfo) answer {
	for e := range blockEvents(log) {
		if e.Block.Num == block.Num && chain.SameID(e.Block.ID, block.ID) {
			return answerOf(e.Kind == nodelog.EventProduced)
		}
	}
	return unknown
}

// producedSince reports whether a log shows a block produced after since.
func producedSince(log []byte, since time.Time) bool {
	return loggedSince(log, nodelog.EventProduced, since)
}

func loggedSince(log []byte, kind nodelog.EventKind, since time.Time) bool {
	for e := range blockEvents(log) {
		if e.Kind == kind && e.Block.Slot.UnixMilli() > since.UnixMilli() {
			return true
		}
	}
	return false
}

// blockEvents yields the blocks that a log shows as produced or received.
func blockEvents(log []byte) iter.Seq[nodelog.Event] {
	return func(yield func(nodelog.Event) bool) {
		for line := range bytes.Lines(log) {
			e, ok := nodelog.ParseEvent(string(line))
			if ok && (e.Kind == nodelog.EventProduced || e.Kind == nodelog.EventReceived) && !yield(e) {
				return
			}
		}
	}
}
