package nodelog

import (
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"roundtable/internal/private"
)

const (
	readBufferSize    = 32 << 10 // bytes read from nodeos at once
	maxLineSize       = 16 << 10 // bytes kept per line; the rest is counted and discarded
	maxRecentLineSize = 2 << 10  // bytes kept per line in the recent-lines buffer
	eventChunkSize    = 4 << 10  // allocation size for event strings
	maxMessageSize    = 32 << 10 // bytes of a multi-line message
	recordQueueSize   = 512      // lines waiting for slog
	warningQueueSize  = 2048     // extra room for warnings and errors, so that a flood cannot displace them
	sidecarQueueSize  = 128      // sidecar lines waiting for slog; separate so a flood cannot displace nodeos' lines
)

// PipelineConfig configures a Pipeline.
type PipelineConfig struct {
	Log     *slog.Logger // receives the messages; nil = discard
	Lines   int          // last lines to keep; 0 = 200
	OnEvent func(Event)  // runs on the reader goroutine; must not call Line or Read. Blocking halts nodeos (fact 12)
	Brief   bool         // omit Message from EventProduced and EventReceived; it dominates allocations
	Sidecar *slog.Logger // receives sidecar lines, tagged with logkey.Part; nil = Log
}

// Pipeline consumes all output of nodeos. It never stops reading: if consumers are slow, lines are dropped and counted, because a nodeos
// whose stderr is not read stops producing while get_info keeps answering (fact 12). It is safe for concurrent use.
//
// The reading goroutine does the cheap work (stream.go): parsing, counting and reporting events. Only lines at an
// enabled log level are passed to a second goroutine, which may block while writing them (multiline.go).
type Pipeline struct {
	cfg          PipelineConfig
	queue        chan record
	sidecarQueue chan sidecarLogLine
	done         chan struct{}

	mu          sync.Mutex // protects the fields below
	streams     map[string]*stream
	recent      []lineBatch
	recentLines int    // total number of lines in recent
	next        uint64 // number of lines so far
	closed      bool

	dropped, unknown, truncated, events atomic.Uint64
	lines                               [len(logLevels)]atomic.Uint64 // by level

	activity atomic.Int64  // unix nanoseconds of the last line
	httpUps  atomic.Uint64 // number of EventHTTPUp so far, for the supervisor
}

// Stats counts a Pipeline's lines since its creation.
type Stats struct {
	Lines     uint64 // received
	ByLevel   map[string]uint64
	Dropped   uint64 // not passed to slog because it was too slow
	Unknown   uint64 // neither in a known format nor a continuation
	Truncated uint64 // longer than 16 KiB
	Events    uint64
}

// NewPipeline starts a pipeline; Close stops it.
func NewPipeline(cfg PipelineConfig) *Pipeline {
	if cfg.Lines <= 0 {
		cfg.Lines = 200
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	if cfg.Sidecar == nil {
		cfg.Sidecar = cfg.Log
	}
	p := &Pipeline{
		cfg: cfg, queue: make(chan record, recordQueueSize+warningQueueSize),
		sidecarQueue: make(chan sidecarLogLine, sidecarQueueSize), done: make(chan struct{}),
		streams: map[string]*stream{},
	}
	go p.write()
	return p
}

// Close flushes queued lines for up to two seconds and stops the pipeline. Later lines only reach the recent-lines
// buffer.
func (p *Pipeline) Close() {
	p.mu.Lock()
	if !p.closed {
		p.closed = true
		close(p.queue)
	}
	p.mu.Unlock()
	select {
	case <-p.done:
	case <-time.After(2 * time.Second):
	}
}

// SidecarLine consumes one line of sidecar output and does not retain b. Unlike nodeos' own lines, it triggers no event
// and is not kept among the recent lines that explain an exit. SidecarLine never blocks: it drops the line if the queue
// is full.
func (p *Pipeline) SidecarLine(name string, b []byte) {
	text := strings.TrimRight(string(b), "\r\n")
	if text == "" {
		return
	}
	select {
	case p.sidecarQueue <- sidecarLogLine{name, private.NewOutput(text)}:
	default:
		p.dropped.Add(1)
	}
}

// send queues a line for slog and reports whether there was room.
func (p *Pipeline) send(r record) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return true
	}
	if r.level < slog.LevelWarn && len(p.queue) >= recordQueueSize {
		return false
	}
	select {
	case p.queue <- r:
		return true
	default:
		return false
	}
}

// lineBatch holds the lines of one read: masked, truncated and newline-separated.
type lineBatch struct {
	text  []byte
	lines int
}

// keep adds lines to the recent-lines buffer, reusing the memory of evicted ones.
func (p *Pipeline) keep(text string, lines int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.next += uint64(lines)
	p.recentLines += lines
	old := 0
	for old < len(p.recent) && p.recentLines-p.recent[old].lines >= p.cfg.Lines {
		p.recentLines -= p.recent[old].lines
		old++
	}
	var free []byte
	if old > 0 && cap(p.recent[0].text) < 2*len(text)+maxRecentLineSize { // do not pin a large buffer for one line
		free = p.recent[0].text[:0]
	}
	p.recent = append(slices.Delete(p.recent, 0, old), lineBatch{append(free, text...), lines})
}

// Lines returns the last n lines, oldest first, masked and truncated to 2 KiB each; n <= 0 returns all that are kept.
func (p *Pipeline) Lines(n int) []string {
	lines := p.LinesSince(0)
	if n > 0 && len(lines) > n {
		lines = lines[len(lines)-n:]
	}
	return lines
}

// LastActivity returns the time of the last line, or of a later Touch.
func (p *Pipeline) LastActivity() time.Time { return time.Unix(0, p.activity.Load()) }

// Touch sets LastActivity to now, so that a new process is not blamed for the silence before it.
func (p *Pipeline) Touch() { p.activity.Store(time.Now().UnixNano()) }

// HTTPUps returns the number of EventHTTPUp so far.
func (p *Pipeline) HTTPUps() uint64 { return p.httpUps.Load() }

// CountHTTPUp counts an EventHTTPUp whose line this pipeline will never read.
func (p *Pipeline) CountHTTPUp() { p.httpUps.Add(1) }

// Mark returns the current position in the stream of lines, for a later call to LinesSince.
func (p *Pipeline) Mark() uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.next
}

// LinesSince returns the lines after a Mark that are still kept.
func (p *Pipeline) LinesSince(mark uint64) []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := int(min(p.next-mark, uint64(min(p.recentLines, p.cfg.Lines))))
	lines := make([]string, 0, n)
	skip := p.recentLines - n
	for _, part := range p.recent {
		switch {
		case skip >= part.lines:
			skip -= part.lines
		case part.lines == 1:
			lines = append(lines, string(part.text)) // it may contain newlines
		default:
			lines = append(lines, strings.Split(string(part.text), "\n")[skip:]...)
			skip = 0
		}
	}
	return lines
}

// Stats returns the counters.
func (p *Pipeline) Stats() Stats {
	s := Stats{ByLevel: map[string]uint64{}, Dropped: p.dropped.Load(), Unknown: p.unknown.Load(), Truncated: p.truncated.Load(), Events: p.events.Load()}
	for i, level := range logLevels {
		n := p.lines[i].Load()
		s.ByLevel[level] = n
		s.Lines += n
	}
	return s
}

// logLevels are nodeos' levels, plus "none" for continuation lines and appbase's output.
var logLevels = [...]string{"debug", "info", "warn", "error", "none"}

func levelIndex(l slog.Level) int {
	return int(l-slog.LevelDebug) / int(slog.LevelInfo-slog.LevelDebug)
}
