package manager

import (
	"context"

	"roundtable/api"
	"roundtable/api/wire"
	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/internal/logkey"
	"roundtable/manager/reading"
)

// newReading creates this member's reader. The local node is opened afterward, since it consults the reader before each
// start.
func (m *manager) newReading() *reading.Reading {
	conf := reading.Config{
		Settings: m.config, Log: m.log.With(logkey.Part, "reader"),
		State:   func() (*fsm.State, bool) { return m.local.update.State() },
		NodeLog: func() []string { return m.local.Pipeline.Lines(0) },
		Rewind: func(ctx context.Context, first, most uint32) (uint32, error) {
			return m.local.backup.Rewind(ctx, first, most)
		},
	}
	if !m.cfg.Plain() {
		conf.Identity = Files(m.cfg)
	}
	return reading.New(conf)
}

// readerSummary is what the other members learn about this member's reader.
func (m *manager) readerSummary() health.Reader { return health.Reader(m.reading.Status().Summary()) }

// readerFeature runs this member's reader, if it has one. It is essential: such a member never produces, and without
// the reader its node's deep-mind log would fill the disk.
func (m *manager) readerFeature() feature {
	if !m.cfg.Manager.Reader {
		return feature{Name: "reader"}
	}
	return feature{
		Name: "reader", Essential: true, Stage: beforeNode,
		Open: func(context.Context) (func(context.Context) error, error) {
			m.reading = m.newReading()
			return nil, nil
		},
		Report:      func(c *control.Config, g *guard) { c.Reader = guarded(g, m.readerSummary) },
		RunWithNode: func(ctx context.Context) { m.reading.Run(ctx, m.local.Supervisor) },
		Run:         func(ctx context.Context) { m.reading.Follow(ctx, m.cluster.View) },
	}
}

// readerStatus is the feature that lets every member report on all readers.
func (m *manager) readerStatus() feature {
	return feature{Name: "reader status", Extension: func(c api.Config) api.Extension {
		var status func() wire.Reader
		if m.reading != nil {
			status = m.reading.Status
		}
		return reading.Extension(c, status)
	}}
}
