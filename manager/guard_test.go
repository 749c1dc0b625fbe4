package manager

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"roundtable/api"
	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/drill/stall"
	"roundtable/fsm"
	"roundtable/internal/panics"
	"roundtable/test/kit"
	"roundtable/test/noderig"
)

// bombs returns a feature for each place that can panic. Those that are called again and again do so once armed ends.
func bombs(armed context.Context) []feature {
	explode := func() {
		if armed.Err() != nil {
			panic("boom")
		}
	}
	loop := func(ctx context.Context) {
		select {
		case <-armed.Done():
			explode()
		case <-ctx.Done():
		}
	}
	extension := func(name string, e api.Extension) feature {
		e.Name = name
		return feature{Name: name, Extension: func(api.Config) api.Extension { return e }}
	}
	request := func(r *api.Request) (api.Response, error) {
		var wg sync.WaitGroup
		wg.Go(func() {
			defer panics.Recover(r.Context())
			explode()
		})
		wg.Wait()
		return api.Response{Body: "complete"}, nil
	}
	return []feature{
		{Name: "open", Open: func(context.Context) (func(context.Context) error, error) { panic("boom") }},
		{Name: "extension", Extension: func(api.Config) api.Extension { panic("boom") }},
		{Name: "loop", CloseTime: time.Minute, Open: func(context.Context) (func(context.Context) error, error) {
			return func(ctx context.Context) error { loop(ctx); return nil }, nil
		}},
		{Name: "run", Run: loop},
		{Name: "node", RunWithNode: loop},
		{Name: "lead", Lead: func(ctx context.Context, _ time.Time) { loop(ctx) }},
		{Name: "goroutine", Run: func(ctx context.Context) {
			go func() {
				defer panics.Recover(ctx)
				loop(ctx)
			}()
			<-ctx.Done()
		}},
		{Name: "report", Report: func(c *control.Config, g *guard) {
			c.Heartbeat = guarded(g, func() health.Heartbeat { explode(); return health.Heartbeat{} })
		}},
		extension("alerts", api.Extension{
			Alerts: status.Rule{Check: func(*status.Snapshot, *status.Alerts) { explode() }},
		}),
		extension("metrics", api.Extension{
			Metrics: prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "bomb"}, func() float64 { explode(); return 0 }),
		}),
		extension("request", api.Extension{
			Routes: []api.Route{{Method: http.MethodGet, Path: "/bomb", Role: wire.Operate, Handle: request}},
		}),
	}
}

// producerRig returns the home of a cluster's only member, whose node is the stand-in.
func producerRig(t *testing.T) *noderig.Rig {
	t.Helper()
	rig := noderig.New(t)
	c := &rig.Cfg.Manager
	c.API, c.Raft, c.Gossip = kit.LoopbackAddress(t), kit.LoopbackAddress(t), kit.LoopbackAddress(t)
	if err := PermitFounding(c.Home); err != nil {
		t.Fatal(err)
	}
	return rig
}

func TestAPanickingFeatureCostsNoSlot(t *testing.T) {
	t.Attr("ci", "safety")
	rig := producerRig(t)
	c := rig.Cfg
	probes := noderig.Must[*stall.Monitor](t)(stall.Watch(c.Manager.Home))
	defer probes.Close()
	armed, arm := context.WithCancel(context.Background())
	defer arm()
	features, since := bombs(armed), time.Now()
	m, _ := startWith(t, c, Options{Log: rig.Logger(), features: features})
	signed := func() chain.Block { return m.local.ControlGate().View().Confirmed }
	awaitBlocks := func(after chain.Block, n uint32) chain.Block {
		return kit.AwaitValue(t, time.Minute, "blocks", signed, func(b chain.Block) bool { return b.Num >= after.Num+n })
	}
	first := awaitBlocks(chain.Block{}, 6)

	arm()
	expectLine(t, c, http.MethodGet, "/metrics", "") // this scrape may fail
	expectLine(t, c, http.MethodGet, "/bomb", `"code":"internal"`)
	var names []string
	for _, f := range features {
		names = append(names, f.Name)
	}
	kit.AwaitValue(t, time.Minute, "all stopped", m.stoppedFeatures, func(s []string) bool { return slices.Equal(s, names) })
	last := awaitBlocks(signed(), chain.WindowSlots)

	due := stall.Range(uint64(first.Slot), uint64(last.Slot))
	missed := slices.DeleteFunc(slices.Clone(due), func(slot uint64) bool {
		n, known := m.local.Signed(chain.Slot(slot), chain.Slot(slot))
		return known && n == 1
	})
	result := stall.Slots(missed, 0, due, probes.Since(since))
	if t.Log(result); !result.Verdict.Passed() {
		t.Errorf("missed slots %v of %d", missed, len(due))
	}
	expectLine(t, c, http.MethodGet, "/cluster", "has stopped a feature after a panic: "+strings.Join(names, ", "))
	expectLine(t, c, http.MethodGet, "/metrics", `roundtable_alerts{code="feature_stopped",severity="warning"} 1`)
	if m.cluster.Peers()[c.Manager.ID].Report.Problems&health.FeatureStopped == 0 {
		t.Error("the other members would not learn of it")
	}
	if log := rig.Said(); strings.Count(log, "manager.bombs.") < len(names) {
		t.Error("the log lacks a stack")
	}
}

func TestAStoppedFeatureIsNeitherCalledNorAwaited(t *testing.T) {
	g := newGuard(func(any, []byte) {})
	count := guarded(g, func() int { return 1 })
	if count() != 1 {
		t.Error("the callback of a running feature was skipped")
	}
	told, release := make(chan struct{}), make(chan struct{})
	defer close(release)
	g.run(t.Context(), func(ctx context.Context) {
		go func() {
			defer panics.Recover(ctx)
			panic("boom")
		}()
		<-ctx.Done()
		close(told)
		<-release // as if it waited for the goroutine's result
	})
	<-told
	if count() != 0 {
		t.Error("the callback of a stopped feature was called")
	}
}

func TestAPanicOfAnEssentialFeatureEndsTheManager(t *testing.T) {
	f := feature{Name: "vital", Essential: true, Run: func(context.Context) { panic("boom") }}
	m := &manager{log: slog.New(slog.DiscardHandler), fatal: make(chan error, 1)}
	newGuard(m.onPanic(f)).run(t.Context(), f.Run)
	if len(m.fatal) != 1 {
		t.Error("the process does not exit")
	}
}

func TestEveryMemberShowsAStoppedFeature(t *testing.T) {
	snapshot := &status.Snapshot{
		Self: "a", Now: time.Now(), State: &fsm.State{Members: map[string]fsm.Member{"a": {}, "b": {}, "c": {}}},
		Peers: map[string]health.Peer{
			"b": {Report: health.Report{Problems: health.FeatureStopped}},
			"c": {Report: health.Report{Problems: health.ConfigInvalid}},
		},
	}
	rule := new(manager).stoppedFeaturesAlert(api.Config{}).Alerts
	tracker := noderig.Must[*status.Tracker](t)(status.NewTracker(rule.Types...))
	got := tracker.Evaluate(snapshot.Now, func(alerts *status.Alerts) { rule.Check(snapshot, alerts) })
	if len(got) != 1 || got[0].Code != "feature_stopped" || got[0].Member != "b" {
		t.Errorf("got %+v", got)
	}
}

// TestTheOrderOfTheStop also covers the order of the start, which is its reverse.
func TestTheOrderOfTheStop(t *testing.T) {
	rig := producerRig(t)
	c := rig.Cfg
	c.PublicAPI.Listen, c.Manager.AgentCheck = kit.LoopbackAddress(t), kit.LoopbackAddress(t)
	m, _ := startWith(t, c, Options{Log: rig.Logger()})
	var got []string
	for _, p := range slices.Backward(m.stack.parts) {
		got = append(got, p.name)
	}
	want := []string{
		"majority check",
		"finalizer key of the last producer", "stop delay", "public api", "readiness", "lease", "finalizer key",
		"agent-check", "first start", "heartbeat", "notifications", "api", "controllers", "maintenance", "watchdog",
		"configuration", "config.toml", "alarms", "cluster", "service", "node", "clocks", "api listener", "home",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
}

func TestAStoppedPublicAPIFreesItsPortAndFailsItsCheck(t *testing.T) {
	rig := producerRig(t)
	c := rig.Cfg
	c.PublicAPI.Listen = kit.LoopbackAddress(t)
	m, _ := startWith(t, c, Options{Log: rig.Logger()})
	public := m.features[slices.IndexFunc(m.features, func(f feature) bool { return f.Name == "public api" })]
	public.guard.call(func() { panic("boom") })
	expectLine(t, c, http.MethodGet, "/health/public", "has stopped after a panic")
	expectLine(t, c, http.MethodGet, "/metrics", "roundtable_build_info")
	kit.Await(t, time.Minute, "the port is free", func() error {
		l, err := listen(t.Context(), "test", c.PublicAPI.Listen)
		if err != nil {
			return err
		}
		return l.Close()
	})
}

func TestAnErrorOfOpenFailsTheStart(t *testing.T) {
	c, refused := witnessConfig(t), errors.New("refused")
	if err := PermitFounding(c.Manager.Home); err != nil {
		t.Fatal(err)
	}
	f := feature{Name: "test", Open: func(context.Context) (func(context.Context) error, error) { return nil, refused }}
	o := Options{Log: quiet, features: []feature{f}}
	if err := Run(t.Context(), t.Context(), c, o); !errors.Is(err, refused) {
		t.Errorf("got %v", err)
	}
}
