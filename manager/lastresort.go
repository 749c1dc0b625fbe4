package manager

import (
	"roundtable/api"
	"roundtable/logkey"
	"roundtable/manager/internal/lastresort"
)

// lastResort is the feature that unregisters a producer that has stopped producing.
func (m *manager) lastResort() feature {
	conf := lastresort.Config{LastResort: m.cfg.LastResort, Now: m.opts.Now, Log: m.log.With(logkey.Part, "last-resort")}
	if m.local != nil {
		conf.BlockKeys = m.local.BlockKeys
	}
	s := lastresort.New(conf)
	return feature{Run: s.Run, Extension: func(api.Config) api.Extension { return s.Extension() }}
}
