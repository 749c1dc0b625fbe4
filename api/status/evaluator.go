package status

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"roundtable/api/alert"
	"roundtable/api/wire"
	"roundtable/internal/clock"
	"roundtable/internal/hint"
)

const (
	evaluateInterval = time.Second
	cacheTTL         = 250 * time.Millisecond
)

// Rule raises alerts from a Snapshot.
type Rule struct {
	// Types declares the codes that Check may add, other than the built-in ones.
	Types []AlertType
	// Check adds an alert for each current problem. It runs for every status request, possibly concurrently, and must
	// not block.
	Check func(*Snapshot, *Alerts)
}

// Evaluator applies alert rules to snapshots of a cluster. A manager has a single Evaluator, so that the API and the
// notifications agree on when an alert started and how severe it is. It is safe for concurrent use.
type Evaluator struct {
	read    func() *Snapshot
	rules   []Rule
	tracker *Tracker
	latest  atomic.Pointer[[]wire.Alert]

	lastKnown     lastKnownAlerts
	flag, nodeAPI string            // see NameCluster
	proofs        map[string]string // see SetProofs

	mu       sync.Mutex
	cached   []wire.Alert
	cachedAt time.Time // by the real clock, because Snapshot.Now may be frozen
}

// NewEvaluator returns an Evaluator that gets its snapshots from read, which must be safe for concurrent use. It
// applies the built-in rules first, then the given ones. It fails if a rule is invalid or a code is declared twice.
func NewEvaluator(read func() *Snapshot, rules ...Rule) (*Evaluator, error) {
	if read == nil {
		return nil, errors.New("status: a function that reads snapshots is required")
	}
	headTimes := &lastHeadTimes{}
	builtin := Rule{Check: func(s *Snapshot, alerts *Alerts) { s.checkBuiltin(alerts, headTimes) }}
	for _, t := range alert.Types() {
		builtin.Types = append(builtin.Types, builtinType(t))
	}
	e := &Evaluator{read: read, rules: append([]Rule{builtin}, rules...)}
	for _, r := range rules {
		if r.Check == nil {
			return nil, errors.New("status: an alert rule has no Check function")
		}
	}
	var err error
	if e.tracker, err = NewTracker(e.Types()...); err != nil {
		return nil, err
	}
	return e, nil
}

// Types returns the alert types of all rules.
func (e *Evaluator) Types() (types []AlertType) {
	for _, r := range e.rules {
		types = append(types, r.Types...)
	}
	return types
}

// NameCluster makes the commands in alerts select this cluster, for hosts that run several clusters. flag is the
// roundtable option that selects the cluster, with a leading space; nodeAPI is the local nodeos address. Call it before
// the first evaluation.
func (e *Evaluator) NameCluster(flag, nodeAPI string) {
	e.flag = flag
	e.nodeAPI = nodeAPI
}

// SetProofs supplies the proofs of possession of the local finalizer keys, by public key, for the suggested command
// that registers a key. Call it before the first evaluation.
func (e *Evaluator) SetProofs(proofs map[string]string) { e.proofs = proofs }

func (e *Evaluator) nameCluster(a *wire.Alert, self string) {
	withFlag := func(args string) string {
		// All members of a cluster share the instance name, but their home paths may differ.
		if a.Member != "" && a.Member != self && hint.NeedsHost(args) && strings.HasPrefix(e.flag, " --home ") {
			return args
		}
		return args + e.flag
	}
	*a = alert.MapCommands(*a, func(command string) string { return hint.EditCommands(command, withFlag) })
	const cleosDefault = "127.0.0.1:8888"
	if args, ok := strings.CutPrefix(a.Hint, "cleos "); ok && e.nodeAPI != "" && e.nodeAPI != cleosDefault {
		a.Hint = "cleos -u " + hint.Quote("http://"+e.nodeAPI) + " " + args
	}
}

// Snapshot reads a new snapshot.
func (e *Evaluator) Snapshot() *Snapshot { return e.read() }

// Alerts returns the current alerts, the most severe first.
func (e *Evaluator) Alerts() []wire.Alert { return e.evaluate(e.read()) }

func (e *Evaluator) evaluate(s *Snapshot) []wire.Alert {
	s = s.withMarks()
	list := e.tracker.Evaluate(s.Now, func(alerts *Alerts) {
		alerts.proofs = e.proofs
		for _, r := range e.rules {
			r.Check(s, alerts)
		}
		e.lastKnown.reraise(s, alerts)
		s.dropUnfounded(alerts)
		s.makeHintsSafe(alerts)
	})
	e.lastKnown.record(s, list)
	for i := range list {
		e.nameCluster(&list[i], s.Self)
	}
	e.latest.Store(new(slices.Clone(list)))
	return list
}

// LatestAlerts returns the result of the last evaluation, or nil before the first. It never waits for a snapshot.
// The result is shared and must not be modified.
func (e *Evaluator) LatestAlerts() []wire.Alert {
	if list := e.latest.Load(); list != nil {
		return *list
	}
	return nil
}

// CachedAlerts is Alerts for frequent callers such as event streams. The result may be a fraction of a second old.
// It is shared and must not be modified.
func (e *Evaluator) CachedAlerts() []wire.Alert {
	e.mu.Lock()
	defer e.mu.Unlock()
	if time.Since(e.cachedAt) >= cacheTTL {
		e.cached = e.Alerts()
		e.cachedAt = time.Now()
	}
	return e.cached
}

// Run evaluates the alerts every second until ctx is done. Otherwise an alert would appear to start when a client first
// asks for the alerts.
func (e *Evaluator) Run(ctx context.Context) {
	for clock.Sleep(ctx, clock.NextTick(evaluateInterval)) == nil {
		e.CachedAlerts()
	}
}
