package cluster_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"roundtable/cluster"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// block says what a firewall stops. Each function is given the sender's id, and may be nil.
type block struct {
	udp, gossipTCP, raftDial func(from, address string) bool
}

func always(string, string) bool { return true }

// wall is a firewall between all members. It is open until a block is stored.
type wall struct{ atomic.Pointer[block] }

func (f *wall) prepare(w *world) {
	f.Store(&block{})
	w.prepare = func(c *cluster.Config) {
		c.Network = walledNetwork{c.Network, f, c.ID}
		c.DeadAfter = 20 * time.Second
	}
}

var errBlocked = errors.New("blocked by a firewall")

type walledNetwork struct {
	cluster.Network
	wall *wall
	id   string
}

func (n walledNetwork) Dial(ctx context.Context, address string) (net.Conn, error) {
	if stops := n.wall.Load().raftDial; stops != nil && stops(n.id, address) {
		return nil, errBlocked
	}
	return n.Network.Dial(ctx, address)
}

func (n walledNetwork) Gossip(bind string, l *log.Logger) (memberlist.Transport, error) {
	t, err := n.Network.Gossip(bind, l)
	return walledTransport{t, n}, err
}

type walledTransport struct {
	memberlist.Transport
	walledNetwork
}

func (t walledTransport) WriteTo(packet []byte, address string) (time.Time, error) {
	if stops := t.wall.Load().udp; stops != nil && stops(t.id, address) {
		return time.Now(), nil
	}
	return t.Transport.WriteTo(packet, address)
}

func (t walledTransport) DialTimeout(address string, timeout time.Duration) (net.Conn, error) {
	if stops := t.wall.Load().gossipTCP; stops != nil && stops(t.id, address) {
		return nil, errBlocked
	}
	return t.Transport.DialTimeout(address, timeout)
}

// withoutReportStreams is a network on which a member answers the opening of a report stream as a plain ping, as
// programs of entry version 12 do. It counts the streams with such an opening.
type withoutReportStreams struct {
	cluster.Network
	openings *atomic.Int64
}

func (n withoutReportStreams) Dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := n.Network.Dial(ctx, address)
	return &plainPings{Conn: conn, openings: n.openings}, err
}

type plainPings struct {
	net.Conn
	openings *atomic.Int64
	counted  bool
}

func (c *plainPings) Write(b []byte) (int, error) {
	if !bytes.Contains(b, []byte(`"op":"ping","entry"`)) {
		return c.Conn.Write(b)
	}
	if !c.counted {
		c.counted = true
		c.openings.Add(1)
	}
	const ping = `{"op":"ping"}`
	_, err := c.Conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(ping))), ping...))
	return len(b), err
}

// report lets the given members, or else all, publish reports for a while.
func (w *world) report(d time.Duration, ids ...string) {
	if len(ids) == 0 {
		ids = w.ids
	}
	for range d / (500 * time.Millisecond) {
		for _, id := range ids {
			w.members[id].Publish(health.Report{Fit: true, Withheld: "details of " + id, EntryVersion: fsm.EntryVersion})
		}
		time.Sleep(500 * time.Millisecond)
	}
}

// allHear requires that every member has every other's fresh report, and is linked with all but the given pair.
func (w *world) allHear(unlinked ...string) (errs error) {
	for _, id := range w.ids {
		for _, other := range w.ids {
			p := w.members[id].Peers()[other]
			if !p.Alive || !p.Report.Fit || p.Report.Withheld != "details of "+other {
				errs = errors.Join(errs, fmt.Errorf("%s has no fresh report of %s: %+v", id, other, p))
			}
			want := len(unlinked) == 0 || min(id, other) != unlinked[0] || max(id, other) != unlinked[1]
			if p.Linked != want {
				errs = errors.Join(errs, fmt.Errorf("%s is linked with %s: got %v, want %v", id, other, p.Linked, want))
			}
		}
	}
	return errs
}

func TestVirtualBlockedGossipCostsOnlyAWarning(t *testing.T) {
	for name, c := range map[string]struct {
		block   func(m2 string) block
		restart bool // so that memberlist has never seen the others
		deaf    bool
	}{
		"UDP everywhere": {block: func(string) block { return block{udp: always} }, deaf: true},
		"UDP to m2": {
			block: func(m2 string) block { return block{udp: func(_, to string) bool { return to == m2 }} }, deaf: true,
		},
		"UDP from m2": {block: func(string) block { return block{udp: func(from, _ string) bool { return from == "m2" }} }},
		"the port":    {block: func(string) block { return block{udp: always, gossipTCP: always} }, deaf: true},
		"the port from the start": {
			block: func(string) block { return block{udp: always, gossipTCP: always} }, restart: true, deaf: true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			var f wall
			virtualOf(t, 1, f.prepare, func(w *world) error {
				f.Store(new(c.block(w.hub.GossipAddr("m2"))))
				for _, id := range w.ids {
					if !c.restart {
						break
					}
					if err := errors.Join(w.crash(id), w.open(id)); err != nil {
						return err
					}
				}
				w.report(15 * time.Second)
				if got := w.members["m1"].Peers()["m2"].Report.DeafAt; (got != "") != c.deaf {
					return fmt.Errorf("m2 is deaf at %q, want deaf = %v", got, c.deaf)
				}
				for _, p := range w.members["m2"].Raft().Peers {
					if !p.Alive || (c.deaf && p.ID != "m2" && p.Trouble == "") {
						return fmt.Errorf("got %+v, want it alive, and the trouble named", p)
					}
				}
				if err := errors.Join(w.allHear(), w.makeLeader("m2")); err != nil {
					return err
				}
				return w.leavesInOrder("m2")
			})
		})
	}
}

// leavesInOrder closes the leader. It must hand the leadership on, and the others must get its last report.
func (w *world) leavesInOrder(id string) error {
	w.members[id].Publish(health.Report{Fit: true})
	time.Sleep(time.Millisecond) // the next report has to wait for its heartbeat
	w.members[id].Publish(health.Report{Leaving: true})
	term := w.members[id].Raft().Term
	closed := make(chan error)
	go func() { closed <- w.members[id].Close(context.Background()) }()
	time.Sleep(100 * time.Millisecond) // less than an election timeout
	other := w.members[w.other(id)]
	var errs error
	if s := other.Raft(); s.Leader == "" || s.Leader == id || s.Term != term+1 {
		errs = fmt.Errorf("got the leader %q in term %d, want a successor in term %d", s.Leader, s.Term, term+1)
	}
	if !other.Peers()[id].Report.Leaving {
		errs = errors.Join(errs, errors.New("the last report has not arrived"))
	}
	return errors.Join(errs, <-closed)
}

func TestVirtualAMemberWithoutGossipKeepsItsSeat(t *testing.T) {
	var f wall
	virtualOf(t, 1, f.prepare, func(w *world) error {
		cfg := w.hub.Config("m4")
		cfg.Join = []string{w.hub.GossipAddr("m1")}
		w.prepare(&cfg)
		w.ids, w.configs["m4"] = append(w.ids, "m4"), cfg
		f.Store(&block{udp: always})
		if err := w.open("m4"); err != nil {
			return err
		}
		votes := func() bool {
			peers := w.members["m1"].Raft().Peers
			return len(peers) == 4 && peers[3].Suffrage == "voter"
		}
		if err := w.until("m4 gets a vote without UDP", func() bool { return w.recorded("m4") && votes() }); err != nil {
			return err
		}
		f.Store(&block{gossipTCP: always, udp: func(from, to string) bool { return from == "m4" || to == cfg.GossipBind }})
		if err := w.until("memberlist gives m4 up", func() bool { return !w.members[w.leader()].Peers()["m4"].Listed }); err != nil {
			return err
		}
		w.report(2 * cfg.DeadAfter)
		if !votes() {
			return errors.New("m4 was removed although raft reaches it")
		}
		return w.allHear()
	})
}

func TestVirtualOneDirectionOfDialingCarriesBothReports(t *testing.T) {
	var f wall
	virtualOf(t, 1, f.prepare, func(w *world) error {
		m3 := w.hub.RaftAddr("m3")
		f.Store(&block{udp: always, raftDial: func(from, to string) bool { return from == "m2" && to == m3 }})
		w.members["m2"].ResetStreams()
		w.report(5 * time.Second)
		if err := w.allHear("m2", "m3"); err != nil {
			return err
		}
		f.Store(&block{udp: always})
		w.report(1500 * time.Millisecond)
		return w.allHear()
	})
}

func TestVirtualClocksAreComparedWithoutUDP(t *testing.T) {
	const ahead, latency = 4 * time.Second, 60 * time.Millisecond
	var f wall
	prepare := func(w *world) {
		f.prepare(w)
		behindWall := w.prepare
		w.prepare = func(c *cluster.Config) {
			behindWall(c)
			if c.ID == "m3" {
				c.Now = func() time.Time { return time.Now().Add(ahead) }
			}
		}
	}
	virtualOf(t, 1, prepare, func(w *world) error {
		m3 := w.hub.RaftAddr("m3")
		f.Store(&block{udp: always, raftDial: func(from, to string) bool { return from == "m2" && to == m3 }})
		w.members["m2"].ResetStreams()
		w.hub.SetLatency(latency)
		w.report(15 * time.Second)
		for pair, want := range map[[2]string]time.Duration{{"m2", "m3"}: ahead, {"m3", "m2"}: -ahead, {"m1", "m2"}: 0} {
			p := w.members[pair[0]].Peers()[pair[1]]
			if (p.Offset()-want).Abs() > 2*time.Millisecond || p.RTT != 2*latency {
				return fmt.Errorf("%v: got the offset %v and the round trip %v, want %v and %v", pair, p.Offset(), p.RTT, want, 2*latency)
			}
		}
		return nil
	})
}

func TestVirtualAStreamDoesNotRefreshAnOldReport(t *testing.T) {
	var f wall
	virtualOf(t, 1, f.prepare, func(w *world) error {
		f.Store(&block{udp: always})
		w.report(2 * time.Second)
		w.report(5*time.Second, "m1", "m2")
		if err := errors.Join(w.crash("m2"), w.open("m2")); err != nil {
			return err
		}
		w.report(time.Second, "m1", "m2")
		if p := w.members["m1"].Peers()["m3"]; p.Alive || !p.Report.Fit || p.Offset().Abs() > 2*time.Millisecond {
			return fmt.Errorf("m1 got %+v with the offset %v, want a stale report and no offset", p, p.Offset())
		}
		if p := w.members["m2"].Peers()["m3"]; p.Alive || p.Report.Incarnation != "" {
			return fmt.Errorf("m2 got %+v, want no report from long before its start", p)
		}
		return nil
	})
}

func TestVirtualAReportThatTCPDeliversLateIsNotFresh(t *testing.T) {
	var f wall
	virtualOf(t, 1, f.prepare, func(w *world) error {
		f.Store(&block{udp: always})
		w.report(2 * time.Second)
		w.hub.Cut("m3", "m2")
		w.report(500 * time.Millisecond)
		time.Sleep(time.Second)
		w.hub.Heal()
		time.Sleep(100 * time.Millisecond)
		// The report is 1.6 s old, and a frame may be late by 900 ms.
		if age := time.Since(w.members["m2"].Peers()["m3"].Seen); age < 700*time.Millisecond {
			return fmt.Errorf("the report counts as %v old, want at least 700 ms", age)
		}
		return nil
	})
}

func TestVirtualAnOlderMemberKeepsItsStreamAndCountsAsLinked(t *testing.T) {
	var openings atomic.Int64
	prepare := func(w *world) {
		w.prepare = func(c *cluster.Config) { c.Network = withoutReportStreams{c.Network, &openings} }
	}
	virtualOf(t, 1, prepare, func(w *world) error {
		for range 20 {
			w.members["m2"].Publish(health.Report{EntryVersion: 12})
			w.report(500*time.Millisecond, "m3")
		}
		if peers := w.members["m1"].Peers(); !peers["m2"].Linked || peers["m3"].Linked {
			return fmt.Errorf("got %+v, want only the member of version 12 to be linked without a stream", peers)
		}
		if got := openings.Load(); got != 6 {
			return fmt.Errorf("got %d streams, want one from each member to each other", got)
		}
		return nil
	})
}
