package manager

import (
	"context"
	"path/filepath"
	"sync"

	"roundtable/api"
	"roundtable/api/status"
	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/internal/logkey"
	"roundtable/manager/announce"
)

// notifications is the feature that sends failovers and alerts to the operator.
func (m *manager) notifications() feature {
	announcer := sync.OnceValue(m.newAnnouncer)
	return feature{
		Name: "notifications", Stage: afterAPI, CloseTime: notifyCloseTimeout,
		Open: func(context.Context) (func(context.Context) error, error) {
			return func(ctx context.Context) error { return announcer().Run(ctx, m.status.CachedAlerts) }, nil
		},
		Report: func(c *control.Config, g *guard) {
			a := announcer()
			c.Told = func() (tells bool, told []byte) {
				g.call(func() { tells, told = a.Told() })
				return tells, told
			}
		},
		Expose: func(c *api.Config, g *guard) { c.Notified = guarded(g, announcer().Counts) },
		Extension: func(api.Config) api.Extension {
			return api.Extension{Name: "notifications", Alerts: status.Rule{Check: func(s *status.Snapshot, alerts *status.Alerts) {
				if problem := announcer().Problem(); problem != "" {
					alerts.Add("notification_failed", "member %s cannot send notifications", s.Self).
						Detail(": %s", problem).Member(s.Self).Shared()
				}
			}}}
		},
	}
}

func (m *manager) newAnnouncer() *announce.Announcer {
	return announce.New(announce.Config{
		Self: m.cfg.Manager.ID, Settings: m.config, File: filepath.Join(m.cfg.Manager.Home, "notified.json"),
		Page: m.pageURL, Now: m.clock.Now, Log: m.log.With(logkey.Part, "notify"),
		State: func() *fsm.State {
			state, _ := m.cluster.View()
			return state
		},
		Snapshot: func() *status.Snapshot { return m.status.Snapshot() },
		Removed:  func() bool { return m.cluster.Removed() },
		Peers:    func() map[string]health.Peer { return m.cluster.Peers() },
		Leader: func() string {
			leader, _ := m.cluster.Leader()
			return leader
		},
	})
}
