package watchdog

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/internal/clock"
	"roundtable/internal/panics"
	"roundtable/internal/redact"
	"roundtable/node/nodeapi"
)

// Our own nodes cannot tell whether the rest of the network sees their blocks. This file asks chain APIs outside the
// cluster whether the chain is running and contains them. The answers are advisory: they feed alerts and statistics,
// never decisions about the lease.

const (
	pollInterval   = 7 * time.Second // not a multiple of 6 s: a window's last block is often orphaned
	requestTimeout = 3 * time.Second
	maxHeadAge     = 15 * time.Second // an older head means the chain is not running
)

// OutsideWatcher polls the APIs. Its methods are safe for concurrent use.
type OutsideWatcher struct {
	urls   []string
	now    func() time.Time
	latest atomic.Pointer[pollSummary]
}

// NewOutsideWatcher returns an OutsideWatcher, which does nothing without URLs.
func NewOutsideWatcher(urls []string, now func() time.Time) *OutsideWatcher {
	w := &OutsideWatcher{urls: urls, now: now}
	w.latest.Store(&pollSummary{})
	return w
}

// Report returns the latest result, for this member's gossip report.
func (w *OutsideWatcher) Report() health.OutsideView { return w.latest.Load().OutsideView }

// OutsideCluster is a read-only view of the cluster.
type OutsideCluster interface {
	View() (*fsm.State, <-chan struct{})
	Peers() map[string]health.Peer
}

// Run polls until ctx ends. Each poll looks up a sample block: our nodes' head one interval earlier.
func (w *OutsideWatcher) Run(ctx context.Context, c OutsideCluster) {
	if len(w.urls) == 0 {
		return
	}
	var clients []*nodeapi.Client
	for _, api := range w.urls {
		client, err := nodeapi.NewRemote(api, requestTimeout)
		if err != nil {
			w.latest.Store(&pollSummary{problem: err})
			return
		}
		defer client.Close()
		clients = append(clients, client)
	}
	for {
		s, _ := c.View()
		sample := bestHead(s, c.Peers())
		if clock.Sleep(ctx, pollInterval) != nil {
			return
		}
		s, _ = c.View()
		if s.Cluster.ChainID != "" {
			w.poll(ctx, clients, s.Cluster.ChainID, sample)
		}
	}
}

// bestHead returns the newest block among the members' nodes; zero if none runs.
func bestHead(s *fsm.State, peers map[string]health.Peer) chain.Block {
	var best chain.Block
	for id, p := range peers {
		// Each member is judged alone, since a node on another chain or fork has its head in the same slot.
		if control.BestHead(s, map[string]health.Peer{id: p}) > best.Slot {
			best = p.Report.Head
		}
	}
	return best
}

func (w *OutsideWatcher) poll(ctx context.Context, clients []*nodeapi.Client, chainID string, sample chain.Block) {
	answers := make([]answer, len(clients))
	var wg sync.WaitGroup
	for i, client := range clients {
		wg.Go(func() {
			defer panics.Recover(ctx)
			answers[i] = w.ask(ctx, client, chainID, sample)
			if answers[i].err != nil {
				answers[i].err = fmt.Errorf("%s: %.200q", redact.URLHost(w.urls[i]), answers[i].err.Error())
			}
		})
	}
	wg.Wait()
	w.latest.Store(new(w.latest.Load().next(answers, sample)))
}

// answer is one API's response. If neither found nor missing is set, the API cannot tell whether the sample is on the
// chain.
type answer struct {
	err            error
	running        bool
	found, missing bool
}

func (w *OutsideWatcher) ask(ctx context.Context, api *nodeapi.Client, chainID string, sample chain.Block) answer {
	info, err := api.Info(ctx)
	age := w.now().Sub(info.HeadTime.Time)
	switch {
	case err != nil:
		return answer{err: err}
	case info.ChainID != chainID:
		return answer{err: errors.New("it serves another chain")}
	case age < -maxHeadAge:
		return answer{err: errors.New("its head is in the future")}
	}
	a := answer{running: age <= maxHeadAge}
	switch {
	case sample.Num == 0 || info.Head().Slot < sample.Slot:
	case info.HeadNum < sample.Num:
		a.missing = true
	default:
		if b, err := api.BlockInfo(ctx, sample.Num); err == nil {
			a.found = b.ID == sample.ID
			a.missing = !a.found
		}
	}
	return a
}
