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
		"a new manager knows no peers":       {nil, withProducer, reconnectTime},
		"all are connected":                  {[]period{withProducer}, withProducer, 0},
		"the producer is missing":            {[]period{withProducer}, withoutProducer, reconnectTime},
		"it was lost just before the stop":   {[]period{withProducer, justLost}, withoutProducer, reconnectTime},
		"it left long before the stop":       {[]period{withProducer, withoutProducer}, withoutProducer, 0},
		"listing fails after the stop":       {[]period{withProducer}, unlisted, reconnectTime},
		"listing had failed before the stop": {[]period{withoutProducer, unlisted}, withoutProducer, reconnectTime},
	} {
		var watch returnWatch
		now := time.Now()
		pass := func(p period) (waited time.Duration) {
			for range p.length / time.Second {
				now = now.Add(time.Second)
				watch.resume(now)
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

func TestOnlyAHaltProlongsTheWaitForPeers(t *testing.T) {
	for halted, want := range map[bool]bool{false: true, true: false} {
		var watch returnWatch
		began := time.Now()
		watch.resume(began)
		watch.interrupt(halted)
		watch.resume(began.Add(reconnectTime / 2))
		if got := watch.observe(began.Add(reconnectTime), nil, nil); got != want {
			t.Errorf("halted=%t: got returned=%t, want %t", halted, got, want)
		}
	}
}
