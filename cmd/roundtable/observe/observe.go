// Package observe watches a producer that no manager runs: through its own nodeos (observe.go), or through a
// third-party chain API (onchain.go). It only reads HTTP APIs, so it can neither sign nor change anything. Data from
// disabled endpoints is reported as unknown, not as an error.
package observe

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/node"
	"roundtable/node/nodeapi"
)

// Config configures a Watcher.
type Config struct {
	Node      string // the node's address, for messages
	Client    *nodeapi.Client
	Producers []string         // accounts whose windows are counted; may be nil
	Now       func() time.Time // required
}

// Watcher observes one node.
type Watcher struct {
	cfg     Config
	monitor *node.Monitor
	tracker *status.Tracker

	mu          sync.Mutex
	blocks      blocks
	counted     slotTally
	unsupported map[string]bool // names of the endpoints that the node does not serve
	probed      bool            // whether unsupported has been filled in

	silentSince time.Time // when our finalizer stopped voting while others continued; zero if it is voting
}

// New creates a Watcher; it sends no requests before Run.
func New(cfg Config) *Watcher {
	tracker, err := status.NewTracker(alertTypes...)
	if err != nil {
		panic(err) // alertTypes is constant
	}
	w := &Watcher{cfg: cfg, tracker: tracker, unsupported: map[string]bool{}}
	w.monitor = node.NewMonitor(node.MonitorConfig{
		Client: cfg.Client, Producers: cfg.Producers, Now: cfg.Now,
		Poll: chain.SlotMillis * time.Millisecond, Back: lookbackBlocks, MaxGap: lookbackBlocks,
		OnBlock: func(b nodeapi.BlockInfo) {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.blocks.add(b)
		},
	})
	return w
}

// lookbackBlocks is how many blocks before the head are read at startup: a round of 21 producers plus one window, so
// that our last window is included.
const lookbackBlocks = 22 * chain.WindowSlots

// endpoint is a part of the node's API that may be disabled.
type endpoint struct {
	name, plugin string
	provides     string // description for Status.Unknown
	probe        func(context.Context, *nodeapi.Client) error
}

var endpoints = []endpoint{
	{"paused", "producer_api_plugin", "whether production is paused", errorOf((*nodeapi.Client).Paused)},
	{"peers", "net_api_plugin", "its peers", errorOf((*nodeapi.Client).Connections)},
	{"size", "db_size_api_plugin", "how full its state database is", errorOf((*nodeapi.Client).DBSize)},
	{"schedule", "chain_api_plugin", "the producer schedule", errorOf((*nodeapi.Client).Schedule)},
}

// errorOf wraps a client method to return only its error.
func errorOf[T any](call func(*nodeapi.Client, context.Context) (T, error)) func(context.Context, *nodeapi.Client) error {
	return func(ctx context.Context, c *nodeapi.Client) error {
		_, err := call(c, ctx)
		return err
	}
}

// Run watches until ctx is done.
func (w *Watcher) Run(ctx context.Context) {
	var all sync.WaitGroup
	all.Go(func() { w.monitor.Run(ctx) })
	defer all.Wait()
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for running := false; ; {
		v, _ := w.monitor.View()
		if v.Running && !running { // it may have been restarted with different plugins
			running = w.probe(ctx)
		}
		running = running && v.Running
		w.update(v)
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// probe finds out which endpoints the node serves. It returns false if the node does not respond. On error nothing is
// recorded, so the next poll probes again.
func (w *Watcher) probe(ctx context.Context) bool {
	unsupported := map[string]bool{}
	for _, c := range endpoints {
		err := c.probe(ctx, w.cfg.Client)
		unsupported[c.name] = errors.Is(err, nodeapi.ErrUnknownEndpoint)
		if err != nil && !unsupported[c.name] {
			return false
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.unsupported = unsupported
	w.probed = true
	return true
}

// update counts the windows that have ended, and keeps the start times of the alerts current.
func (w *Watcher) update(v *node.View) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.cfg.Now()
	w.counted.count(&w.blocks, v, w.cfg.Producers)
	switch {
	case !v.Running || v.Votes.Key == "" || v.Votes.Own+chain.WindowSlots >= v.Votes.Others:
		w.silentSince = time.Time{}
	case w.silentSince.IsZero():
		w.silentSince = now
	}
	w.alerts(v, now)
}

// Complete returns nil once every endpoint that the node serves has been read, or else an error describing what is
// missing.
func (w *Watcher) Complete() error {
	v, _ := w.monitor.View()
	w.mu.Lock()
	defer w.mu.Unlock()
	missing := func(known bool, name string) bool { return !known && !w.unsupported[name] }
	switch {
	case !v.Running:
		return errors.New("it does not answer")
	case v.Stuck:
		return nil
	case !w.probed, missing(v.PausedKnown, "paused"), missing(v.PeersKnown, "peers"),
		missing(v.ScheduleKnown, "schedule"), missing(v.DB.Size > 0, "size"):
		return errors.New("it has not answered all queries yet")
	case len(w.cfg.Producers) > 0 && w.blocks.newestNum() < v.Head.Num:
		return fmt.Errorf("only blocks up to %d have been read, the head is %d", w.blocks.newestNum(), v.Head.Num)
	}
	return nil
}

// Status returns the node's current state.
func (w *Watcher) Status() Status {
	v, _ := w.monitor.View()
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.cfg.Now()
	w.counted.count(&w.blocks, v, w.cfg.Producers) // the last update may precede the blocks that Complete has seen
	s := Status{
		At: wire.FormatTime(now), Node: w.cfg.Node, Answers: v.Running, Version: v.Version, ChainID: v.ChainID,
		Head: v.Head, HeadProducer: v.HeadProducer, LagSeconds: v.Lag(now).Seconds(), LIB: v.LIB,
		Round: w.counted.round(&w.blocks, v, w.cfg.Producers, now), Unknown: []string{}, Alerts: w.alerts(v, now),
		Production: w.production(v, now),
	}
	if v.Head.Num > 0 {
		s.HeadAt = formatSlotTime(v.Head.Slot)
	}
	if v.PeersKnown {
		s.Peers = &v.Peers
	}
	if v.PausedKnown {
		s.Paused = &v.Paused
	}
	if v.Savanna && v.Votes.Key != "" {
		s.Finalizer = &Finalizer{Key: v.Votes.Key, Votes: w.silentSince.IsZero()}
		if v.Votes.Own > 0 {
			s.Finalizer.LastAt = formatSlotTime(v.Votes.Own)
		}
	}
	if v.DB.Size > 0 {
		s.DB = &v.DB
	}
	for _, c := range endpoints {
		if v.Running && w.unsupported[c.name] {
			s.Unknown = append(s.Unknown, c.provides+" (its "+c.plugin+" is off)")
		}
	}
	if len(w.cfg.Producers) == 0 {
		s.Unknown = append(s.Unknown, "whose windows to count (specify the account: --producers)")
	}
	return s
}

// Status is the machine-readable state of a node. A null field is unknown.
type Status struct {
	At           string          `json:"at"`
	Node         string          `json:"node"`
	Answers      bool            `json:"answers"` // whether it responds; other fields are from its last response
	Version      string          `json:"version"`
	ChainID      string          `json:"chain_id"`
	Head         chain.Block     `json:"head"`
	HeadAt       string          `json:"head_at"`
	HeadProducer string          `json:"head_producer"`
	LagSeconds   float64         `json:"lag_seconds"` // from the head's time to now
	LIB          uint32          `json:"lib"`
	Peers        *int            `json:"peers"`
	Paused       *bool           `json:"paused"`
	Finalizer    *Finalizer      `json:"finalizer"` // null if our producer has none, or without instant finality
	DB           *nodeapi.DBSize `json:"state_database"`
	Round        wire.Round      `json:"round"`   // same as GET /cluster/round; counted since the watch began
	Unknown      []string        `json:"unknown"` // what is not known, and why
	Alerts       []wire.Alert    `json:"alerts"`  // what is wrong, most severe first

	Production wire.Production `json:"production,omitzero"` // omitted if no account is watched
}

// Finalizer is our producer's finalizer.
type Finalizer struct {
	Key    string `json:"key"`
	Votes  bool   `json:"votes"`
	LastAt string `json:"last_at"` // time of the newest block that it voted for; empty if none since the node started
}

// Metrics returns the node's state for a metrics scrape.
func (w *Watcher) Metrics() status.ObservedNode {
	s := w.Status()
	n := status.ObservedNode{
		Now: w.cfg.Now(), Up: s.Answers, Head: s.Head, LIB: s.LIB, Peers: s.Peers, Paused: s.Paused, Alerts: &s.Alerts,
		Verdict: s.Production.Verdict,
	}
	if s.DB != nil {
		n.DB = &status.LocalDB{Size: s.DB.Size, Used: s.DB.Used, Free: s.DB.Free, Reclaimable: s.DB.Reclaimable}
	}
	if len(w.cfg.Producers) > 0 {
		w.mu.Lock()
		defer w.mu.Unlock()
		n.Account = new(w.counted.counters)
	}
	return n
}
