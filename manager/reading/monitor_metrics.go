package reading

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"roundtable/api/wire"
	"roundtable/internal/metrics"
)

var metricSet metrics.Set

func gauge(name, help string, labels ...string) *metrics.Metric {
	return metricSet.Gauge("reader_"+name, help, labels...)
}

func counter(name, help string) *metrics.Metric {
	return metricSet.Counter("reader_"+name+"_total", help)
}

var (
	metricState = gauge("state",
		"1 for the current state: starting, running, stopping, finished, stopped, failed or unknown.", "state")
	metricHeld = gauge("node_held",
		"1 while the manager keeps the node stopped, by reason: backlog, spool, failure or stop_block.", "reason")
	metricReplaying = gauge("replaying", "1 while the node replays blocks to fill a gap.")
	metricRestarts  = counter("restarts", "Restarts of the reader's process since the manager started.")

	metricBlock = gauge("block",
		"The reader's block numbers: head, final, first, bundled (the last block in a bundle) and uploaded (the "+
			"last block in the store). Each is absent until there is such a block.",
		"block")
	metricHeadTime = gauge("head_timestamp_seconds", "Unix time of the head block.")
	metricBacklog  = gauge("backlog_bytes",
		"Deep-mind output that the reader has not read yet. Above reader.max_backlog, the manager keeps the node "+
			"stopped.")
	metricMissing = gauge("missing_blocks", "Blocks that the reader is missing. A stream cannot continue past a gap.")
	metricFiles   = gauge("spool_files", "Files waiting for upload.")
	metricSpool   = gauge("spool_bytes",
		"Size of the files waiting for upload. Above reader.max_backlog, the manager keeps the node stopped.")
	metricAge = gauge("spool_age_seconds",
		"Upload lag: how long the oldest file has been waiting for upload; 0 if none is waiting.")
	metricConflicts = gauge("conflicts", "Files in the store whose blocks differ from this reader's.")
	metricListening = gauge("listening", "1 if the gRPC port is open.")
	metricStreams   = gauge("streams", "Open gRPC streams.")

	metricLines      = counter("lines", "Deep-mind lines read.")
	metricBytes      = counter("read_bytes", "Bytes of deep-mind output read.")
	metricBlocks     = counter("blocks", "Blocks decoded, including repeated blocks and blocks of abandoned forks.")
	metricUploads    = counter("uploads", "Files uploaded.")
	metricFailures   = counter("upload_failures", "Failed attempts to upload; roundtable reader status has the error.")
	metricOpened     = counter("streams_opened", "gRPC streams opened.")
	metricRefused    = counter("streams_refused", "gRPC streams refused because of a limit, such as reader.max_streams.")
	metricSentBlocks = counter("sent_blocks", "Blocks sent to gRPC clients.")
	metricSentBytes  = counter("sent_bytes", "Bytes of the blocks sent to gRPC clients.")
)

var (
	states = []string{
		wire.ReaderStarting, wire.ReaderRunning, wire.ReaderStopping, wire.ReaderFinished, wire.ReaderStopped,
		wire.ReaderFailed, wire.ReaderUnknown,
	}
	holds = []string{wire.HeldForBacklog, wire.HeldForSpool, wire.HeldForFailure, wire.HeldForStopBlock}
)

// collector collects nothing unless this member is a reader.
type collector struct{ local func() wire.Reader }

func (collector) Describe(ch chan<- *prometheus.Desc) { metricSet.Describe(ch) }

func (c collector) Collect(ch chan<- prometheus.Metric) {
	if c.local == nil {
		return
	}
	r := c.local()
	out := metrics.Writer(ch)
	for _, state := range states {
		out.Flag(metricState, r.State == state, state)
	}
	for _, reason := range holds {
		out.Flag(metricHeld, r.Held == reason, reason)
	}
	out.Flag(metricReplaying, r.Replaying)
	out.Value(metricRestarts, float64(r.Restarts))
	if r.Summary().Known() {
		collectStats(r, out)
	}
}

func collectStats(r wire.Reader, out metrics.Writer) {
	for name, num := range map[string]uint32{
		"head": r.Head, "final": r.Final, "first": r.First, "bundled": r.LastBundled, "uploaded": r.LastUploaded,
	} {
		if num > 0 {
			out.Value(metricBlock, float64(num), name)
		}
	}
	if at, err := time.Parse(time.RFC3339, r.HeadTime); err == nil {
		out.Value(metricHeadTime, float64(at.UnixMilli())/1000)
	}
	out.Value(metricBacklog, float64(r.BacklogBytes))
	out.Value(metricMissing, float64(r.Summary().Missing))
	out.Value(metricFiles, float64(r.Spool.Files))
	out.Value(metricSpool, float64(r.Spool.Bytes))
	out.Value(metricAge, r.Spool.AgeSeconds)
	out.Value(metricConflicts, float64(r.Summary().Conflicts))
	out.Flag(metricListening, r.Listen != "")
	out.Value(metricStreams, float64(r.Streams))

	n := r.Counters
	for m, value := range map[*metrics.Metric]uint64{
		metricLines: n.Lines, metricBytes: n.Bytes, metricBlocks: n.Blocks, metricUploads: n.Uploads,
		metricFailures: n.UploadFailures, metricOpened: n.Streams, metricRefused: n.StreamsRefused,
		metricSentBlocks: n.SentBlocks, metricSentBytes: n.SentBytes,
	} {
		out.Value(m, float64(value))
	}
}
