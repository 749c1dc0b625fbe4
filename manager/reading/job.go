package reading

import (
	"context"
	"log/slog"
	"maps"
	"reflect"
	"slices"

	"roundtable/fsm"
	"roundtable/node/reader"
)

// clusterSettings is the part of the child's settings (reader.Job) that comes from the cluster state. Changes need no
// restart.
type clusterSettings struct {
	chainID  string
	tokens   map[string]fsm.Token
	complete bool
	admitted map[string]int64
	removed  []string
	peers    map[string]string
}

func accessOf(s *fsm.State, self string, current bool) clusterSettings {
	a := clusterSettings{
		chainID: s.Cluster.ChainID, tokens: s.ValidTokens(), complete: current,
		removed: slices.Sorted(maps.Keys(s.Banned)), admitted: map[string]int64{}, peers: map[string]string{},
	}
	for id, m := range s.Members {
		if at := s.InviteUsedAt(id); at != 0 {
			a.admitted[id] = at
		}
		if m.Reader && m.Firehose != "" && id != self {
			a.peers[id] = m.Firehose
		}
	}
	return a
}

// Follow forwards the tokens and other readers' addresses from the applied state to the child until ctx ends. Without a
// quorum, the child still accepts the tokens that this member knows.
func (r *Reading) Follow(ctx context.Context, view func() (*fsm.State, <-chan struct{})) {
	every(ctx, manageInterval, func() {
		_, current := r.cfg.State() // read first, so that s is at least as new as this flag
		s, _ := view()
		if a := accessOf(s, r.cfg.Settings().Manager.ID, current); !reflect.DeepEqual(a, r.access.Load()) {
			r.access.Store(a)
		}
	})
}

// configuredJob returns the child's settings from config.toml. The child is restarted when they change.
func (r *Reading) configuredJob() reader.Job {
	c := r.cfg.Settings()
	s := c.Reader
	return reader.Job{
		Dir: r.dir, Member: c.Manager.ID, LogLevel: slog.LevelDebug, // the manager's level applies when lines are relayed
		Store: s.Store, EnvFile: s.EnvFile, OneBlocks: s.OneBlocks, PruneOneBlocks: s.PruneOneBlocks,
		StartBlock: blockNumber(s.StartBlock), StopBlock: blockNumber(s.StopBlock),
		Listen: s.Listen, ChainName: s.ChainName, MaxStreams: s.MaxStreams, Open: !s.Auth || c.Sandbox,
		Identity: r.cfg.Identity, TLS: c.ReaderTLS(), Cert: s.Cert, Key: s.Key,
	}
}

// applyTo returns job with the cluster-derived fields filled in.
func (a clusterSettings) applyTo(job reader.Job) reader.Job {
	job.ChainID = a.chainID
	job.Tokens = a.tokens
	job.TokensKnown = a.complete
	job.Admitted = a.admitted
	job.Removed = a.removed
	job.Peers = a.peers
	return job
}
