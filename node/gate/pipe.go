package gate

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/clock"
)

const (
	pipeSize    = 1 << 20 // an O_DIRECT pipe holds one packet per page: 256 packets, 128 log lines
	lineQueue   = 4096    // texts waiting for OnLine
	drainAtOnce = 64      // packets the reader takes before it releases the lock
	drainMost   = 8192    // packets a request takes before it gives up because nodeos floods its log
	lookEvery   = 250 * time.Millisecond
	lookBusy    = 5 * time.Millisecond // while nodeos floods its log, or if the pipe is small
	busyFor     = time.Second
)

// run is one process of nodeos: its stdout and the block it announced there. The gate's lock protects its fields, except
// the channels and room, which do not change.
type run struct {
	id    uint64
	fd    int // the reading end; valid until ended
	room  int // capacity of the pipe in packets
	taken int // packets read so far
	ended bool
	frame framer
	main  []string // possible names of nodeos' main thread in this run's log; nil before the first line
	other string   // thread of the last announcement that did not come from the main thread, "" if there was none
	block *announced
	log   legibility
	leap  leapLog
	watch clockWatch // valid until ended
	lines chan []byte

	wake      chan struct{} // makes the reader poll at once
	delivered chan struct{} // closed when OnLine has received the last line
}

// Open creates a packet pipe for a new run of nodeos. The caller passes child to nodeos as stdout and closes its own copy; the gate reads
// until all writers are gone. Announcements of earlier runs become invalid, although the rest of their output is still read.
func (g *Gate) Open() (child *os.File, err error) {
	var fds [2]int
	if err := unix.Pipe2(fds[:], unix.O_DIRECT|unix.O_CLOEXEC); err != nil {
		return nil, fmt.Errorf("packet pipe for nodeos: %w", err)
	}
	if err := unix.SetNonblock(fds[0], true); err != nil { // only the reading end: nodeos expects a blocking stdout
		_, _ = unix.Close(fds[0]), unix.Close(fds[1])
		return nil, fmt.Errorf("packet pipe for nodeos: %w", err)
	}
	for size := pipeSize; size > 64<<10; size /= 2 { // the system may allow less: the pipe is then smaller
		if _, err := unix.FcntlInt(uintptr(fds[0]), unix.F_SETPIPE_SZ, size); err == nil {
			break
		}
	}
	r := &run{
		fd: fds[0], block: &announced{}, lines: make(chan []byte, lineQueue), watch: watchClock(),
		wake: make(chan struct{}, 1), delivered: make(chan struct{}),
	}
	r.leap.clockSet = r.watch.wasSet
	if size, err := unix.FcntlInt(uintptr(fds[0]), unix.F_GETPIPE_SZ, 0); err == nil {
		r.room = size / os.Getpagesize()
	}
	g.mu.Lock()
	g.runs++
	r.id = g.runs
	g.run, g.lastStarted = r, 0
	g.mu.Unlock()
	go g.deliver(r)
	go g.read(r)
	return os.NewFile(uintptr(fds[1]), "nodeos-stdout"), nil
}

// Flush returns when OnLine has received all lines of a nodeos that has exited, or when ctx ends. The pipe is polled, so
// without Flush those lines may arrive after the first ones of the next run.
func (g *Gate) Flush(ctx context.Context) error {
	g.mu.Lock()
	r := g.run
	g.mu.Unlock()
	if r == nil {
		return nil
	}
	select {
	case r.wake <- struct{}{}:
	default:
	}
	select {
	case <-r.delivered:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// read keeps the pipe empty so that nodeos never blocks on it (fact 12). It polls instead of sleeping in the runtime's poller, which each of
// some thirty packets per block would wake; signature requests drain the pipe themselves. A block's packets fill a tenth of the pipe, a burst
// of a whole window of full blocks two thirds. Once a quarter has arrived between two polls, it polls often enough that no flood can fill the
// pipe.
func (g *Gate) read(r *run) {
	defer close(r.lines)
	timer := time.NewTimer(0)
	defer timer.Stop()
	before, most, until := 0, drainAtOnce, time.Now() // packets taken by then, the number of further ones that is not a flood, and the time of the next decision
	for {
		select {
		case <-timer.C:
		case <-r.wake:
		}
		empty, ended, taken := g.look(r)
		for !empty {
			empty, ended, taken = g.look(r)
		}
		if ended {
			break
		}
		now := time.Now()
		switch {
		case r.room < 2*drainAtOnce || now.Before(until):
			timer.Reset(lookBusy)
			continue
		case taken-before > most:
			most, until = drainAtOnce*int(busyFor/lookEvery), now.Add(busyFor)
			timer.Reset(lookBusy)
		default:
			most = drainAtOnce
			timer.Reset(clock.NextTick(lookEvery))
		}
		before = taken
	}
	_ = unix.Close(r.fd) // unused once the run has ended
	r.watch.close()
}

// look reads the available packets in parts, so that the lock is free in between.
func (g *Gate) look(r *run) (empty, ended bool, taken int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	empty = g.drain(r, drainAtOnce)
	return empty, r.ended, r.taken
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

// drain reads packets until the pipe is empty (true) or most packets were read (false). The reader and the request handler call it with g.mu
// held [S8].
func (g *Gate) drain(r *run, most int) (empty bool) {
	for i := 0; i < most; {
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
			r.taken++
			g.packet(r, g.buf[:n])
		}
	}
	return false
}

func (g *Gate) packet(r *run, p []byte) {
	text, trusted, done, odd := r.frame.feed(p)
	if odd {
		r.block.void()
		r.leap.forget() // the garbled line may have been about a fork switch
		if g.count.oddities.Add(1) == 1 {
			g.cfg.Log.Warn("nodeos' stdout contains more than log lines; the announced block is not trusted", "run", r.id)
		}
	}
	if !done {
		return
	}
	if trusted {
		g.line(r, string(text))
	}
	if g.cfg.OnLine != nil {
		select {
		case r.lines <- bytes.Clone(text):
		default:
			g.count.dropped.Add(1)
		}
	}
}

// line handles one trusted line.
func (g *Gate) line(r *run, text string) {
	if r.main == nil && hasHead(cutPrefix(text)) {
		r.main = mainThreads(r.fd)
	}
	l, ok := r.leap.read(text, r.main)
	if !ok {
		l = parseLine(text, r.main)
	}
	r.frame.exceptions = r.leap.active
	if l.thread != "" {
		r.other = strings.TrimRight(l.thread, " ")
	}
	r.log.read(l)
	r.block = r.block.next(l)
	if l.kind == lineStart && l.doubt == "" && r == g.run && g.ours[l.producer] && l.slot <= g.clock()+g.cfg.MaxAhead {
		g.lastStarted = l.slot
	}
}
