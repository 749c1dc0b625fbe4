package manager

import (
	"errors"
	"testing"
	"time"
)

func TestWhenThePeersOfARelayAreBack(t *testing.T) {
	type period struct {
		length    time.Duration
		connected []string
		err       error
	}
	both, seed := []string{"seed", "producer"}, []string{"seed"}
	withProducer, withoutProducer := period{time.Minute, both, nil}, period{time.Minute, seed, nil}
	justLost := period{2 * time.Second, seed, nil}
	unlisted := period{time.Minute, nil, errors.New("no answer")}
	for name, tc := range map[string]struct {
		before []period // the stop
		after  period
		want   time.Duration
	}{
		"a new manager knows no peers":     {nil, withProducer, peerReconnectTimeout},
		"all are connected":                {[]period{withProducer}, withProducer, 0},
		"the producer is missing":          {[]period{withProducer}, withoutProducer, peerReconnectTimeout},
		"it was lost just before the stop": {[]period{withProducer, justLost}, withoutProducer, peerReconnectTimeout},
		"it left long before the stop":     {[]period{withProducer, withoutProducer}, withoutProducer, 0},
		"listing fails after the stop":     {[]period{withProducer}, unlisted, peerReconnectTimeout},
		"listing had failed before the stop": {[]period{withoutProducer, unlisted}, withoutProducer,
			peerReconnectTimeout},
	} {
		var watch reconnectWatch
		now := time.Now()
		pass := func(p period) (waited time.Duration) {
			for range p.length / time.Second {
				now = now.Add(time.Second)
				watch.tick(now)
				if !watch.observe(now, p.connected, p.err) {
					waited += time.Second
				}
			}
			return waited
		}
		for _, p := range tc.before {
			pass(p)
		}
		watch.interrupt(true)
		if got := pass(tc.after); got != tc.want {
			t.Errorf("%s: got a wait of %s, want %s", name, got, tc.want)
		}
	}
}

func TestAnOutagePausesTheWaitForPeersAndAHaltRestartsIt(t *testing.T) {
	const served, outage = 10 * time.Second, time.Minute
	for halted, want := range map[bool]time.Duration{false: peerReconnectTimeout - served, true: peerReconnectTimeout} {
		var watch reconnectWatch
		began := time.Now()
		watch.tick(began)
		watch.tick(began.Add(served))
		watch.interrupt(halted)
		var got time.Duration
		for ; got <= peerReconnectTimeout; got += time.Second {
			now := began.Add(served + outage + got)
			watch.tick(now)
			if watch.observe(now, nil, nil) {
				break
			}
		}
		if got != want {
			t.Errorf("halted=%t: got a wait of %s after the outage, want %s", halted, got, want)
		}
	}
}
