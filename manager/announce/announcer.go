package announce

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/cluster/health"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/clock"
	"roundtable/internal/logkey"
	"roundtable/internal/metrics"
	"roundtable/internal/notify"
	"roundtable/internal/panics"
)

const (
	tickInterval  = time.Second
	startupDelay  = 10 * time.Second // time to learn from the peers what was already sent
	rejoinDelay   = time.Minute      // longest wait to catch up with the raft log after a start
	checkInterval = 10 * time.Second
	saveInterval  = 10 * time.Minute // the state is also saved whenever it changes
)

// Config holds an Announcer's dependencies. All but Snapshot, Removed, Page and Log are required. None of its functions
// may block.
type Config struct {
	Self     string
	Settings func() *config.Config // the current configuration
	State    func() *fsm.State
	Peers    func() map[string]health.Peer
	Leader   func() string           // "": none is known
	Snapshot func() *status.Snapshot // used to report whether the cluster is producing; may be nil
	Removed  func() bool             // whether an operator has removed this member
	Page     func() string           // the address of this member's web page; nil: that of its API
	File     string                  // records the sent events across restarts
	Now      func() time.Time
	Log      *slog.Logger
}

// Announcer sends one member's notifications.
type Announcer struct {
	cfg    Config
	report notify.Value[[]byte] // an encoded senderReport; nil if there is no receiver
	counts metrics.Tally
	poster *poster

	problem notify.Value[string]
}

// The keys of Counts.
const (
	countSent    = "sent"
	countFailed  = "failed"
	countDropped = "dropped"
)

// New creates an Announcer. It does nothing until Run is called.
func New(c Config) *Announcer {
	if c.Removed == nil {
		c.Removed = func() bool { return false }
	}
	c.Log = cmp.Or(c.Log, slog.New(slog.DiscardHandler))
	a := &Announcer{cfg: c, poster: newPoster()}
	for _, outcome := range []string{countSent, countFailed, countDropped} {
		a.counts.Add(outcome, 0)
	}
	return a
}

// Told returns the values for this member's health report: whether it has a receiver, and each receiver's state and
// sentLog. It never blocks.
func (a *Announcer) Told() (tells bool, facts []byte) {
	facts = a.report.Load()
	return facts != nil, facts
}

// Problem returns why this member cannot deliver notifications, or "". It contains no secret, and never blocks.
func (a *Announcer) Problem() string { return a.problem.Load() }

// Counts returns the totals by outcome: sent (messages), failed (attempts), dropped (events).
func (a *Announcer) Counts() map[string]uint64 { return a.counts.Read() }

// Run sends notifications until ctx ends. alerts returns this member's current alerts and must not block.
func (a *Announcer) Run(ctx context.Context, alerts func() []wire.Alert) error {
	l := &loop{Announcer: a, alerts: alerts, results: make(chan result), receivers: map[string]*receiver{}}
	defer l.sending.Wait()
	defer panics.Recover(ctx)
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(clock.NextTick(tickInterval)):
			l.tick(ctx)
		case r := <-l.results:
			l.finish(r)
		}
	}
}

// loop is the state of Run. Other goroutines use only the results channel.
type loop struct {
	*Announcer
	alerts    func() []wire.Alert
	results   chan result
	sending   sync.WaitGroup
	started   time.Time            // when notifications were last turned on
	receivers map[string]*receiver // by name
	config    *config.Config       // the configuration that receivers were built from
	savedAt   time.Time            // zero forces a save
}

func (l *loop) tick(ctx context.Context) {
	now := l.cfg.Now()
	c := l.cfg.Settings()
	removed := l.cfg.Removed() // the others ignore it, so nobody would resolve its alerts
	if !c.Notify.Active() || removed || l.cfg.State().Hold != nil {
		clear(l.receivers)
		l.config = nil
		l.report.Store(nil)
		l.problem.Store("")
		return
	}
	l.configure(c, now)
	peers := l.cfg.Peers()
	in := l.readInput(peers, now)
	for name, r := range l.receivers {
		r.checkFile(c, now)
		in.others = findSenders(name, l.cfg.Self, peers, now)
		if due := l.nextMessage(r, in); len(due) > 0 {
			l.start(ctx, r, due, in)
		}
	}
	l.problem.Store(l.findProblem())
	l.publish(now)
	if in.startingUp { // the position in the history is saved once it is known
		l.savedAt = time.Time{}
	}
}

// nextMessage returns what this member must send to a receiver now, if anything.
func (l *loop) nextMessage(r *receiver, in input) []notification {
	in.contended = r.problem != nil && in.others.failing
	due := l.findDue(r, in)
	if !l.maySend(r, due, in) {
		return nil
	}
	return due
}

// findDue returns what is waiting for a receiver.
func (l *loop) findDue(r *receiver, in input) []notification {
	dropped := r.tracker.dropped
	due := r.tracker.update(in)
	l.counts.Add(countDropped, r.tracker.dropped-dropped)
	r.noticeRecovery()
	if r.problem != nil && len(due) == 0 && !in.startingUp { // only a delivery can show that the receiver works again
		text := "member " + l.cfg.Self + " can send notifications again"
		return []notification{{event: Event{State: Trial, Code: "trial", Severity: wire.Info, Text: text}}}
	}
	return due
}

// maySend reports whether a notification is due and the receiver may be tried now.
func (l *loop) maySend(r *receiver, due []notification, in input) bool {
	wait := maxRetry
	if in.heartbeatWaits {
		wait = max(l.config.Notify.HeartbeatInterval.D(), heartbeatRetry)
	}
	if slices.ContainsFunc(due, notification.isAboutOutage) {
		wait = min(wait, maxOutageRetry)
	}
	backingOff := r.failures > 0 && in.now.Sub(r.failedAt) < r.retryDelay(wait)
	ready := !r.busy && !backingOff
	hasTurn := !in.contended || in.isTurn()
	return len(due) > 0 && ready && hasTurn
}

// findProblem describes the receivers' problems. An unusable file counts even before a send fails.
func (l *loop) findProblem() string {
	var problems []string
	for _, name := range slices.Sorted(maps.Keys(l.receivers)) {
		switch r := l.receivers[name]; {
		case r.unusable != nil:
			problems = append(problems, config.Words(r.unusable, 1))
		case r.problem != nil:
			problems = append(problems, sanitize(name+": "+r.problem.Error()))
		}
	}
	return strings.Join(problems, "; ")
}

// configure updates the receivers after a configuration change. Existing ones keep their state.
func (l *loop) configure(c *config.Config, now time.Time) {
	if c == l.config {
		return
	}
	if l.config == nil {
		l.started = now
	}
	l.config = c
	sends := map[string]sendFunc{}
	if c.Notify.WebhookFile != "" {
		sends[webhook] = func(ctx context.Context, m Message) (reply, error) { return l.poster.post(ctx, c.Notify, m) }
	}
	if c.Notify.OnEvent != "" {
		sends[onEvent] = func(ctx context.Context, m Message) (reply, error) { return runHook(ctx, c, m) }
	}
	maps.DeleteFunc(l.receivers, func(name string, _ *receiver) bool { return sends[name] == nil })
	for name, send := range sends {
		if l.receivers[name] == nil {
			l.receivers[name] = load(l.cfg.File, name, now)
		}
		r := l.receivers[name]
		r.send, r.tracker.filter = send, filter{c.Notify.Severity, c.Notify.History, c.Notify.Repeat.D()}
		r.failures = 0
	}
	if err := c.CheckReceivers(); err != nil {
		l.cfg.Log.Warn("this member cannot send notifications", logkey.Reason, config.Words(err, len(sends)),
			"hint", "try it with: roundtable notify test")
	}
}

// readInput collects the part of the trackers' input that is the same for all receivers.
func (l *loop) readInput(peers map[string]health.Peer, now time.Time) input {
	in := input{
		now: now, alerts: l.alerts(), history: l.cfg.State().History,
		noLeader: l.cfg.Leader() == "", startingUp: now.Sub(l.started) < startupDelay,
		yielded: l.cfg.State().Yielded != nil,
	}
	in.heartbeatWaits = l.config.Notify.HeartbeatFile != "" && l.Problem() != "" &&
		nobodyDelivers(l.cfg.State().MemberIDs(), peers)
	in.someAbsent = slices.ContainsFunc(l.cfg.State().MemberIDs(), func(id string) bool { return !peers[id].Alive })
	if l.cfg.Snapshot != nil {
		s := l.cfg.Snapshot()
		in.verdict = s.Production()
		in.production = productionOf(in.verdict.Verdict, in.yielded)
		in.noProducer = s.NoProducer()
	}
	// Until this process has joined, its state may predate a power cut.
	if joined := l.cfg.State().Members[l.cfg.Self].Incarnation == peers[l.cfg.Self].Report.Incarnation; !joined {
		in.startingUp = now.Sub(l.started) < rejoinDelay
	}
	return in
}

// start sends a message in the background.
func (l *loop) start(ctx context.Context, r *receiver, due []notification, in input) {
	r.busy = true
	res := result{to: r, sent: due, reported: in.production, dropped: r.tracker.dropped}
	events := make([]Event, len(due))
	for i, n := range due {
		member := l.cfg.State().Members[n.event.Member]
		events[i] = n.event
		events[i].Host = sanitize(status.HostOf(member.API, member.Raft))
	}
	d := draftOf(l.config, in.now)
	d.sender = l.cfg.Self
	if l.cfg.Page != nil {
		d.page = l.cfg.Page()
	}
	d.dropped = res.dropped
	d.untracked = r.tracker.untracked
	d.production = in.verdict.Text
	m, send := d.compose(events), r.send
	r.tracker.log.recordAttempt(due, res.reported, in.now)
	l.publish(in.now)
	l.sending.Go(func() {
		defer panics.Recover(ctx)
		res.answer, res.err = send(ctx, m)
		select {
		case l.results <- res:
		case <-ctx.Done():
		}
	})
}

func (l *loop) finish(res result) {
	now := l.cfg.Now()
	r := res.to
	r.done(res, now)
	res.answer.log(l.cfg.Log, r.name, res.err)
	if res.err != nil {
		l.counts.Add(countFailed, 1)
		level := slog.LevelDebug
		if r.failures == 1 {
			level = slog.LevelWarn
		}
		l.cfg.Log.Log(context.Background(), level, "notification not sent", "to", r.name, logkey.Err, res.err,
			"again_in", r.retryDelay(maxRetry).Round(time.Second))
		return
	}
	l.counts.Add(countSent, 1)
	l.cfg.Log.Info("notification sent", "to", r.name, "events", len(res.sent), "answer", res.answer.status)
	if len(l.receivers) > 0 {
		l.publish(now)
	}
}

// publish puts the receivers' state into the health report, and saves it if it has changed.
func (l *loop) publish(now time.Time) {
	report := senderReport{}
	for name, r := range l.receivers {
		report[name] = r.report()
	}
	encoded, _ := json.Marshal(report) // cannot fail for these types
	if bytes.Equal(l.report.Load(), encoded) && now.Sub(l.savedAt) < saveInterval {
		return
	}
	l.report.Store(encoded)
	l.savedAt = now
	if err := save(l.cfg.File, l.receivers, now); err != nil {
		l.cfg.Log.Debug("cannot save the sent notifications", logkey.Err, err)
	}
}
