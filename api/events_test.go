package api

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster/control"
	"roundtable/fsm"
)

// pipes is an in-memory listener for virtual time. A write blocks until it is read.
type pipes struct {
	conns chan net.Conn
	done  chan struct{}
}

func newPipes() *pipes { return &pipes{make(chan net.Conn), make(chan struct{})} }

func (p *pipes) Accept() (net.Conn, error) {
	select {
	case c := <-p.conns:
		return c, nil
	case <-p.done:
		return nil, net.ErrClosed
	}
}

func (p *pipes) Close() error {
	close(p.done)
	return nil
}

func (p *pipes) Addr() net.Addr { return &net.UnixAddr{Name: "pipe", Net: "unix"} }

func (p *pipes) dial(context.Context, string, string) (net.Conn, error) {
	a, b := net.Pipe()
	p.conns <- b
	return a, nil
}

// serve serves over pipes until the test ends.
func serve(t *testing.T, s *Server) *http.Client {
	l := newPipes()
	ctx, stop := context.WithCancel(context.Background())
	served := make(chan error, 1)
	go func() { served <- s.Serve(ctx, l) }()
	client := &http.Client{Transport: &http.Transport{DialContext: l.dial, DisableKeepAlives: true}}
	t.Cleanup(func() {
		stop()
		if err := <-served; err != nil {
			t.Error(err)
		}
	})
	return client
}

// sse is one event as a client reads it.
type sse struct{ id, kind, data string }

// subscription reads a stream.
type subscription struct {
	t    *testing.T
	resp *http.Response
	read *bufio.Scanner
}

func subscribe(t *testing.T, c *http.Client, path string, headers ...string) *subscription {
	t.Helper()
	req, err := http.NewRequest(http.MethodGet, "http://localhost"+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i+1 < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	resp, err := c.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { resp.Body.Close() })
	if resp.StatusCode != http.StatusOK || resp.Header.Get("Content-Type") != "text/event-stream" {
		b, _ := io.ReadAll(resp.Body)
		t.Fatalf("%d %v %s", resp.StatusCode, resp.Header, b)
	}
	read := bufio.NewScanner(resp.Body)
	read.Buffer(nil, 1<<20)
	return &subscription{t, resp, read}
}

// next returns the next event or comment, skipping alerts; ok is false at the end of the stream.
func (s *subscription) next() (e sse, ok bool) {
	for e, ok = s.any(); ok && e.kind == "alerts"; {
		e, ok = s.any()
	}
	return e, ok
}

func (s *subscription) any() (e sse, ok bool) {
	for s.read.Scan() {
		name, value, _ := strings.Cut(s.read.Text(), ": ")
		switch name {
		case "id":
			e.id = value
		case "event":
			e.kind = value
		case "data", "":
			if e.data = value; value == "" {
				if e.kind != "" {
					return e, true
				}
				e = sse{}
				continue // the end of the opening lines
			}
			if name == "" {
				return sse{kind: "comment", data: value}, true
			}
			for s.read.Scan() && s.read.Text() != "" {
				s.t.Errorf("more in an event: %q", s.read.Text())
			}
			return e, true
		}
	}
	return sse{}, false
}

// want reads an event of a kind into v.
func (s *subscription) want(kind string, v any) sse {
	s.t.Helper()
	e, ok := s.next()
	if !ok || e.kind != kind {
		s.t.Fatalf("%+v %v, want %s", e, ok, kind)
	}
	if v != nil {
		if err := json.Unmarshal([]byte(e.data), v); err != nil {
			s.t.Fatalf("%v in %s", err, e.data)
		}
	}
	return e
}

func TestEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		ended := w.start(t)
		w.apply(t, fsm.FinishOperation{ID: ended, Outcome: fsm.Canceled})
		client := serve(t, w.server(t))
		stream := subscribe(t, client, "/cluster/events")

		// The stream starts with the current state, without ended operations.
		var l wire.Lease
		if e := stream.want("lease", &l); l.Holder != "a" || l.Epoch != 1 || e.id != "" {
			t.Errorf("%+v", l)
		}
		// A change is sent immediately; a lease extension is not sent.
		start := time.Now()
		w.apply(t, fsm.Extend{Epoch: 1, Incarnation: strings.Repeat("a", 32), Last: slotNow + 5})
		index := w.apply(t, fsm.RaiseAlarm{Name: "test", Subject: "x", Text: "two\nlines"})
		var h wire.Event
		first := stream.want("history", &h)
		if h.Text != "two\nlines" || h.Index != index || first.id != fmt.Sprintf("%d.1", index) || time.Since(start) > 0 {
			t.Errorf("%+v %+v after %s", first, h, time.Since(start))
		}
		// An operation and its history event, then a release.
		id := w.start(t)
		var o wire.Operation
		if stream.want("history", &h); h.Kind != "operation.started" {
			t.Errorf("%+v", h)
		}
		if stream.want("operation", &o); o.ID != fmt.Sprint(id) || o.Step != fsm.StepValidate {
			t.Errorf("%+v", o)
		}
		w.apply(t, fsm.Release{Epoch: 1, Incarnation: strings.Repeat("a", 32), Signed: slotNow})
		if stream.want("history", &h); h.Kind != "lease.released" {
			t.Errorf("%+v", h)
		}
		if stream.want("lease", &l); !l.Released {
			t.Errorf("%+v", l)
		}
		// An idle stream gets keep-alives.
		start = time.Now()
		e, _ := stream.any()
		for ; e.kind == "alerts"; e, _ = stream.any() { // no member may sign now
			start = time.Now()
		}
		if e.kind != "comment" || time.Since(start) != keepAliveInterval {
			t.Errorf("%+v after %s", e, time.Since(start))
		}

		// A resumed stream neither skips nor repeats events.
		again := subscribe(t, client, "/cluster/events", "Last-Event-ID", first.id)
		if again.want("history", &h); h.Kind != "operation.started" {
			t.Errorf("%+v", h)
		}
		if e := again.want("history", &h); h.Kind != "lease.released" || e.id == "" {
			t.Errorf("%+v", h)
		}
		again.want("lease", nil)
		again.want("operation", nil) // it still runs

		// A bare index is the position after all its events.
		all := subscribe(t, client, "/cluster/events?since=0")
		state, _ := w.View()
		for i := range state.History {
			if all.want("history", &h); h.Index != state.History[i].Index {
				t.Errorf("line %d: %+v", i, h)
			}
		}
		since := subscribe(t, client, fmt.Sprintf("/cluster/events?since=%d", h.Index))
		since.want("lease", nil)
	})
}

func TestLeaseExtensionsDoNotSuppressKeepAlives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		stream := subscribe(t, serve(t, w.server(t)), "/cluster/events")
		stream.want("lease", nil)
		start := time.Now()
		time.AfterFunc(4*keepAliveInterval, func() { stream.resp.Body.Close() }) // in case no keep-alive arrives
		go func() {
			for last := slotNow + 5; time.Since(start) < 4*keepAliveInterval; last++ {
				w.apply(t, fsm.Extend{Epoch: 1, Incarnation: strings.Repeat("a", 32), Last: last})
				time.Sleep(2 * time.Second) // Now stands still, so faster extensions would raise an alert about the clock
			}
		}()
		for i := range 3 {
			if e, ok := stream.next(); !ok || e.kind != "comment" || time.Since(start) != time.Duration(i+1)*keepAliveInterval {
				t.Fatalf("%+v after %s", e, time.Since(start))
			}
		}
		time.Sleep(2 * keepAliveInterval)
	})
}

// Alerts are sent when one appears, escalates or ends, but not when only its text changes.
func TestAlertEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		s := w.server(t)
		start := time.Now()
		s.cfg.Now = func() time.Time { return now.Add(time.Since(start)) }
		state := *w.State
		state.Lease.Last += 1000
		state.Round.Skipped = state.Lease.Last // so that no window is overdue
		holder := w.Reports["a"]
		holder.Report.At = state.Lease.Last.UnixMilli() // or else a lease that long counts as granted by a wrong clock
		holder.Report.Signed.Slot = state.Lease.Last    // or else it has missed its slots
		w.change(func(w *world) {
			w.State = &state
			w.Reports["a"] = holder
		})
		stream := subscribe(t, serve(t, s), "/cluster/events")
		want := func(within time.Duration, codes ...string) {
			t.Helper()
			since := time.Now()
			for {
				e, ok := stream.any()
				if !ok {
					t.Fatal("the stream ended")
				}
				if e.kind != "alerts" {
					continue
				}
				var list []wire.Alert
				if err := json.Unmarshal([]byte(e.data), &list); err != nil {
					t.Fatal(err)
				}
				var got []string
				for _, a := range list {
					got = append(got, a.Severity+" "+a.Code+" "+a.Member)
				}
				if !slices.Equal(got, codes) || time.Since(since) > within {
					t.Errorf("%q after %s, want %q", got, time.Since(since), codes)
				}
				return
			}
		}
		want(0)
		w.change(func(w *world) { w.unfit("b", "its head is 9 slots behind") })
		want(2*time.Second, "info member_unfit b")
		go func() {
			for i := range 30 {
				time.Sleep(time.Second)
				w.change(func(w *world) { w.unfit("b", fmt.Sprintf("its head is %d slots behind", 10+i)) })
			}
		}()
		want(61*time.Second, "warning member_unfit b")
		w.change(func(w *world) { w.candidates[1] = control.Candidate{ID: "b", Fit: true} })
		want(2 * time.Second)
	})
}

func TestEventsReportAGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const historyLines = 512
		w := newWorld(t)
		for i := range 2 * historyLines {
			w.apply(t, fsm.RaiseAlarm{Name: "test", Subject: fmt.Sprint(i)})
		}
		state, _ := w.View()
		if len(state.History) != historyLines {
			t.Fatalf("the state keeps %d lines, not %d", len(state.History), historyLines)
		}
		oldest := state.History[0].Index
		client := serve(t, w.server(t))
		for since, want := range map[string]struct {
			gap   bool
			lines int
		}{
			"1.1": {true, historyLines}, "0": {true, historyLines}, fmt.Sprint(oldest): {true, historyLines - 1},
			fmt.Sprint(oldest + 1): {false, historyLines - 2},
		} {
			stream := subscribe(t, client, "/cluster/events?since="+since)
			if want.gap {
				var g wire.Gap
				if stream.want("gap", &g); g.Oldest != oldest {
					t.Errorf("%+v", g)
				}
			}
			for range want.lines {
				stream.want("history", nil)
			}
			stream.want("lease", nil)
		}
	})
}

func TestSlowReaderIsDisconnected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		s := w.server(t)
		client := serve(t, s)
		slow, quick := subscribe(t, client, "/cluster/events"), subscribe(t, client, "/cluster/events")
		quick.want("lease", nil)
		start := time.Now()
		for i := range 10 {
			w.apply(t, fsm.RaiseAlarm{Name: "test", Subject: fmt.Sprint(i), Text: strings.Repeat("x", 300)})
			quick.want("history", nil)
		}
		if took := time.Since(start); took > 0 {
			t.Errorf("the other client waited %s", took)
		}
		go func() {
			for _, ok := quick.next(); ok; {
				_, ok = quick.next()
			}
		}()
		time.Sleep(2 * streamWriteTimeout)
		s.streams.mu.Lock()
		left := s.streams.total
		s.streams.mu.Unlock()
		if left != 1 {
			t.Errorf("%d streams are left", left)
		}
		for {
			if _, ok := slow.next(); !ok {
				break
			}
		}
	})
}

func TestStreamLimitAndRevocation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		s, tokens := authServer(t, w)
		client := serve(t, s)
		state, _ := w.View()
		var list []*subscription
		for range maxStreamsPerClient {
			list = append(list, subscribe(t, client, "/cluster/events", "Authorization", "Bearer "+tokens[wire.Read]))
		}
		req, _ := http.NewRequest(http.MethodGet, "http://localhost/cluster/events", nil)
		req.Header.Set("Authorization", "Bearer "+tokens[wire.Read])
		resp, err := client.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != http.StatusTooManyRequests || s.Refused()[reasonStreams] != 1 {
			t.Errorf("%d, %v", resp.StatusCode, s.Refused())
		}
		for id, token := range state.Tokens {
			if token.Name == string(wire.Read) {
				w.apply(t, fsm.RemoveToken{ID: id})
			}
		}
		for _, stream := range list {
			for {
				if _, ok := stream.next(); !ok {
					break
				}
			}
		}
		synctest.Wait()
		s.streams.mu.Lock()
		defer s.streams.mu.Unlock()
		if s.streams.total != 0 || len(s.streams.perClient) != 0 {
			t.Errorf("%d streams are left, %v", s.streams.total, s.streams.perClient)
		}
	})
}
