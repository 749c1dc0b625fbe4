package local

import (
	"context"
	"maps"
	"slices"
	"time"

	"roundtable/chain"
	"roundtable/chain/k1"
	"roundtable/cluster/health"
	"roundtable/internal/logkey"
	"roundtable/node/nodeapi"
)

const (
	chainPollInterval = 3 * time.Second
	// maxHeadAge is the maximum head age at which the node's state counts as current. It allows for a few missed
	// windows.
	maxHeadAge = 30 * time.Second
)

// chainKeys are the signing keys that the chain expects for this member's producers.
type chainKeys struct {
	known        bool
	authorities  []stagedKeys // the active ones first
	unregistered []string     // the producers that the system contract has deactivated
	// keepUntil maps each key seen in a registration to the last time that it may be needed. Under Savanna, nodeos
	// shows a proposed schedule only when it becomes pending, up to a round later, and the registration may have
	// changed by then.
	keepUntil map[string]time.Time
}

// stagedKeys are a producer's keys at one stage: registered, proposed, pending or active.
type stagedKeys struct {
	nodeapi.Producer
	stage health.KeyStages
	keys  []string // the K1 keys, in EOS... format
}

func (c *chainKeys) add(stage health.KeyStages, producers ...nodeapi.Producer) {
	for _, p := range producers {
		a := stagedKeys{Producer: p, stage: stage}
		for _, text := range p.Keys {
			if key, err := k1.ParsePublic(text); err == nil {
				a.keys = append(a.keys, key.String())
			}
		}
		c.authorities = append(c.authorities, a)
	}
}

// keys lists the keys of all stages, possibly with duplicates.
func (c chainKeys) keys() (keys []string) {
	for _, a := range c.authorities {
		keys = append(keys, a.keys...)
	}
	return keys
}

func (c chainKeys) stages(key string) (stages health.KeyStages) {
	for _, a := range c.authorities {
		if slices.Contains(a.keys, key) {
			stages |= a.stage
		}
	}
	return stages
}

// mustKeep reports whether a key must be kept. All are kept while the chain's keys are unknown.
func (c chainKeys) mustKeep(key string, now time.Time) bool {
	return !c.known || c.stages(key) != 0 || now.Before(c.keepUntil[key])
}

// queryChainKeys asks the node which keys the chain expects. The result is unknown unless the node is up to date and
// responds.
func (n *Node) queryChainKeys(ctx context.Context, before chainKeys) chainKeys {
	unknown := chainKeys{keepUntil: before.keepUntil}
	if v, _ := n.Monitor.View(); !v.Running || v.Syncing || v.Head.Slot == 0 || v.Lag(n.now()) > maxHeadAge {
		return unknown
	}
	c, err := n.readChainKeys(ctx, before)
	if err != nil {
		n.log.Debug("cannot read the chain's signing keys", logkey.Err, err)
		return unknown
	}
	return c
}

// readChainKeys reads the registrations before the schedules. Keys move from a registration into a schedule, so this
// order misses none.
func (n *Node) readChainKeys(ctx context.Context, before chainKeys) (chainKeys, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	var registered []nodeapi.Producer
	var unregistered []string
	for _, name := range n.cfg.Node.Producers {
		p, found, err := n.Client.Registration(ctx, name)
		if err != nil {
			return chainKeys{}, err
		}
		if found {
			registered = append(registered, p)
		} else if p.Name != "" {
			unregistered = append(unregistered, name)
		}
	}
	s, err := n.Client.Schedule(ctx)
	if err != nil {
		return chainKeys{}, err
	}
	c := chainKeys{known: true, unregistered: unregistered, keepUntil: map[string]time.Time{}}
	c.add(health.StageActive, n.ownProducers(s.Active)...)
	if v, _ := n.Monitor.View(); v.ScheduleKnown && v.Schedule.Version != s.Active.Version {
		c.add(health.StageActive, n.ownProducers(v.Schedule)...) // fitness checks use it until the monitor refreshes
		n.Monitor.Poke()
	}
	c.add(health.StagePending, n.ownProducers(s.Pending)...)
	if s.Proposed != nil {
		c.add(health.StageProposed, n.ownProducers(*s.Proposed)...)
	}
	c.add(health.StageRegistered, registered...)

	maps.Copy(c.keepUntil, before.keepUntil)
	round := time.Duration(len(s.Active.Producers)) * chain.WindowSlots * chain.SlotMillis * time.Millisecond
	for _, key := range c.keys() {
		if c.stages(key)&health.StageRegistered != 0 {
			c.keepUntil[key] = n.now().Add(round + 2*chainPollInterval)
		}
	}
	return c, nil
}
