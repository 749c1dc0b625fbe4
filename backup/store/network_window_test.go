package store

import (
	"net/http/httptest"
	"testing"
	"time"
)

// TestWindowFollowsTheLine sends a whole window in each round trip, over a line with an endless buffer that changes.
func TestWindowFollowsTheLine(t *testing.T) {
	w := window{floor: new(floor)}
	f := flow{at: time.Now(), segment: 1448}
	for _, line := range []struct {
		rate float64 // bytes per second
		rtt  time.Duration
	}{
		{15e6, 100 * time.Millisecond}, {1e6, 100 * time.Millisecond}, {1e6, 300 * time.Millisecond},
		{100e6, 20 * time.Millisecond},
	} {
		play := func(d time.Duration) (rate float64, queue time.Duration) {
			from := f
			for f.at.Sub(from.at) < d {
				f.minRTT, f.rtt = line.rtt, max(line.rtt, time.Duration(float64(w.size)/line.rate*1e9))
				f.at, f.bytes = f.at.Add(f.rtt), f.bytes+uint64(w.size)
				queue = max(queue, f.rtt-line.rtt)
				w.update(f)
			}
			return float64(f.bytes-from.bytes) / d.Seconds(), queue
		}
		play(3 * baseAge)
		if rate, queue := play(time.Hour); rate < 0.9*line.rate || queue > 2*queueTarget {
			t.Errorf("%+v: got %.0f B/s and a queue of %v, want 90%% and at most %v", line, rate, queue, 2*queueTarget)
		}
	}
}

func TestNoWindowWithoutRoundTrips(t *testing.T) {
	w := window{floor: new(floor)}
	if w.update(flow{at: time.Now(), segment: 1448}); w.size != 0 {
		t.Errorf("got a window of %d bytes, want no limit", w.size)
	}
}

// TestWindowIgnoresDelaysThatItDoesNotCause uses a line of 10 MB/s and 100 ms.
func TestWindowIgnoresDelaysThatItDoesNotCause(t *testing.T) {
	const rate, rtt = 10e6, 100 * time.Millisecond
	for name, disturb := range map[string]func(round int) (delay time.Duration, paused bool){
		"other traffic": func(int) (time.Duration, bool) { return 60 * time.Millisecond, false },
		"a slow first byte": func(round int) (time.Duration, bool) {
			if round%20 == 19 {
				return 2 * rtt, true
			}
			return 0, false
		},
	} {
		w := window{floor: new(floor)}
		start := time.Now()
		f := flow{at: start, segment: 1448, minRTT: rtt}
		for round := range 10_000 {
			delay, paused := disturb(round)
			f.rtt = max(rtt+delay, time.Duration(float64(w.size)/rate*1e9))
			if f.at = f.at.Add(f.rtt); !paused {
				f.bytes += uint64(w.size)
			}
			w.update(f)
		}
		if got := float64(f.bytes) / f.at.Sub(start).Seconds(); got < 0.75*rate {
			t.Errorf("%s: got %.0f B/s, want at least 75%% of %.0f", name, got, rate)
		}
	}
}

func TestALongDelayDoesNotStarveATransfer(t *testing.T) {
	const rate, rtt = 10e6, 30 * time.Millisecond
	w := window{floor: new(floor)}
	f := flow{at: time.Now(), segment: 1448, minRTT: rtt}
	for _, delay := range []time.Duration{0, 300 * time.Millisecond, 0} {
		from := f
		var queue time.Duration // the longest, once the window has adapted
		for f.at.Sub(from.at) < 10*time.Minute {
			f.rtt = max(rtt+delay, time.Duration(float64(w.size)/rate*1e9))
			if f.at.Sub(from.at) > 4*baseAge {
				queue = max(queue, f.rtt-rtt-delay)
			}
			f.at, f.bytes = f.at.Add(f.rtt), f.bytes+uint64(w.size)
			w.update(f)
		}
		got := float64(f.bytes-from.bytes) / f.at.Sub(from.at).Seconds()
		if got < rate/3 || queue > max(2*queueTarget, delay/2) {
			t.Errorf("delay %v: got %.0f B/s and a queue of %v, want a third of the line and a short queue", delay, got, queue)
		}
		if got, want := w.floor.yielding(f.at), delay > 0; got != want {
			t.Errorf("delay %v: yielding = %v, want %v", delay, got, want)
		}
	}
}

func TestALimitReplacesTheWindowInItsDirection(t *testing.T) {
	server := httptest.NewServer(nil)
	defer server.Close()
	limited := transport{limits: NewLimits(0, 1<<20)}
	conn, err := limited.dial(t.Context(), "tcp", server.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if c, ok := conn.(*yieldingConn); !ok || c.up.floor == nil || c.down.floor != nil {
		t.Errorf("got %+v, want a window only for uploads", conn)
	}
}

func TestASlowerLineGetsNoLastingQueue(t *testing.T) {
	const rtt, harmful = 30 * time.Millisecond, 240 * time.Millisecond
	w := window{floor: new(floor)}
	f := flow{at: time.Now(), segment: 1448, minRTT: rtt}
	for _, rate := range []float64{12e6, 4e6, 12e6, 2.5e6} {
		var harmed time.Duration
		for from := f.at; f.at.Sub(from) < time.Minute; w.update(f) {
			if f.rtt = max(rtt, time.Duration(float64(w.size)/rate*1e9)); f.rtt > harmful {
				harmed += f.rtt
			}
			f.at, f.bytes = f.at.Add(f.rtt), f.bytes+uint64(w.size)
		}
		if harmed > time.Second {
			t.Errorf("at %.0f B/s: got a round trip above %v for %v, want at most a second", rate, harmful, harmed)
		}
	}
}
