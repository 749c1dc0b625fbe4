package manager

import (
	"context"

	"roundtable/api"
	"roundtable/api/wire"
	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/logkey"
	"roundtable/manager/internal/reading"
	"roundtable/manager/internal/reading/monitor"
)

// newReading creates this member's reader. The local node is opened afterwards, since it asks the reader before each
// start.
func (m *manager) newReading() *reading.Reading {
	conf := reading.Config{
		Settings: m.config, Log: m.log.With(logkey.Part, "reader"),
		State: func() (*fsm.State, bool) { return m.local.update.State() },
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

// readerFeature runs this member's reader, if it has one. Every member reports on all readers.
func (m *manager) readerFeature() feature {
	var f feature
	var status func() wire.Reader
	if r := m.reading; r != nil {
		status = r.Status
		f.RunWithNode = func(ctx context.Context) { r.Run(ctx, m.local.Supervisor) }
		f.Run = func(ctx context.Context) { r.Follow(ctx, m.cluster.View) }
	}
	f.Extension = func(c api.Config) api.Extension { return monitor.Extension(c, status) }
	return f
}
