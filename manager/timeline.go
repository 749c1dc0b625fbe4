package manager

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"roundtable/chain"
	"roundtable/internal/durable"
	"roundtable/internal/logkey"
)

// timelineName is the file in the home that stores the control.Timeline.
const timelineName = "timeline.json"

// timelineFeature detects that this host, including its safety.dat, was restored from an image or VM snapshot.
func (m *manager) timelineFeature() feature {
	path := filepath.Join(m.cfg.Manager.Home, timelineName)
	save := func(record []byte) error { return durable.Write(path, record) }
	recordedVote := func(key string) chain.Slot { return m.local.update.VoteAtStart(key) }
	return feature{Name: "timeline", Run: func(ctx context.Context) {
		record, err := os.ReadFile(path)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			m.log.Warn("cannot read the record of this member's runs; starting a new one", logkey.Err, err)
		}
		m.control.WatchTimeline(ctx, record, save, recordedVote)
	}}
}
