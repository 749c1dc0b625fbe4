package cluster

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
)

// ErrRestart means that the member has founded its group, and needs a restart to begin with Config.Restored.
var ErrRestart = errors.New("the cluster was founded from a record, and the manager restarts to load it")

// Origin identifies the founding that this member's raft group descends from; "" until it is in a group.
func (c *Cluster) Origin() string {
	origin, _, _ := lineage(c.streams.groupID())
	return origin
}

// bootstrap writes a new group's first state, with only this member in it. A restored state becomes a raft snapshot at
// its own index, because operations and revisions are named after indexes.
func (c *Cluster) bootstrap(conf *raft.Config, logs raft.LogStore, stable raft.StableStore) error {
	s := c.cfg.Restored
	if s == nil {
		return raft.BootstrapCluster(conf, logs, stable, c.stores.Snapshots, c.transport, c.soloConfiguration())
	}
	const term = 1
	if err := stable.SetUint64(currentTermKey, term); err != nil {
		return fmt.Errorf("save the term: %w", err)
	}
	sink, err := c.stores.Snapshots.Create(raft.SnapshotVersionMax, s.Index, term, c.soloConfiguration(), 1, c.transport)
	if err != nil {
		return err
	}
	return stateSnapshot{s}.Persist(sink)
}
