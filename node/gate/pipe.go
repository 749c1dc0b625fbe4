package gate

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

const (
	pipeSize        = 1 << 20 // an O_DIRECT pipe holds one packet per page: 256 packets, 128 log lines
	lineQueueSize   = 4096    // messages waiting for OnLine
	drainBatchSize  = 64      // packets the reader consumes before releasing the lock
	maxDrainPackets = 8192    // packets a request consumes before giving up on a flooded log
	// readPause delays reading so that packets accumulate. The pause can block nodeos once, at the start of a burst.
	readPause = 5 * time.Millisecond
	// burstWindow is how long the reader skips that pause after a burst: long enough to cover the next block's burst.
	burstWindow = time.Second
)

// run is one nodeos process: its stdout and the block it announced there. The gate's lock protects its fields, except
// the channels and fd, which do not change.
type run struct {
	id          uint64
	fd          int    // the pipe's read end; closed when the run ends
	pipe        string // the pipe's name in /proc
	ended       bool
	frame       framer
	main        []string // possible names of nodeos' main thread in this run's log; nil before the first line
	mainIsGuess bool     // main must be looked up again at the next line
	otherThread string   // thread of the last announcement that did not come from the main thread, "" if there was none
	block       *announcedBlock
	log         logHealth
	leap        leapLog
	watch       clockWatch // closed when the run ends
	lines       chan []byte

	delivered chan struct{} // closed when OnLine has received the last line

	adopted bool // an earlier manager started this nodeos
}

// Open creates a packet pipe for a new run of nodeos. The caller passes child to nodeos as stdout and closes its own copy; the gate reads
// until all writers are gone. Announcements of earlier runs become invalid, although the rest of their output is still read.
func (g *Gate) Open() (child *os.File, err error) {
	var fds [2]int
	if err := unix.Pipe2(fds[:], unix.O_DIRECT|unix.O_CLOEXEC); err != nil {
		return nil, fmt.Errorf("packet pipe for nodeos: %w", err)
	}
	if err := unix.SetNonblock(fds[0], true); err != nil { // only the read end, since nodeos expects a blocking stdout
		_, _ = unix.Close(fds[0]), unix.Close(fds[1])
		return nil, fmt.Errorf("packet pipe for nodeos: %w", err)
	}
	for size := pipeSize; size > 64<<10; size /= 2 { // the system may only allow a smaller pipe
		if _, err := unix.FcntlInt(uintptr(fds[0]), unix.F_SETPIPE_SZ, size); err == nil {
			break
		}
	}
	g.begin(&run{fd: fds[0]})
	return os.NewFile(uintptr(fds[1]), "nodeos-stdout"), nil
}

// Adopt is like Open, for a nodeos that is already running. It takes exclusive ownership of fd, the non-blocking read
// end of nodeos' stdout. leap5 is set for Leap 5.
func (g *Gate) Adopt(fd int, leap5 bool) {
	g.begin(&run{fd: fd, adopted: true, frame: midStreamFramer(leap5), leap: leapLog{active: leap5, step: stepUnread}})
}

func (g *Gate) begin(r *run) {
	r.block = &announcedBlock{}
	r.lines = make(chan []byte, lineQueueSize)
	r.watch = watchClock()
	r.delivered = make(chan struct{})
	r.pipe = pipeName(r.fd)
	r.leap.clockSet = r.watch.takeStep
	g.mu.Lock()
	g.runs++
	r.id = g.runs
	g.run = r
	g.lastStarted = 0
	g.mu.Unlock()
	go g.deliver(r)
	go g.read(r)
}

// Flush waits until OnLine has received all lines from an exited nodeos, or ctx ends. Without Flush, those lines may
// arrive after the next run's first lines.
func (g *Gate) Flush(ctx context.Context) error {
	g.mu.Lock()
	r := g.run
	g.mu.Unlock()
	if r == nil {
		return nil
	}
	select {
	case <-r.delivered:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// read keeps the pipe empty so that nodeos never blocks on it (docs/design/nodeos.md, fact 12). It wakes at the first
// packet and then pauses, so that the thirty packets logged per block are read together. Signature requests drain the
// pipe themselves.
func (g *Gate) read(r *run) {
	defer close(r.lines)
	var burst time.Time
	for ended := false; !ended; {
		g.awaitData(r.fd)
		if time.Since(burst) > burstWindow { // a burst would fill the pipe again during each pause
			<-time.After(readPause)
		}
		for empty := false; !empty; {
			empty, ended = g.drainBatch(r)
			if !empty {
				burst = time.Now()
			}
		}
	}
	_ = unix.Close(r.fd) // unused once the run has ended
	r.watch.close()
}

// awaitData waits until a pipe has data or no writer; it returns immediately on error. It uses a temporary duplicate of
// the descriptor: if the runtime's poller watched the pipe permanently, every packet would wake this process.
func awaitData(fd int) {
	dup, err := unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return
	}
	f := os.NewFile(uintptr(dup), "nodeos-stdout")
	defer f.Close()
	if raw, err := f.SyscallConn(); err == nil {
		_ = raw.Read(func(fd uintptr) bool {
			n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 0)
			return n > 0 || err != nil
		})
	}
}

// drainBatch reads one batch of packets, so that the lock is released between batches.
func (g *Gate) drainBatch(r *run) (empty, ended bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	empty = g.drain(r, drainBatchSize)
	return empty, r.ended
}

func (g *Gate) deliver(r *run) {
	defer close(r.delivered)
	for line := range r.lines {
		if g.cfg.OnLine != nil {
			g.cfg.OnLine(line)
		}
	}
}

// newPacketBuffer returns a buffer larger than any packet, so that one read returns one packet.
func newPacketBuffer() []byte { return make([]byte, max(64<<10, 2*os.Getpagesize())) }

// drain reads packets until the pipe is empty (true) or the packet limit is reached (false). The reader and the request
// handler call it with g.mu held [S8].
func (g *Gate) drain(r *run, maxPackets int) (empty bool) {
	for i := 0; i < maxPackets; {
		if r.ended {
			return true
		}
		n, err := unix.Read(r.fd, g.buf)
		switch {
		case err == unix.EINTR:
		case err == unix.EAGAIN:
			r.leap.drained()
			return true
		case err != nil || n == 0: // all writers are gone
			r.ended = true
			r.block.void()
			return true
		default:
			i++
			g.packet(r, g.buf[:n])
		}
	}
	return false
}

func (g *Gate) packet(r *run, p []byte) {
	done, odd := r.frame.feed(p)
	if odd {
		r.block.void()
		r.leap.forgetHead() // the garbled line may have been about a fork switch
		if g.count.oddities.Add(1) == 1 {
			g.cfg.Log.Warn("nodeos' stdout contains more than log lines; the announced block is not trusted", "run", r.id)
		}
	}
	if !done {
		return
	}
	text := r.frame.text
	switch r.frame.trust {
	case trusted:
		g.line(r, string(text))
	case doubtful:
		r.doubtfulLine(string(text))
	}
	if g.cfg.OnLine != nil {
		select {
		case r.lines <- bytes.Clone(text):
		default:
			g.count.dropped.Add(1)
		}
	}
}

// doubtfulLine handles a line that may be forged. A `Starting block` line must still void the previous announcement;
// otherwise the following timer line would mark the wrong block as ready to sign.
func (r *run) doubtfulLine(text string) {
	l := parseLine(text, r.main)
	if l.kind == lineStart {
		l.kind = lineVoid
	}
	r.block = r.block.next(l)
}

func (g *Gate) line(r *run, text string) {
	if (r.main == nil || r.mainIsGuess) && hasHeader(trimJournalPrefix(text)) {
		names, final := mainThreads(r.fd, r.adopted)
		r.main = names
		r.mainIsGuess = !final
	}
	l, ok := r.leap.read(text, r.main)
	if !ok {
		l = parseLine(text, r.main)
	}
	l.oneWrite = r.frame.oneWrite
	if r.leap.active { // Leap's stream contains untrusted text with raw newlines
		r.frame.exceptions = true
		r.frame.twoWrites = true
	}
	if l.thread != "" {
		r.otherThread = strings.TrimRight(l.thread, " ")
	}
	r.log.read(l, g.clock())
	r.block = r.block.next(l)
	isCertainStart := l.kind == lineStart && l.uncertainReason == ""
	if isCertainStart && r == g.run && g.ours[l.producer] && l.slot <= g.clock()+g.cfg.MaxAhead {
		g.lastStarted = l.slot
	}
}
