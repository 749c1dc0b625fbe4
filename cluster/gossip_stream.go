package cluster

import (
	"bufio"
	"encoding/json"
	"net"
	"sync"
	"time"
)

// A firewall may drop UDP, or close the gossip port, while raft works. So heartbeats and documents also travel on
// report streams, which use the raft port. Each member opens one to every other (gossip_stream_dial.go), and both ends
// send on it, so two members hear each other if only one of them can dial.
//
// TCP delivers late what UDP would lose, and a late report would look fresh. So each frame echoes the time of the last
// one in the other direction. That gives both ends the round trip, and a frame is dropped if that was too long.

// outgoing is this manager's newest heartbeat, as the report streams send it. It is never modified.
type outgoing struct {
	serial    int64
	report    sentReport
	documents [numDocuments]document
	beat      []byte // encoded, with the newest report even if that is not new
}

// sentReport describes the first heartbeat that carried a report.
type sentReport struct {
	serial int64
	at     int64     // the report's At
	time   time.Time // by the monotonic clock
}

// reportStream is one end of a report stream.
type reportStream struct {
	conn   net.Conn
	peer   string    // the member that the stream has authenticated
	meta   meta      // what that member has said about its process
	dialed bool      // this member has opened the stream
	opened time.Time // when this end sent its part of the opening

	mu       sync.Mutex
	echo     time.Duration // Sent of the last frame received
	received time.Time     // when that frame arrived, or else the other end's part of the opening
}

// carry exchanges heartbeats on a stream until it breaks or falls silent, or the peer leaves. It closes the stream.
func (g *gossip) carry(s *reportStream) {
	g.openStreams.Add(1)
	defer g.openStreams.Add(-1)
	ended := make(chan struct{})
	var sender sync.WaitGroup
	sender.Go(func() { g.sendFrames(s, ended) })
	g.receiveFrames(s)
	_ = s.conn.Close()
	close(ended)
	sender.Wait()
}

// sendFrames sends the newest heartbeat whenever there is another. It skips those that were replaced during a write.
func (g *gossip) sendFrames(s *reportStream, ended <-chan struct{}) {
	var known checksums
	for {
		out, replaced := g.outgoing.Watch()
		if out != nil {
			_ = s.conn.SetWriteDeadline(time.Now().Add(forwardWriteTimeout))
			if s.frame(out).write(s.conn, &known) != nil {
				_ = s.conn.Close()
				return
			}
		}
		select {
		case <-ended:
			return
		case <-replaced:
		}
	}
}

func (s *reportStream) frame(out *outgoing) reportFrame {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	header := frameHeader{
		Sent: now.Sub(s.opened), Echo: s.echo, Held: now.Sub(s.received),
		Serial: out.serial, Reported: out.report.serial, ReportAge: now.Sub(out.report.time),
	}
	return reportFrame{header, out.documents, out.beat}
}

func (g *gossip) receiveFrames(s *reportStream) {
	r := bufio.NewReader(s.conn)
	var f reportFrame
	for {
		_ = s.conn.SetReadDeadline(time.Now().Add(maxReportAge))
		if f.readNext(r) != nil {
			return
		}
		rtt := s.noteArrival(f.frameHeader)
		if rtt <= probeTimeout && !g.receiveFrame(s, &f, rtt) {
			return
		}
	}
}

// noteArrival returns the round trip that a frame completes.
func (s *reportStream) noteArrival(h frameHeader) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.echo = h.Sent
	s.received = time.Now()
	return s.received.Sub(s.opened) - h.Echo - h.Held
}

// receiveFrame handles a frame that has arrived in time, and reports whether the stream goes on.
func (g *gossip) receiveFrame(s *reportStream, f *reportFrame, rtt time.Duration) bool {
	now := g.cfg.Now()
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.nodes[s.peer] == nil { // memberlist may never learn of it
		g.nodes[s.peer] = &Node{ID: s.peer}
	}
	n := g.nodes[s.peer]
	x := g.exchangeWith(s.peer)
	g.recordRTT(s.peer, rtt)
	// Frames also arrive while ours do not. That shows in an echo that is older than the interval of heartbeats.
	g.noteWorkingStream(n, s.dialed, now.Add(-max(0, f.Held-maxBeatInterval)))
	if x.newest.isNewerThan(f.Serial, probeTimeout) {
		return true
	}
	n.Raft = s.meta.Raft
	n.API = s.meta.API
	n.Incarnation = s.meta.Incarnation
	if x.newest.isCopy(f.Serial) && x.reported == f.Reported {
		g.adoptDocuments(s.peer, x, &f.documents)
		return !n.leaving
	}
	var b beat
	if json.Unmarshal(f.beat, &b) != nil {
		return false
	}
	b.Serial = f.Serial
	g.receiveBeat(n, b, &f.documents, now)
	// A stream repeats the last report of a member that makes no new ones. That report must still grow old. If it is old
	// already, the member has to count as unheard, since it may have signed or leased other slots by now [S15].
	if b.Liveness != nil && x.reported != f.Reported && f.ReportAge < maxReportAge {
		g.receiveLiveness(s.peer, b.Liveness, f.Reported, now.Add(-max(0, f.ReportAge)))
	}
	return !n.leaving
}

// noteWorkingStream records when a stream to a manager was last known to work. The caller holds mu.
func (g *gossip) noteWorkingStream(n *Node, dialed bool, at time.Time) {
	last := &n.acceptedAt
	if dialed {
		last = &n.dialedAt
	}
	if g.cfg.Now().Sub(*last) >= maxReportAge {
		g.cached = nil
	}
	*last = at
}

// hasWorkingStream reports whether a report stream to the manager works, whoever has opened it.
func (n *Node) hasWorkingStream(now time.Time) bool {
	return !n.leaving && (now.Sub(n.dialedAt) < maxReportAge || now.Sub(n.acceptedAt) < maxReportAge)
}

// linkedUntil returns how long both report streams to the manager count as working, if no more frames arrive.
func (n *Node) linkedUntil() time.Time {
	if n.dialedAt.Before(n.acceptedAt) {
		return n.dialedAt.Add(maxReportAge)
	}
	return n.acceptedAt.Add(maxReportAge)
}

// awaitStreamsEnd waits until the peers have closed the streams, which they do at the last heartbeat. A stream that
// this end closes might discard it.
func (g *gossip) awaitStreamsEnd(deadline time.Time) {
	for g.openStreams.Load() > 0 && time.Now().Before(deadline) {
		<-time.After(catchUpPollInterval)
	}
}
