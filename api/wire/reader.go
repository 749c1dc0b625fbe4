package wire

// Values of Reader.State.
const (
	ReaderStarting = "starting" // its process has not reported yet, so the numbers are unknown
	ReaderRunning  = "running"
	ReaderStopping = "stopping" // it is draining streams and awaiting uploads
	ReaderFinished = "finished" // the stop block is final and everything is uploaded
	ReaderStopped  = "stopped"  // its process has exited and will be restarted
	ReaderFailed   = "failed"   // it cannot continue until an operator acts; see Reader.Error
	ReaderUnknown  = "unknown"  // its process or its member is not reporting
)

// Values of Reader.Held.
const (
	HeldForBacklog   = "backlog"    // too much deep-mind output is unread
	HeldForSpool     = "spool"      // too much data is waiting to be uploaded
	HeldForFailure   = "failure"    // the reader has failed
	HeldForStopBlock = "stop_block" // the reader has finished
)

// Values of Reader.Advice.
const (
	AdviceNoConsole = "no_console" // the node is stuck at a block with too much contract console output
	AdviceOneBlocks = "one_blocks" // a Firehose relayer is connected, but has no one-block files
)

// Reader is the response to GET /v1/reader: the state of one member's reader. A block number of 0 means that there is
// no such block yet.
type Reader struct {
	Member    string `json:"member"`
	State     string `json:"state"`
	Error     string `json:"error,omitempty"`  // why it has failed or stopped
	Hint      string `json:"hint,omitempty"`   // what to do about Error
	Held      string `json:"held,omitempty"`   // why the manager keeps the node stopped
	Advice    string `json:"advice,omitempty"` // a setting that should be changed
	Replaying bool   `json:"replaying"`        // the node replays blocks to fill a gap
	Restarts  uint64 `json:"restarts"`         // of the reader's process, since the manager started

	// NeedsNodeRestart means that deep-mind lines were lost. Reading resumes once the manager restarts the node.
	NeedsNodeRestart bool `json:"needs_node_restart,omitempty"`

	Head       uint32 `json:"head"` // the newest block that clients can get
	HeadID     string `json:"head_id"`
	HeadTime   string `json:"head_time"`
	Final      uint32 `json:"final"`
	First      uint32 `json:"first"`                 // the oldest block that clients can get
	StartBlock uint32 `json:"start_block,omitempty"` // as configured
	StopBlock  uint32 `json:"stop_block,omitempty"`  // as configured

	// LastBundled and LastUploaded are the last blocks of the newest written and the newest uploaded bundle.
	LastBundled  uint32 `json:"last_bundled"`
	LastUploaded uint32 `json:"last_uploaded"`

	Store        string       `json:"store"`                 // its URL, with secrets masked
	StoreError   string       `json:"store_error,omitempty"` // last store error; cleared on success
	Spool        ReaderSpool  `json:"spool"`
	Conflicts    []string     `json:"conflicts,omitempty"`  // files in the store that are damaged, or not ours
	BacklogBytes int64        `json:"backlog_bytes"`        // deep-mind output not yet read
	Gaps         []BlockRange `json:"gaps,omitempty"`       // oldest first
	FillError    string       `json:"fill_error,omitempty"` // error from the last attempt to fill a gap from other readers

	ConflictCount int          `json:"conflict_count,omitempty"` // the total, of which Conflicts lists only some
	FirstConflict string       `json:"first_conflict,omitempty"` // the name of one file in Conflicts
	Unchecked     []BlockRange `json:"unchecked,omitempty"`      // blocks whose bundles are not yet seen in the store

	Listen      string         `json:"listen"`                 // the gRPC address; "" while it is not listening
	ListenError string         `json:"listen_error,omitempty"` // why it is not listening; it keeps reading, and retries
	TLS         bool           `json:"tls"`
	Streams     int            `json:"streams"`             // open streams
	TokenIDs    []string       `json:"token_ids,omitempty"` // IDs of the tokens that clients used in the last 8 days
	Counters    ReaderCounters `json:"counters"`
}

// ReaderSpool describes the files waiting to be uploaded.
type ReaderSpool struct {
	Files      int     `json:"files"`
	Bytes      int64   `json:"bytes"`
	AgeSeconds float64 `json:"age_seconds"` // age of the oldest file
}

// BlockRange is a range of blocks that includes both ends.
type BlockRange struct {
	From uint32 `json:"from"`
	To   uint32 `json:"to"`
}

// ReaderCounters holds totals since the reader's process started.
type ReaderCounters struct {
	Lines          uint64 `json:"lines"`
	Bytes          uint64 `json:"bytes"`  // total size of Lines
	Blocks         uint64 `json:"blocks"` // blocks decoded, including repeats and blocks on abandoned forks
	Uploads        uint64 `json:"uploads"`
	UploadFailures uint64 `json:"upload_failures"`
	Streams        uint64 `json:"streams"`         // streams opened
	StreamsRefused uint64 `json:"streams_refused"` // refused because of a limit
	SentBlocks     uint64 `json:"sent_blocks"`
	SentBytes      uint64 `json:"sent_bytes"`
}

// ReaderSummary describes a Member's reader, as reported by gossip.
type ReaderSummary struct {
	State        string  `json:"state"`
	Error        string  `json:"error,omitempty"` // may be shortened
	Held         string  `json:"held,omitempty"`
	Advice       string  `json:"advice,omitempty"`
	Replaying    bool    `json:"replaying,omitempty"`
	Head         uint32  `json:"head"`
	Final        uint32  `json:"final"`
	LastUploaded uint32  `json:"last_uploaded"`
	SpoolSeconds float64 `json:"spool_seconds"`  // age of the oldest file waiting to be uploaded
	Conflicts    int     `json:"conflicts"`      // files in the store that are damaged, or not ours
	Missing      uint32  `json:"missing_blocks"` // total over all gaps
	Streams      int     `json:"streams"`
	ListenFailed bool    `json:"listen_failed,omitempty"`
	StartBlock   uint32  `json:"start_block,omitempty"`
	StopBlock    uint32  `json:"stop_block,omitempty"`

	FirstConflict string `json:"first_conflict,omitempty"`
	Unchecked     bool   `json:"unchecked,omitempty"` // a part of the store has not been listed yet
}

// Known reports whether the numbers come from the reader's process.
func (s ReaderSummary) Known() bool {
	switch s.State {
	case ReaderRunning, ReaderStopping, ReaderFinished:
		return true
	case ReaderStopped, ReaderFailed: // its last known numbers, if it reported any
		return s.Head > 0
	}
	return false
}

// Behind returns how many blocks the reader lags behind a node's head, within its start and stop blocks.
func (s ReaderSummary) Behind(head uint32) uint32 {
	if s.StopBlock > 0 {
		head = min(head, s.StopBlock)
	}
	return head - min(head, max(s.Head, max(s.StartBlock, 2)-1))
}

// Summary returns the part of r that is gossiped.
func (r Reader) Summary() ReaderSummary {
	conflicts := max(r.ConflictCount, len(r.Conflicts)) // earlier releases send no count
	s := ReaderSummary{
		State: r.State, Error: r.Error, Held: r.Held, Replaying: r.Replaying, Head: r.Head, Final: r.Final,
		LastUploaded: r.LastUploaded, SpoolSeconds: r.Spool.AgeSeconds, Conflicts: conflicts, Streams: r.Streams,
		ListenFailed: r.ListenError != "", StartBlock: r.StartBlock, StopBlock: r.StopBlock, Advice: r.Advice,
		FirstConflict: r.FirstConflict, Unchecked: len(r.Unchecked) > 0,
	}
	for _, gap := range r.Gaps {
		s.Missing += gap.To - gap.From + 1
	}
	return s
}

// CodeNoReader is the Error.Code of GET /v1/reader on a member that is not a reader.
const CodeNoReader = "reader.none"

// Values of Alert.Code for readers. Their Alert.Member is the reader.
const (
	AlertReaderDown         = "reader_down"
	AlertReaderNotListening = "reader_not_listening"
	AlertReaderBehind       = "reader_behind"
	AlertReaderGap          = "reader_gap"
	AlertReaderUploads      = "reader_uploads_late"
	AlertReaderConflict     = "reader_conflict"
	AlertReaderSetting      = "reader_setting"
	AlertReaderHeld         = "reader_node_held"
)
