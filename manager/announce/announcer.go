package announce

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster/health"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/panics"
	"roundtable/logkey"
	"roundtable/meter"
	"roundtable/notify"
)

const (
	tickInterval   = time.Second
	startupDelay   = 10 * time.Second // to learn from the peers what was already sent
	promotionDelay = 3 * time.Second  // a better rank must hold this long: gossip can miss a member briefly
	rejoinDelay    = time.Minute      // at most, to catch up with the log after a start
	checkInterval  = 10 * time.Second
	maxReportedIDs = 16
	saveInterval   = 10 * time.Minute // the state is also saved after each notification
)

// Config holds an Announcer's dependencies. None of its functions may block.
type Config struct {
	Self     string
	Settings func() *config.Config // the current configuration
	State    func() *fsm.State
	Peers    func() map[string]health.Peer
	Leader   func() string // "": none is known
	File     string        // records the sent events across restarts
	Now      func() time.Time
	Log      *slog.Logger
}

// Announcer sends one member's notifications.
type Announcer struct {
	cfg    Config
	report atomic.Pointer[peerReport]
	counts meter.Tally
	poster *poster

	problem notify.Value[string]
}

// peerReport is the announcer's part of the member's health report.
type peerReport struct {
	canSend bool
	sentIDs []byte
}

// The keys of Counts.
const (
	countSent    = "sent"
	countFailed  = "failed"
	countDropped = "dropped"
)

// New creates an Announcer. It does nothing until Run is called.
func New(c Config) *Announcer {
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	a := &Announcer{cfg: c, poster: newPoster()}
	a.report.Store(&peerReport{})
	for _, outcome := range []string{countSent, countFailed, countDropped} {
		a.counts.Add(outcome, 0)
	}
	return a
}

// Told returns the values for this member's health report: whether it has a receiver, and the hashes of the events that
// were recently sent by any member. It never blocks.
func (a *Announcer) Told() (tells bool, facts []byte) {
	r := a.report.Load()
	return r.canSend, r.sentIDs
}

// Problem returns why this member cannot deliver notifications, or "". It contains no secret, and never blocks.
func (a *Announcer) Problem() string { return a.problem.Load() }

// Counts returns the totals by outcome: sent (messages), failed (attempts), dropped (events).
func (a *Announcer) Counts() map[string]uint64 { return a.counts.Read() }

// Run sends notifications until ctx ends. alerts returns this member's current alerts and must not block.
func (a *Announcer) Run(ctx context.Context, alerts func() []wire.Alert) error {
	l := &loop{Announcer: a, alerts: alerts, results: make(chan result)}
	defer l.sending.Wait()
	defer panics.Recover(ctx)
	ticker := time.NewTicker(tickInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
			l.tick(ctx)
		case r := <-l.results:
			l.finish(r)
		}
	}
}

// loop is the state of Run. Other goroutines use only results.
type loop struct {
	*Announcer
	alerts      func() []wire.Alert
	results     chan result
	sending     sync.WaitGroup
	tracker     *tracker // nil: there is no receiver
	started     time.Time
	rank        int
	betterSince time.Time // since when the observed rank has been better than rank; zero if it is not
	receivers   []*receiver
	config      *config.Config // that receivers were built from
	savedAt     time.Time
	checkedAt   time.Time // of the receivers' files
	unusable    error     // the result
}

func (l *loop) tick(ctx context.Context) {
	now, c := l.cfg.Now(), l.cfg.Settings()
	if !c.Notify.Active() {
		l.tracker, l.receivers, l.config = nil, nil, nil
		l.report.Store(&peerReport{})
		l.problem.Store("")
		return
	}
	if l.tracker == nil {
		l.tracker, l.started = load(l.cfg.File, now), now
	}
	l.configure(c)
	in := l.readInput(now)
	list := l.tracker.update(in)
	for _, r := range l.receivers {
		r.removeSent(in.sentByPeers)
		l.counts.Add(countDropped, r.add(list)+r.dropExpired(now))
		if r.problem != nil && len(r.queue) == 0 { // only a delivery can show that it works again
			text := "member " + l.cfg.Self + " can send notifications again"
			r.add([]notification{{at: now, event: Event{State: Trial, Code: "trial", Severity: wire.Info, Text: text}}})
		}
		l.start(ctx, r, now)
	}
	l.problem.Store(l.findProblem(now))
	l.publish(now)
}

// findProblem does not wait for a message to fail if the receivers' files are unusable.
func (l *loop) findProblem(now time.Time) string {
	if now.Sub(l.checkedAt) >= checkInterval {
		own := *l.config
		own.Notify.HeartbeatFile = "" // it has its own alert
		l.checkedAt, l.unusable = now, own.CheckReceivers()
	}
	if l.unusable != nil {
		return config.Words(l.unusable, len(l.receivers))
	}
	for _, r := range l.receivers {
		if r.problem != nil {
			return sanitize(r.name + ": " + r.problem.Error())
		}
	}
	return ""
}

// configure updates the receivers after a configuration change. Existing ones keep their queues.
func (l *loop) configure(c *config.Config) {
	if c == l.config {
		return
	}
	l.config = c
	l.tracker.filter = filter{c.Notify.Severity, c.Notify.History}
	senders := map[string]sendFunc{}
	if c.Notify.WebhookFile != "" {
		senders[webhook] = func(ctx context.Context, m Message) (string, error) { return l.poster.post(ctx, c.Notify, m) }
	}
	if c.Notify.OnEvent != "" {
		senders[onEvent] = func(ctx context.Context, m Message) (string, error) { return runHook(ctx, c, m) }
	}
	l.receivers = slices.DeleteFunc(l.receivers, func(r *receiver) bool { return senders[r.name] == nil })
	for _, name := range slices.Sorted(maps.Keys(senders)) {
		i := slices.IndexFunc(l.receivers, func(r *receiver) bool { return r.name == name })
		if i < 0 {
			i = len(l.receivers)
			l.receivers = append(l.receivers, &receiver{name: name})
		}
		l.receivers[i].send, l.receivers[i].failures, l.receivers[i].next = senders[name], 0, time.Time{}
	}
	if err := c.CheckReceivers(); err != nil {
		l.cfg.Log.Warn("this member cannot send notifications", logkey.Reason, config.Words(err, len(senders)),
			"hint", "try it with: roundtable notify test")
	}
}

// The names of the receivers.
const (
	webhook = "webhook"
	onEvent = "on_event"
)

// readInput collects the tracker's input and updates this member's rank among the senders.
func (l *loop) readInput(now time.Time) input {
	in := input{
		now: now, alerts: l.alerts(), history: l.cfg.State().History, sentByPeers: map[eventID]bool{},
		noLeader: l.cfg.Leader() == "", startingUp: now.Sub(l.started) < startupDelay,
	}
	// Until this process has joined, its state may be that from before a power cut.
	if joined := l.cfg.State().Members[l.cfg.Self].Incarnation == l.cfg.Peers()[l.cfg.Self].Report.Incarnation; !joined {
		in.startingUp = now.Sub(l.started) < rejoinDelay
	}
	rank := 0
	for id, p := range l.cfg.Peers() {
		if id == l.cfg.Self || !p.Alive || !p.Report.Tells {
			continue
		}
		for _, sent := range unpack(p.Report.Told) {
			in.sentByPeers[sent] = true
		}
		if p.Report.Leaving {
			continue
		}
		in.peersCanSend = true
		if id < l.cfg.Self {
			rank++
		}
	}
	switch {
	case rank >= l.rank:
		l.rank, l.betterSince = rank, time.Time{}
	case l.betterSince.IsZero():
		l.betterSince = now
	case now.Sub(l.betterSince) >= promotionDelay:
		l.rank, l.betterSince = rank, time.Time{}
	}
	in.rank = l.rank
	return in
}

// start sends a receiver's queue in the background, unless the receiver is busy or backing off.
func (l *loop) start(ctx context.Context, r *receiver, now time.Time) {
	if r.busy || len(r.queue) == 0 || now.Before(r.next) {
		return
	}
	r.busy = true
	res := result{to: r, sent: slices.Clone(r.queue), dropped: r.dropped}
	events := make([]Event, len(res.sent))
	for i, n := range res.sent {
		events[i] = n.event
	}
	m, send := compose(l.config.Cluster.Name, l.cfg.Self, now, events, r.dropped), r.send
	l.sending.Go(func() {
		defer panics.Recover(ctx)
		res.answer, res.err = send(ctx, m)
		select {
		case l.results <- res:
		case <-ctx.Done():
		}
	})
}

// finish records the result of a send.
func (l *loop) finish(res result) {
	now, r := l.cfg.Now(), res.to
	first := r.failures == 0
	r.done(res, now)
	if res.err != nil {
		l.counts.Add(countFailed, 1)
		level := slog.LevelDebug
		if first {
			level = slog.LevelWarn
		}
		l.cfg.Log.Log(context.Background(), level, "notification not sent", "to", r.name, logkey.Err, res.err,
			"again_in", r.next.Sub(now).Round(time.Second))
		return
	}
	l.counts.Add(countSent, 1)
	l.cfg.Log.Info("notification sent", "to", r.name, "events", len(res.sent), "answer", res.answer)
	if l.tracker != nil {
		for _, n := range res.sent {
			l.tracker.markSent(n.id, now)
		}
		l.publish(now)
	}
}

// publish puts the sent events into the health report, newest first, and saves them if they have changed.
func (l *loop) publish(now time.Time) {
	list := slices.Collect(maps.Keys(l.tracker.sent))
	slices.SortFunc(list, func(a, b eventID) int {
		return cmp.Or(l.tracker.sent[b].Compare(l.tracker.sent[a]), cmp.Compare(a, b))
	})
	next := &peerReport{true, pack(list[:min(len(list), maxReportedIDs)])}
	if old := l.report.Swap(next); bytes.Equal(old.sentIDs, next.sentIDs) && now.Sub(l.savedAt) < saveInterval {
		return
	}
	l.savedAt = now
	if err := l.tracker.save(l.cfg.File, now); err != nil {
		l.cfg.Log.Debug("cannot save the sent notifications", logkey.Err, err)
	}
}

func pack(list []eventID) []byte {
	b := make([]byte, 0, 4*len(list))
	for _, id := range list {
		b = binary.BigEndian.AppendUint32(b, uint32(id))
	}
	return b
}

func unpack(b []byte) []eventID {
	list := make([]eventID, 0, len(b)/4)
	for ; len(b) >= 4 && len(list) < maxReportedIDs; b = b[4:] {
		list = append(list, eventID(binary.BigEndian.Uint32(b)))
	}
	return list
}
