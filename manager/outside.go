package manager

import (
	"context"

	"roundtable/api"
	"roundtable/cluster/control"
	"roundtable/manager/watchdog"
)

// outsideView is the feature that checks our nodes' chain against APIs outside the cluster.
func (m *manager) outsideView() feature {
	urls := m.cfg.Cluster.OutsideAPIs
	if len(urls) == 0 && m.cfg.LastResort.MissedRounds > 0 {
		urls = m.cfg.LastResort.APIs
	}
	w := watchdog.NewOutsideWatcher(urls, m.clock.Now)
	return feature{
		Name:      "outside view",
		Run:       func(ctx context.Context) { w.Run(ctx, m.cluster) },
		Report:    func(c *control.Config, g *guard) { c.Outside = guarded(g, w.Report) },
		Extension: func(api.Config) api.Extension { return api.Extension{Name: "outside view", Alerts: w.Rule()} },
	}
}
