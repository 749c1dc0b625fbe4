package announce

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"roundtable/api/status"
	"roundtable/cluster/health"
	"roundtable/config"
	"roundtable/internal/clock"
	"roundtable/internal/logkey"
	"roundtable/internal/metrics"
)

const (
	heartbeatTurn  = 3 * time.Second  // delay for each calling member with a lower ID
	heartbeatRetry = 15 * time.Second // retry delay while no member's call succeeds
	withheldAfter  = 10 * time.Second // shorter pauses, as in a handoff, are not logged
)

// heartbeat is the name of the monitor among the receivers.
const heartbeat = "heartbeat"

// Heartbeat calls an outside monitor while the cluster is known to be producing and can deliver notifications, so that
// the monitor raises an alarm when the calls stop.
//
// Members report the age of their last accepted call. One interval after the newest call, the live member with the
// lowest ID calls again. The others follow a few seconds apart, unless they hear of a call first.
type Heartbeat struct {
	settings func() *config.Config
	log      *slog.Logger
	call     func(context.Context, config.Notify) (reply, error)
	own      atomic.Pointer[lastCall] // nil: the heartbeat is off
	counts   metrics.Tally

	// The remaining fields are owned by Run.
	newest      time.Time     // the last accepted call of any member
	withheldAt  time.Time     // when a due call was first withheld
	unhealthyAt time.Time     // when the cluster was last seen not producing
	delay       time.Duration // time given to members with lower IDs
	logged      bool          // the withholding was logged
}

// lastCall describes this member's own calls.
type lastCall struct {
	tried, accepted time.Time
	problem         string // why the last attempt failed
}

// NewHeartbeat creates a Heartbeat. settings returns the current configuration and must not block.
func NewHeartbeat(settings func() *config.Config, log *slog.Logger) *Heartbeat {
	h := &Heartbeat{settings: settings, log: log, call: newPoster().ping}
	h.counts.Add(countSent, 0)
	h.counts.Add(countFailed, 0)
	return h
}

// Report returns the heartbeat's part of this member's health report. It never blocks.
func (h *Heartbeat) Report() health.Heartbeat {
	own := h.own.Load()
	if own == nil {
		return health.Heartbeat{}
	}
	r := health.Heartbeat{On: true, Problem: own.problem}
	if !own.accepted.IsZero() {
		r.AgeMs = max(time.Since(own.accepted).Milliseconds(), 1)
	}
	return r
}

// Counts returns the number of this member's calls by outcome: sent or failed.
func (h *Heartbeat) Counts() map[string]uint64 { return h.counts.Read() }

// Run sends heartbeats until ctx ends.
func (h *Heartbeat) Run(ctx context.Context, snapshot func() *status.Snapshot) {
	for clock.Sleep(ctx, clock.NextTick(tickInterval)) == nil {
		n := h.settings().Notify
		if n.HeartbeatFile == "" {
			h.own.Store(nil)
			continue
		}
		s := snapshot()
		if s.Removed || s.State.Hold != nil {
			h.own.Store(nil)
			continue
		}
		if h.own.CompareAndSwap(nil, &lastCall{}) {
			h.newest = time.Now().Add(startupDelay - n.HeartbeatInterval.D())
		}
		h.sendIfDue(ctx, n, s)
	}
}

// sendIfDue calls the monitor if it is this member's turn, and the cluster is healthy.
func (h *Heartbeat) sendIfDue(ctx context.Context, n config.Notify, s *status.Snapshot) {
	now := time.Now()
	interval := n.HeartbeatInterval.D()
	h.observePeers(s, now)
	if !h.isLate(now, interval) {
		h.withheldAt = time.Time{}
	}
	if !h.isDue(now, interval) {
		return
	}
	healthy, problem := heartbeatVitals(s)
	if !healthy {
		h.withhold(problem)
		return
	}
	h.resume()
	if time.Since(h.unhealthyAt) >= h.delay { // after an outage the members take turns, too
		h.send(ctx, n)
	}
}

// observePeers records the newest call of any other member, and the time given to those with lower IDs.
func (h *Heartbeat) observePeers(s *status.Snapshot, now time.Time) {
	delay := time.Duration(0)
	for id, p := range s.Peers {
		r := p.Report.Heartbeat
		if id == s.Self || !p.Alive || !r.On {
			continue
		}
		if id < s.Self {
			delay += heartbeatTurn
		}
		at := now.Add(-max(s.Now.Sub(p.Seen), 0) - time.Duration(r.AgeMs)*time.Millisecond)
		if r.AgeMs > 0 && at.After(h.newest) {
			h.newest = at
		}
	}
	h.delay = delay
}

// isLate reports whether the next call is overdue, although the members with lower IDs have had their turn.
func (h *Heartbeat) isLate(now time.Time, interval time.Duration) bool {
	return now.Sub(h.newest) >= interval+h.delay
}

// isDue reports whether it is this member's turn to call.
func (h *Heartbeat) isDue(now time.Time, interval time.Duration) bool {
	late := h.isLate(now, interval)
	own := h.own.Load()
	if own.problem == "" {
		return late
	}
	// After a failure, retry even while another member succeeds, or this member's alert would never clear.
	return now.Sub(own.tried) >= interval || (late && now.Sub(own.tried) >= heartbeatRetry)
}

// heartbeatVitals reports whether the cluster is producing and could report a failure, and if not, why.
func heartbeatVitals(s *status.Snapshot) (ok bool, problem string) {
	ok, problem = s.Vitals()
	if ok && nobodyDelivers(s.State.MemberIDs(), s.Peers) {
		return false, "no member can deliver notifications"
	}
	return ok, problem
}

// withhold records that a due call is not made, and logs that once it has lasted.
func (h *Heartbeat) withhold(problem string) {
	h.unhealthyAt = time.Now()
	switch {
	case h.withheldAt.IsZero():
		h.withheldAt = time.Now()
	case !h.logged && time.Since(h.withheldAt) >= withheldAfter:
		h.logged = true
		h.log.Warn("heartbeat withheld", logkey.Reason, problem)
	}
}

// resume records that calls are no longer withheld.
func (h *Heartbeat) resume() {
	if h.logged {
		h.log.Info("heartbeat resumed")
	}
	h.withheldAt = time.Time{}
	h.logged = false
}

func (h *Heartbeat) send(ctx context.Context, n config.Notify) {
	before := h.own.Load()
	started := time.Now()
	answer, err := h.call(ctx, n)
	switch {
	case ctx.Err() != nil:
	case err != nil:
		h.counts.Add(countFailed, 1)
		h.own.Store(&lastCall{tried: started, accepted: before.accepted, problem: sanitize(err.Error())})
		if before.problem == "" {
			h.log.Warn("heartbeat not sent", logkey.Err, err)
			answer.log(h.log, heartbeat, err)
		}
	default:
		h.counts.Add(countSent, 1)
		h.own.Store(&lastCall{tried: started, accepted: started})
		h.newest = started
		level := slog.LevelDebug
		if before.problem != "" || before.accepted.IsZero() {
			level = slog.LevelInfo
		}
		h.log.Log(ctx, level, "heartbeat sent", "answer", answer.status)
		answer.log(h.log, heartbeat, nil)
	}
}

// ping calls the heartbeat URL. It uses GET, which needs no agreement on a format.
func (p *poster) ping(ctx context.Context, n config.Notify) (reply, error) {
	const key = "notify.heartbeat_file"
	to, err := n.Heartbeat()
	if err != nil {
		return reply{}, fmt.Errorf("%s: %w", key, err)
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, to.String(), nil)
	if err != nil {
		return reply{}, errors.New(key + ": the URL is not valid for a request") // the error would quote it
	}
	r.Header.Set("User-Agent", "roundtable")
	return p.do(r, to, key)
}
