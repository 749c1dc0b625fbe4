// Package observe watches a nodeos that somebody else runs. It only reads the node's HTTP API: it has no key and sends no command, so it can
// neither sign nor change anything.
//
// The node is asked by package node, as a manager asks its own. What its configuration has switched off is no error; it is listed as unknown.
package observe

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"roundtable/api"
	"roundtable/chain"
	"roundtable/node"
)

// Config configures a Watcher.
type Config struct {
	Node      string // address of the node, for people
	Client    *node.Client
	Producers []string         // accounts whose windows are counted; nil: none
	Now       func() time.Time // nil = time.Now
}

// Watcher observes one node.
type Watcher struct {
	cfg     Config
	monitor *node.Monitor

	mu      sync.Mutex
	blocks  blocks
	counted account
	lacks   map[string]bool // of calls: what the node does not serve
	asked   bool            // lacks is known
	silent  time.Time       // since when our finalizer does not vote although others do; zero: it does
}

// New creates a Watcher; it sends no requests before Run.
func New(cfg Config) *Watcher {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	w := &Watcher{cfg: cfg, lacks: map[string]bool{}}
	w.monitor = node.NewMonitor(node.MonitorConfig{
		Client: cfg.Client, Producers: cfg.Producers, Now: cfg.Now, Poll: chain.SlotMillis * time.Millisecond, Back: lookBack, MaxGap: lookBack,
		OnBlock: func(b node.BlockInfo) {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.blocks.add(b)
		},
	})
	return w
}

// lookBack is how many blocks before the first head are read: a round of 21 producers and a window, so that our last one is among them.
const lookBack = 22 * chain.WindowSlots

// call is something that the node may not serve.
type call struct {
	name, plugin string // which plugin serves it
	unknown      string // what is not known without it
	ask          func(context.Context, *node.Client) error
}

var calls = []call{
	{"paused", "producer_api_plugin", "whether production is paused", func(ctx context.Context, c *node.Client) error { _, err := c.Paused(ctx); return err }},
	{"peers", "net_api_plugin", "its peers", func(ctx context.Context, c *node.Client) error { _, err := c.Connections(ctx); return err }},
	{"size", "db_size_api_plugin", "how full its state database is", func(ctx context.Context, c *node.Client) error { _, err := c.DBSize(ctx); return err }},
	{"schedule", "chain_api_plugin", "who produces", func(ctx context.Context, c *node.Client) error { _, err := c.Schedule(ctx); return err }},
}

// Run watches until ctx ends.
func (w *Watcher) Run(ctx context.Context) {
	var all sync.WaitGroup
	all.Go(func() { w.monitor.Run(ctx) })
	defer all.Wait()
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for running := false; ; {
		v, _ := w.monitor.View()
		if v.Running && !running { // it may have been started with other plugins
			running = w.learn(ctx)
		}
		running = running && v.Running
		w.look(v)
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// learn finds out what the node serves; false if it does not answer.
func (w *Watcher) learn(ctx context.Context) bool {
	lacks := map[string]bool{}
	for _, c := range calls {
		err := c.ask(ctx, w.cfg.Client)
		if lacks[c.name] = errors.Is(err, node.ErrUnknownEndpoint); err != nil && !lacks[c.name] {
			return false
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lacks, w.asked = lacks, true
	return true
}

// look counts the windows that ended, and remembers since when our finalizer is silent.
func (w *Watcher) look(v *node.View) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.cfg.Now()
	w.counted.count(&w.blocks, v, w.cfg.Producers, chain.SlotAt(now.UnixMilli()))
	switch {
	case !v.Running || v.Votes.Key == "" || v.Votes.Own+chain.WindowSlots >= v.Votes.Others:
		w.silent = time.Time{}
	case w.silent.IsZero():
		w.silent = now
	}
}

// Complete returns nil once everything was asked that the node serves, otherwise what is missing.
func (w *Watcher) Complete() error {
	v, _ := w.monitor.View()
	w.mu.Lock()
	defer w.mu.Unlock()
	missing := func(known bool, call string) bool { return !known && !w.lacks[call] }
	switch {
	case !v.Running:
		return errors.New("it does not answer")
	case v.Stuck:
		return nil
	case !w.asked, missing(v.PausedKnown, "paused"), missing(v.PeersKnown, "peers"), missing(v.ScheduleKnown, "schedule"), missing(v.DB.Size > 0, "size"):
		return errors.New("it has not answered everything yet")
	case len(w.cfg.Producers) > 0 && w.blocks.newest() < v.Head.Num:
		return fmt.Errorf("block %d is read, the head is %d", w.blocks.newest(), v.Head.Num)
	}
	return nil
}

// Status returns the state of the node as of now.
func (w *Watcher) Status() Status {
	v, _ := w.monitor.View()
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.cfg.Now()
	s := Status{
		At: api.Stamp(now), Node: w.cfg.Node, Answers: v.Running, Version: v.Version, ChainID: v.ChainID,
		Head: v.Head, HeadProducer: v.HeadProducer, LagSeconds: v.Lag(now).Seconds(), LIB: v.LIB,
		Round: w.counted.round(&w.blocks, v, w.cfg.Producers, now), Unknown: []string{}, Alerts: []api.Alert{},
	}
	if v.Head.Num > 0 {
		s.HeadAt = api.Stamp(time.UnixMilli(v.Head.Slot.UnixMilli()))
	}
	if v.PeersKnown {
		s.Peers = &v.Peers
	}
	if v.PausedKnown {
		s.Paused = &v.Paused
	}
	if v.Savanna && v.Votes.Key != "" {
		s.Finalizer = &Finalizer{Key: v.Votes.Key, Votes: w.silent.IsZero()}
		if v.Votes.Own > 0 {
			s.Finalizer.LastAt = api.Stamp(time.UnixMilli(v.Votes.Own.UnixMilli()))
		}
	}
	if v.DB.Size > 0 {
		s.DB = &v.DB
	}
	for _, c := range calls {
		if v.Running && w.lacks[c.name] {
			s.Unknown = append(s.Unknown, c.unknown+" (its "+c.plugin+" is off)")
		}
	}
	if len(w.cfg.Producers) == 0 {
		s.Unknown = append(s.Unknown, "whose windows to count (name the account: --producers)")
	}
	s.Alerts = append(s.Alerts, w.judge(v, now)...)
	return s
}

// Status is the state of a node, for programs. What is null is not known.
type Status struct {
	At           string       `json:"at"`
	Node         string       `json:"node"`
	Answers      bool         `json:"answers"` // all that follows is of its last answer
	Version      string       `json:"version"`
	ChainID      string       `json:"chain_id"`
	Head         chain.Block  `json:"head"`
	HeadAt       string       `json:"head_at"`
	HeadProducer string       `json:"head_producer"`
	LagSeconds   float64      `json:"lag_seconds"` // from the head's time to now
	LIB          uint32       `json:"lib"`
	Peers        *int         `json:"peers"`
	Paused       *bool        `json:"paused"`
	Finalizer    *Finalizer   `json:"finalizer"` // null: none of our producer's, or no instant finality
	DB           *node.DBSize `json:"state_database"`
	Round        api.Round    `json:"round"`   // as GET /cluster/round; counted since the watch began
	Unknown      []string     `json:"unknown"` // what is not known, and why
	Alerts       []api.Alert  `json:"alerts"`  // what is wrong, the worst first
}

// Finalizer is our producer's finalizer.
type Finalizer struct {
	Key    string `json:"key"`
	Votes  bool   `json:"votes"`
	LastAt string `json:"last_at"` // time of the newest block that it voted for; "": none since the node started
}

// Metrics returns the state of the node for a scrape.
func (w *Watcher) Metrics() api.ObservedNode {
	s := w.Status()
	n := api.ObservedNode{Now: w.cfg.Now(), Up: s.Answers, Head: s.Head, LIB: s.LIB, Peers: s.Peers, Paused: s.Paused}
	if s.DB != nil {
		n.DB = &api.LocalDB{Size: s.DB.Size, Used: s.DB.Used, Free: s.DB.Free, Reclaimable: s.DB.Reclaimable}
	}
	if len(w.cfg.Producers) > 0 {
		w.mu.Lock()
		defer w.mu.Unlock()
		n.Account = new(w.counted.counters)
	}
	return n
}
