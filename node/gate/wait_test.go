package gate

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/chain"
)

const testPatience = 1200 * time.Millisecond

// scene is a gate in virtual time whose lease ends at base, and whose node has announced the slot after it.
type scene struct {
	*fakeNode
	signer   *keys
	shutDown context.CancelFunc
	hungUp   atomic.Bool

	ctx    context.Context //nolint:containedctx // Serve's, for the requests
	reason chan string     // of the answer to request; "" for a signature
}

func play(t *testing.T, change func(*Config), test func(*testing.T, *scene)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // the pipe's reader ends at its next look
		s := &scene{signer: newKeys(t, devPrivate), reason: make(chan string, 1)}
		s.ctx, s.shutDown = context.WithCancel(t.Context())
		g := newGate(t, func(c *Config) {
			c.Signer, c.Patience = s.signer, testPatience
			if change != nil {
				change(c)
			}
		})
		g.awaitData = func(int) { time.Sleep(100 * time.Millisecond) } // waiting for a real pipe would stop the clock
		s.fakeNode = openNode(t, g)
		s.g.Permit(Permit{1, base - 1, base})
		s.announce(7, base+1)
		test(t, s)
	})
}

// request sends a request and returns once it waits or is answered.
func (s *scene) request(digest string) {
	q := request{run: s.g.Status().Run, digest: digestOf(digest), key: public(s.t, devPublic), hungUp: func() error {
		if s.hungUp.Load() {
			return errHungUp
		}
		return nil
	}}
	go func() {
		s.g.await(s.ctx, &q)
		_, _, err := s.g.sign(s.ctx, q)
		var r Refusal
		errors.As(err, &r)
		s.reason <- r.Reason
	}()
	synctest.Wait()
}

// answered checks the answer to the request, and that it takes this long from now on.
func (s *scene) answered(reason string, after time.Duration) {
	s.t.Helper()
	began := time.Now()
	if got := <-s.reason; got != reason || time.Since(began) != after {
		s.t.Errorf("answered %q after %s, want %q after %s", got, time.Since(began), reason, after)
	}
}

func happened(event <-chan struct{}) bool {
	select {
	case <-event:
		return true
	default:
		return false
	}
}

func TestRequestWaitsForTheExtension(t *testing.T) {
	play(t, nil, func(t *testing.T, s *scene) {
		event := s.g.Events()
		s.request("a")
		if st := s.g.Status(); st.Wanted != base+1 || !happened(event) {
			t.Errorf("wanted slot %d, event %v", st.Wanted, happened(event))
		}
		event = s.g.Events()
		time.Sleep(testPatience - time.Millisecond)
		if st := s.g.Status(); st.Highest != 0 || len(s.signer.asked) != 0 || s.g.LastRefusal().Reason != "" || happened(event) {
			t.Errorf("the waiting request left traces: %+v", st)
		}
		s.g.Permit(Permit{1, base - 1, base + 1})
		s.answered("", 0)
		if w := s.g.Metrics().WaitSeconds; w.Count != 1 || w.Sum != testPatience-time.Millisecond {
			t.Errorf("waits: %+v", w)
		}
	})
}

// TestWaitingRequestIsCheckedAgain changes the world under a waiting request. The extension, if it comes, comes too late.
func TestWaitingRequestIsCheckedAgain(t *testing.T) {
	extend := func(s *scene) { s.g.Permit(Permit{1, base - 1, base + 9}) }
	for name, c := range map[string]struct {
		change func(*scene)
		reason string
		after  time.Duration
	}{
		"no extension":          {func(*scene) {}, ReasonOutOfRange, testPatience},
		"a range that is short": {func(s *scene) { s.g.Permit(Permit{2, base, base}) }, ReasonOutOfRange, testPatience},
		"a range beyond":        {func(s *scene) { s.g.Permit(Permit{2, base + 2, base + 3}) }, ReasonOutOfRange, 0},
		"close":                 {func(s *scene) { s.g.Close(1) }, ReasonClosed, 0},
		"close, extension":      {func(s *scene) { s.g.Close(1); extend(s) }, ReasonClosed, 0},
		"seal":                  {func(s *scene) { s.g.Seal("an alarm") }, ReasonSealed, 0},
		"lost permit":           {func(s *scene) { s.g.Permit(Permit{}) }, ReasonNoLease, 0},
		"shutdown":              {func(s *scene) { s.shutDown() }, ReasonOutOfRange, 0},
		"abandoned":             {func(s *scene) { s.hungUp.Store(true) }, ReasonOutOfRange, recheckInterval},
		"abandoned, extension":  {func(s *scene) { s.hungUp.Store(true); extend(s) }, ReasonClientGone, 0},
		"aborted, extension":    {func(s *scene) { s.say(abortLine()); extend(s) }, ReasonStaleLine, 0},
		"next block, extension": {func(s *scene) { s.announce(7, base+2); extend(s) }, ReasonStaleLine, 0},
		"restart, extension":    {func(s *scene) { openNode(s.t, s.g).announce(7, base+1); extend(s) }, ReasonStaleLine, 0},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, nil, func(t *testing.T, s *scene) {
				s.request("a")
				c.change(s)
				s.answered(c.reason, c.after)
				if last := s.g.Close(1); last.Slot != 0 || len(s.signer.asked) != 0 {
					t.Errorf("recorded %+v, and asked the signer for %v", last, s.signer.asked)
				}
			})
		})
	}
}

func TestOnlyAMissingExtensionIsWaitedFor(t *testing.T) {
	for name, c := range map[string]struct {
		config func(*Config)
		before func(*scene)
		reason string
	}{
		"no patience":   {func(c *Config) { c.Patience = 0 }, func(*scene) {}, ReasonOutOfRange},
		"in range":      {nil, func(s *scene) { s.announce(7, base) }, ""},
		"below First":   {nil, func(s *scene) { s.announce(7, base-2) }, ReasonOutOfRange},
		"no lease":      {nil, func(s *scene) { s.g.Permit(Permit{}) }, ReasonNoLease},
		"closed":        {nil, func(s *scene) { s.g.Close(1) }, ReasonClosed},
		"too far ahead": {nil, func(s *scene) { s.announce(7, base+13) }, ReasonTooFarAhead},
		"wrong digest":  {func(c *Config) { c.Savanna = func() bool { return true } }, func(*scene) {}, ReasonDigestMismatch},
		"abandoned":     {nil, func(s *scene) { s.hungUp.Store(true) }, ReasonOutOfRange},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, c.config, func(t *testing.T, s *scene) {
				c.before(s)
				s.request("a")
				s.answered(c.reason, 0)
				if wanted, waits := s.g.Status().Wanted, s.g.Metrics().WaitSeconds.Count; wanted != 0 || waits != 0 {
					t.Errorf("wanted slot %d, %d waits", wanted, waits)
				}
			})
		})
	}
}

// TestWaitOnTheSocket: a real connection waits, is given up by nodeos, and does not keep the next one from its turn.
func TestWaitOnTheSocket(t *testing.T) {
	signed := make(chan time.Time, 1)
	g := newGate(t, func(c *Config) { c.Patience, c.OnSigned = time.Hour, func(Signed) { signed <- time.Now() } })
	n, stop := openNode(t, g), serveGate(t, g)
	g.Permit(Permit{1, base, base})
	waiting := func(slot chain.Slot) io.ReadCloser {
		n.announce(7, slot)
		c := dial(t, g)
		t.Cleanup(func() { _ = c.Close() })
		if _, err := io.WriteString(c, nodeosRequest(g.cfg.Socket, digestOf("a"), devPublic)); err != nil {
			t.Fatal(err)
		}
		for changed := g.Events(); g.Status().Wanted != slot; changed = g.Events() {
			select {
			case <-changed:
			case <-time.After(10 * time.Second):
				t.Fatalf("no request waits for slot %d", slot)
			}
		}
		return c
	}
	_ = waiting(base + 1).Close()
	second := waiting(base + 2)
	time.Sleep(recheckInterval)
	extended := time.Now()
	g.Permit(Permit{1, base, base + 2})
	if status, body := readAnswer(t, second); status != http.StatusCreated {
		t.Errorf("got status %d with %s, want %d", status, body, http.StatusCreated)
	}
	waiting(base + 3)
	stop()
	if _, recorded := g.Record(base + 1); recorded || g.Status().Highest != base+2 {
		t.Errorf("a request that did not get its extension was recorded: %+v", g.Status())
	}
	if m := g.Metrics(); m.WaitSeconds.Count != 3 || m.SignSeconds.Count != 1 {
		t.Fatalf("%d waits, %d signatures", m.WaitSeconds.Count, m.SignSeconds.Count)
	}
	if latency, most := g.Metrics().SignSeconds.Sum, (<-signed).Sub(extended); latency > most {
		t.Errorf("the latency of %s includes the wait: the signature came %s after the extension", latency, most)
	}
}

func TestSignerFailureIsReportedWhenItHappens(t *testing.T) {
	for name, c := range map[string]struct {
		takes    time.Duration
		err      error
		reported time.Duration // 0: never
		reason   string
	}{
		"in time": {signerDeadline - time.Millisecond, nil, 0, ""},
		"late":    {2 * signerDeadline, nil, signerDeadline, ""},
		"fails":   {2 * time.Millisecond, errors.New("locked"), 2 * time.Millisecond, ReasonSignerError},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, nil, func(t *testing.T, s *scene) {
				s.signer.hook = func(context.Context, [32]byte) (string, error) { time.Sleep(c.takes); return "", c.err }
				s.request("a")
				time.Sleep(time.Second) // a wait is not the signer's time
				s.g.Permit(Permit{1, base - 1, base + 1})
				synctest.Wait()
				began, want := time.Now(), chain.Slot(0)
				if c.reported != 0 {
					<-s.g.Events()
					if got := s.g.Status().SignerFailed; got != base+1 || time.Since(began) != c.reported {
						t.Errorf("slot %d was reported after %s", got, time.Since(began))
					}
					want = base + 1
				}
				s.answered(c.reason, c.takes-c.reported)
				time.Sleep(time.Second)
				if got := s.g.Status().SignerFailed; got != want {
					t.Errorf("the signer failed for slot %d, want %d", got, want)
				}
			})
		})
	}
}
