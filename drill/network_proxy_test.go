package drill

import (
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"testing"
	"time"

	"go.uber.org/goleak"
)

// testWire is a wire from a to a server of b. The test acts as a, and dials the front.
type testWire struct {
	*proxyNetwork
	a, b     *Member
	front    string
	server   net.Listener
	accepted chan net.Conn // accepted by the server
}

func newTestWire(t *testing.T, latency time.Duration, loss float64) *testWire {
	t.Helper()
	t.Cleanup(func() { goleak.VerifyNone(t) }) // after everything else
	x := &testWire{a: &Member{ID: "a"}, b: &Member{ID: "b"}, accepted: make(chan net.Conn, 16)}
	x.proxyNetwork = newProxyNetwork(func(net.Conn) *Member { return x.a }, latency, loss)
	var err error
	if x.server, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
		t.Fatal(err)
	}
	port, err := FreePort()
	if err != nil {
		t.Fatal(err)
	}
	x.front = loopbackAddress(port)
	if err := x.tcp(x.b, false, x.front, x.server.Addr().String()); err != nil {
		t.Fatal(err)
	}
	go func() {
		defer close(x.accepted)
		for {
			c, err := x.server.Accept()
			if err != nil {
				return
			}
			x.accepted <- c
		}
	}()
	t.Cleanup(func() {
		x.close()
		x.server.Close()
		for c := range x.accepted {
			c.Close()
		}
	})
	return x
}

func (x *testWire) dial(t *testing.T) *net.TCPConn {
	t.Helper()
	c, err := net.Dial("tcp", x.front)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { closeQuietly(c) })
	return c.(*net.TCPConn)
}

// accept takes the next connection that came through to the server.
func (x *testWire) accept(t *testing.T) *net.TCPConn {
	t.Helper()
	select {
	case c := <-x.accepted:
		t.Cleanup(func() { closeQuietly(c) })
		return c.(*net.TCPConn)
	case <-time.After(5 * time.Second):
		t.Fatal("no connection came through")
		return nil
	}
}

func (x *testWire) cutOff(from, to *Member) {
	_ = x.change(func(cuts map[link]bool) { cuts[link{from, to, false}] = true })
}

func (x *testWire) heal() { _ = x.change(func(cuts map[link]bool) { clear(cuts) }) }

func send(t *testing.T, c net.Conn, text string) {
	t.Helper()
	if _, err := c.Write([]byte(text)); err != nil {
		t.Fatal(err)
	}
}

// expect reads a text.
func expect(t *testing.T, c net.Conn, text string) {
	t.Helper()
	_ = c.SetReadDeadline(time.Now().Add(5 * time.Second))
	buf := make([]byte, len(text))
	if _, err := io.ReadFull(c, buf); err != nil {
		t.Fatalf("wanted %q: %v", text, err)
	}
	if string(buf) != text {
		t.Fatalf("got %q, want %q", buf, text)
	}
}

// transit returns how long a text takes. The clock starts before the write, so a slow machine can only add to it.
func transit(t *testing.T, from, to net.Conn, text string) time.Duration {
	t.Helper()
	begun := time.Now()
	send(t, from, text)
	expect(t, to, text)
	return time.Since(begun)
}

// expectSilence fails the test if anything arrives within a moment.
func expectSilence(t *testing.T, c net.Conn) {
	t.Helper()
	_ = c.SetReadDeadline(time.Now().Add(150 * time.Millisecond))
	n, err := c.Read(make([]byte, 100))
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("read %d bytes, %v from a cut link", n, err)
	}
}

func TestWireCutsOneWay(t *testing.T) {
	x := newTestWire(t, 0, 0)
	c := x.dial(t)
	s := x.accept(t)
	send(t, c, "one")
	expect(t, s, "one")
	x.cutOff(x.a, x.b)
	send(t, c, "two")
	expectSilence(t, s)
	send(t, s, "back") // the other direction still works
	expect(t, c, "back")
	late := x.dial(t) // the wire accepts it but does not pass it on, like a connect that hangs
	send(t, late, "new")
	select {
	case <-x.accepted:
		t.Fatal("a new connection came through a cut link")
	case <-time.After(100 * time.Millisecond):
	}
	givenUp := x.dial(t)
	send(t, givenUp, "never")
	_ = givenUp.CloseWrite()
	if _, err := givenUp.Read(make([]byte, 1)); err == nil { // until the wire has noticed
		t.Fatal("an abandoned connection was answered")
	}
	x.heal()
	expect(t, s, "two")
	s2 := x.accept(t)
	expect(t, s2, "new")
	expectSilence(t, s2)
	select {
	case <-x.accepted:
		t.Fatal("a connection that was given up came through")
	default:
	}
	x.cutOff(x.b, x.a)
	send(t, c, "three")
	expect(t, s, "three")
	send(t, s, "held")
	closeQuietly(s)
	expectSilence(t, c)
	x.heal()
	expect(t, c, "held")
	if _, err := c.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Fatalf("the end did not come through: %v", err)
	}
}

func TestWireRefuses(t *testing.T) {
	x := newTestWire(t, 0, 0)
	x.server.Close()
	c, err := net.Dial("tcp", x.front)
	if err != nil {
		return // refused during the dial
	}
	defer c.Close()
	_ = c.SetReadDeadline(time.Now().Add(5 * time.Second))
	if _, err := c.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("a connection to a closed port was not refused: %v", err)
	}
}

func TestWireLatency(t *testing.T) {
	x := newTestWire(t, 80*time.Millisecond, 0)
	begun := time.Now()
	c := x.dial(t)
	send(t, c, "ping")
	s := x.accept(t)
	expect(t, s, "ping")
	if took := time.Since(begun); took < 200*time.Millisecond { // three trips: SYN, its answer, data
		t.Errorf("the first data took %v", took)
	}
	fastest := time.Hour // a stall of the machine delays some transits, a wrong latency all of them
	for range 5 {
		fastest = min(fastest, transit(t, s, c, "pong"))
	}
	if fastest < 70*time.Millisecond || fastest > 400*time.Millisecond {
		t.Errorf("one way took %v", fastest)
	}
}

func TestWireLosesAndResendsInOrder(t *testing.T) {
	x := newTestWire(t, 0, 1)
	c := x.dial(t)
	s := x.accept(t)
	if took := transit(t, c, s, "first"); took < retransmitDelay-20*time.Millisecond {
		t.Errorf("a lost piece came after %v", took)
	}
	x.mu.Lock()
	x.loss = 0.5
	x.mu.Unlock()
	var want []byte
	for i := range 50 {
		piece := slices.Repeat([]byte{byte(i)}, 100)
		want = append(want, piece...)
		send(t, c, string(piece))
	}
	expect(t, s, string(want))
}

func TestWireDatagrams(t *testing.T) {
	x := newTestWire(t, 0, 0)
	open := func() *net.UDPConn {
		c, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { closeQuietly(c) })
		return c
	}
	server, client := open(), open()
	sender := func(a *net.UDPAddr) *Member {
		if a.Port == client.LocalAddr().(*net.UDPAddr).Port {
			return x.a
		}
		return nil
	}
	if err := x.udp(x.b, x.front, server.LocalAddr().String(), sender); err != nil {
		t.Fatal(err)
	}
	front, err := net.ResolveUDPAddr("udp", x.front)
	if err != nil {
		t.Fatal(err)
	}
	say := func(text string) {
		if _, err := client.WriteTo([]byte(text), front); err != nil {
			t.Fatal(err)
		}
	}
	say("one")
	expect(t, server, "one")
	x.cutOff(x.b, x.a) // the other way
	say("two")
	expect(t, server, "two")
	x.cutOff(x.a, x.b)
	say("lost")
	expectSilence(t, server)
	x.heal()
	expectSilence(t, server) // datagrams are not retransmitted
	say("three")
	expect(t, server, "three")
	x.mu.Lock()
	x.loss, x.latency = 1, 0
	x.mu.Unlock()
	say("lost")
	expectSilence(t, server)
	x.mu.Lock()
	x.loss, x.latency = 0, 100*time.Millisecond
	x.mu.Unlock()
	begun := time.Now()
	say("late")
	expect(t, server, "late")
	if took := time.Since(begun); took < 80*time.Millisecond {
		t.Errorf("it took %v", took)
	}
}

func TestCallerOfAConnection(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	dialled, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer dialled.Close()
	c, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	s := &Sandbox{Members: []*Member{{ID: "m1"}, {ID: "m2"}}}
	if m := s.caller(c); m != nil {
		t.Errorf("%s has dialled without a process", m.ID)
	}
	s.Members[1].pid.Store(int64(os.Getpid()))
	if m := s.caller(c); m != s.Members[1] {
		t.Errorf("the caller is %v, not m2", m)
	}
	s.Members[1].pid.Store(0)
	s.Members[0].pid.Store(int64(os.Getppid())) // then this process is its node
	if m := s.caller(c); m != s.Members[0] {
		t.Errorf("the caller is %v, not m1", m)
	}
}

// TestWireMute: a muted node receives nothing on its open connections, but can still send, and receives on new ones.
func TestWireMute(t *testing.T) {
	x := newTestWire(t, 0, 0)
	port, err := FreePort()
	if err != nil {
		t.Fatal(err)
	}
	manager := x.dial(t)
	managerEnd := x.accept(t)
	x.front = loopbackAddress(port)
	if err := x.tcp(x.b, true, x.front, x.server.Addr().String()); err != nil {
		t.Fatal(err)
	}
	old := x.dial(t)
	oldEnd := x.accept(t)
	x.mute(x.b, time.Now())
	send(t, old, "lost")
	expectSilence(t, oldEnd)
	send(t, oldEnd, "out")
	expect(t, old, "out")
	send(t, manager, "raft")
	expect(t, managerEnd, "raft")
	send(t, x.dial(t), "new")
	expect(t, x.accept(t), "new")
}
