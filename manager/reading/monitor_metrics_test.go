package reading

import (
	"maps"
	"testing"

	"github.com/google/go-cmp/cmp"

	"roundtable/api/wire"
	"roundtable/internal/metrics/metricstest"
)

func scrape(t *testing.T, r wire.Reader) map[string]float64 {
	t.Helper()
	return metricstest.Scrape(t, collector{func() wire.Reader { return r }}, "roundtable_reader_")
}

func TestMetrics(t *testing.T) {
	got := scrape(t, wire.Reader{
		State: wire.ReaderRunning, Held: wire.HeldForSpool, Replaying: true, Restarts: 2,
		Head: 250, HeadTime: "1970-01-01T00:00:10.500Z", Final: 248, First: 3, LastBundled: 199,
		Spool: wire.ReaderSpool{Files: 4, Bytes: 5, AgeSeconds: 6}, Conflicts: []string{"a"}, BacklogBytes: 7,
		Gaps: []wire.BlockRange{{From: 10, To: 10}, {From: 20, To: 26}}, Listen: "r1:10015", Streams: 9,
		Counters: wire.ReaderCounters{
			Lines: 11, Bytes: 12, Blocks: 13, Uploads: 14, UploadFailures: 15, Streams: 16, StreamsRefused: 17,
			SentBlocks: 18, SentBytes: 19,
		},
	})
	if _, ok := got["block uploaded"]; ok {
		t.Error("nothing is uploaded, but there is a sample for it")
	}
	maps.DeleteFunc(got, func(_ string, v float64) bool { return v == 0 })
	want := map[string]float64{
		"state running": 1, "node_held spool": 1, "replaying": 1, "restarts_total": 2,
		"block head": 250, "block final": 248, "block first": 3, "block bundled": 199, "head_timestamp_seconds": 10.5,
		"spool_files": 4, "spool_bytes": 5, "spool_age_seconds": 6, "conflicts": 1, "backlog_bytes": 7,
		"missing_blocks": 8, "listening": 1, "streams": 9, "lines_total": 11, "read_bytes_total": 12, "blocks_total": 13,
		"uploads_total": 14, "upload_failures_total": 15, "streams_opened_total": 16, "streams_refused_total": 17,
		"sent_blocks_total": 18, "sent_bytes_total": 19,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestUnknownFiguresHaveNoSamples(t *testing.T) {
	for _, state := range []string{wire.ReaderStarting, wire.ReaderUnknown, wire.ReaderFailed} {
		got := scrape(t, wire.Reader{State: state})
		if _, ok := got["missing_blocks"]; ok || got["state "+state] != 1 {
			t.Errorf("%s: %v", state, got)
		}
	}
	if got := metricstest.Scrape(t, collector{}, ""); len(got) > 0 {
		t.Errorf("a member that is no reader has %v", got)
	}
}

func TestMetricsReference(t *testing.T) {
	metricstest.CheckReference(t, "manager/reading", "Readers",
		"Only a reader has these. The first four come from its manager. The others come from the reader's process: they "+
			"are absent until it has reported, and its counters reset when it starts.", metricSet)
}
