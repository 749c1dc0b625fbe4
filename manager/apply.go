package manager

import (
	"slices"

	"roundtable/cluster/control"
	"roundtable/config"
)

// config returns the current configuration. Code that uses a live (hot-reloadable) key must call it each time; for
// other keys, m.cfg will do.
func (m *manager) config() *config.Config { return m.reload.Current() }

// applyLive implements reloader.onLive: it passes changed live keys to the components that do not call m.config.
func (m *manager) applyLive(old, now *config.Config) {
	if m.opts.Level != nil {
		m.opts.Level.Set(now.Level())
	}
	m.control.Configure(control.Settings{Priority: now.Manager.Priority, NoFailover: now.Manager.NoFailover})
	if m.local != nil {
		m.local.Tune(now)
		m.local.update.Configure(now)
	}
	if m.certs != nil && !slices.Equal(old.Hosts(), now.Hosts()) {
		m.certs.SetHosts(now.Hosts())
	}
}

// checkNodeConfig implements reloader.onNode: it makes the updater check the node's configuration.
func (m *manager) checkNodeConfig(now *config.Config) {
	if m.local != nil {
		m.local.update.Configure(now)
	}
}
