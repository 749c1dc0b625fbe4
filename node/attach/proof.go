package attach

import (
	"context"
	"fmt"
	"strings"
	"time"

	"roundtable/chain"
	"roundtable/node/nodeapi"
)

const (
	// minWindowDistance is the minimum time to our next window for accepting a node that has not signed yet.
	minWindowDistance = 30 * time.Second
	// minReadyTime is how long a node must stay ready to be accepted before it has signed.
	minReadyTime = 2 * time.Second
	// maxBlockDelaySlots is how long a signed block may take to appear.
	maxBlockDelaySlots = 4
	// firstBlockGrace is the minimum time that a ready node is given to produce its first block.
	firstBlockGrace = 15 * time.Second
)

// observation is the result of one poll of the side (the old node or the cluster) that should produce.
type observation struct {
	now            time.Time
	round          Round
	signed         chain.Slot // slot of the newest block it signed
	notReadyReason string     // why it is not ready; empty if no obstacle is known
	verified       bool       // all prerequisites were checked, so it can be accepted before it has signed
}

// productionCheck decides when that side is confirmed to be producing.
type productionCheck struct {
	side         string     // for messages
	after        chain.Slot // blocks up to this slot may have been signed by the other side
	missedWindow bool       // the previous poll already found a missed window
	readyAt      time.Time  // when it became ready
}

// evaluate returns one of three things: a success message, the reason to keep waiting, or a Problem if the side
// missed one of our windows.
func (p *productionCheck) evaluate(s observation) (result, missing string, err error) {
	if s.signed > p.after {
		return fmt.Sprintf("%s produces: it signed the block at %s", p.side, slotTime(s.signed)), "", nil
	}
	if s.notReadyReason != "" {
		p.readyAt = time.Time{}
		return "", s.notReadyReason, nil
	}
	if p.readyAt.IsZero() {
		p.readyAt = s.now
	}
	now := chain.SlotAt(s.now.UnixMilli())
	waited := s.now.Sub(p.readyAt)
	unsigned := s.round.count(max(chain.SlotAt(p.readyAt.UnixMilli()), p.after)+2, now-maxBlockDelaySlots)
	// Require two polls in a row: on a busy host, one observation may be older than its timestamp.
	wasLate := p.missedWindow
	p.missedWindow = unsigned >= chain.WindowSlots && waited >= firstBlockGrace
	if p.missedWindow && wasLate {
		return "", "", &Problem{fmt.Sprintf("%s signed none of our last %d slots", p.side, unsigned), ""}
	}
	next, scheduled := (now - maxBlockDelaySlots).Next(s.round.Schedule, s.round.ours)
	switch {
	case waited < minReadyTime:
		return "", "no block of ours yet", nil
	case !scheduled:
		return p.side + " is ready, but has signed no block yet: no account of ours is in the active schedule", "", nil
	case s.verified && unsigned == 0 && time.UnixMilli(next.UnixMilli()).Sub(s.now) > minWindowDistance:
		return fmt.Sprintf("%s is ready, but has signed no block yet: our next window begins at %s", p.side, slotTime(next)), "", nil
	}
	return "", "no block of ours yet; the next one is due at " + slotTime(max(next, now+1)), nil
}

// count returns how many slots in the range are ours.
func (r Round) count(from, to chain.Slot) (n int) {
	for slot := from; slot <= to && len(r.Schedule) > 0; slot++ {
		if r.ours(r.Schedule[slot.Owner(len(r.Schedule))]) {
			n++
		}
	}
	return n
}

// checkOtherProducer refuses to continue if a third node produces for the account: an operator may have resumed a
// standby while neither side signed. The old node must not be running. known is false if the chain could not be read.
func (m *move) checkOtherProducer(ctx context.Context, state State) (known bool, err error) {
	if state.Lease == nil || state.Lease.Yielded == 0 {
		return true, nil // the cluster detects other producers itself
	}
	since := state.Lease.Yielded - 1
	if !m.r.OldSeen.IsZero() {
		since = max(since, chain.SlotAt(m.r.OldSeen.UnixMilli())+chain.WindowSlots)
	}
	if m.round.count(max(since+1, m.slot()-m.round.slots()), m.slot()) == 0 && len(m.round.Schedule) > 0 {
		return true, nil
	}
	block, known := m.latestOwnBlock(ctx, state.NodeAPI, since)
	if block == 0 {
		return known, nil
	}
	// That block may be from the old node, before it was stopped. Watch our next window to find out.
	m.Say("a node outside of the cluster signed the block at %s: watching our next window", slotTime(block))
	since = max(block.WindowLast(), m.slot())
	wait := time.Duration(m.round.slots())*chain.SlotMillis*time.Millisecond + startTimeout
	return true, m.pollUntil(ctx, wait, "our next window", func(ctx context.Context) (string, error) {
		halfElapsed := m.round.count(since+1, m.slot()-maxBlockDelaySlots) >= chain.WindowSlots/2
		if m.round.count(since+1, m.slot()) == 0 {
			return "it has not begun yet", nil
		}
		switch block, known := m.latestOwnBlock(ctx, state.NodeAPI, since); {
		case block != 0:
			return "", &Problem{
				fmt.Sprintf("another node produces for %s: it signed the block at %s", strings.Join(m.round.Ours, ", "), slotTime(block)),
				"stop or pause that node, then repeat the command",
			}
		case !known || !halfElapsed:
			return "no block from that window has been read yet", nil
		}
		return "", nil
	})
}

// slots returns the length of a round plus one window.
func (r Round) slots() chain.Slot { return chain.Slot(len(r.Schedule)+1) * chain.WindowSlots }

// latestOwnBlock returns the slot of our newest block that is after since and within the last round, or 0.
func (m *move) latestOwnBlock(ctx context.Context, e Endpoint, since chain.Slot) (slot chain.Slot, known bool) {
	since = max(since, m.slot()-m.round.slots())
	slot, err := query(ctx, m.host, e, func(api nodeAPI, ctx context.Context) (chain.Slot, error) {
		info, err := api.Info(ctx)
		for num := info.HeadNum; err == nil && num > max(info.Earliest, 1); num-- {
			var b nodeapi.BlockInfo
			if b, err = api.BlockInfo(ctx, num); err != nil || b.Block().Slot <= since {
				break
			} else if m.round.ours(b.Producer) {
				return b.Block().Slot, nil
			}
		}
		return 0, err
	})
	return slot, err == nil && len(m.round.Schedule) > 0
}
