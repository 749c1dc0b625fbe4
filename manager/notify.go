package manager

import (
	"context"
	"path/filepath"
	"time"

	"roundtable/api"
	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/logkey"
	"roundtable/manager/announce"
)

// newAnnouncer creates the notifier for failovers and alerts.
func (m *manager) newAnnouncer() *announce.Announcer {
	return announce.New(announce.Config{
		Self: m.cfg.Manager.ID, Settings: m.config, File: filepath.Join(m.cfg.Manager.Home, "notified.json"),
		Now: m.opts.Now, Log: m.log.With(logkey.Part, "notify"),
		State: func() *fsm.State {
			state, _ := m.cluster.View()
			return state
		},
		Peers: func() map[string]health.Peer { return m.cluster.Peers() },
		Leader: func() string {
			leader, _ := m.cluster.Leader()
			return leader
		},
	})
}

// serveAgentCheck serves HAProxy's agent-check, if it is configured.
func (m *manager) serveAgentCheck(server *api.Server) error {
	c := m.cfg.Manager
	if c.AgentCheck == "" {
		return nil
	}
	listener, err := listen(context.Background(), "manager.agent_check", c.AgentCheck)
	if err != nil {
		return err
	}
	m.background("agent-check", time.Second, func(ctx context.Context) error { return server.ServeAgent(ctx, listener, c.AgentCheckRole) })
	return nil
}
