package manager

import (
	"context"
	"sync"

	"roundtable/api"
	"roundtable/internal/logkey"
	"roundtable/manager/lastresort"
)

// lastResort is the feature that unregisters a producer that has stopped producing.
func (m *manager) lastResort() feature {
	s := sync.OnceValue(m.newLastResort)
	return feature{
		Name:      "last resort",
		Run:       func(ctx context.Context) { s().Run(ctx) },
		Extension: func(api.Config) api.Extension { return s().Extension() },
	}
}

func (m *manager) newLastResort() *lastresort.Switch {
	conf := lastresort.Config{
		LastResort: m.cfg.LastResort, Now: m.clock.Now, Log: m.log.With(logkey.Part, "last-resort"),
		Held: func() bool {
			state, _ := m.cluster.View()
			return state.Hold != nil
		},
	}
	if m.local != nil {
		conf.BlockKeys = m.local.BlockKeys
	}
	return lastresort.New(conf)
}
