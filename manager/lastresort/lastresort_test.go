package lastresort

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"roundtable/chain"
	"roundtable/internal/panics"
	"roundtable/node/nodeapi"
)

func expectProblem(t *testing.T, s *Switch, want string) {
	t.Helper()
	if got := s.published.Load().problem; !strings.Contains(got, want) || want == "" && got != "" {
		t.Errorf("the problem is %q, want %q", got, want)
	}
}

func TestItIsSentAfterTheLastAllowedRoundAndAgainOnlyAfterAsMany(t *testing.T) {
	inWorld(t, func(w *world) {
		s := w.start(w.api(), w.api())
		w.produce(allButUs)
		w.passWindows(rounds - 1)
		w.expectSent(0)
		if r := s.published.Load(); r.missed != rounds-1 {
			t.Errorf("%+v", r)
		}
		w.passWindows(1)
		w.expectSent(1)

		w.passWindows(2 * rounds) // still scheduled, but unregistered
		w.expectSent(1)
		if r := s.published.Load(); r.sent != 1 || r.sentAt.IsZero() || r.problem != "" {
			t.Errorf("%+v", r)
		}

		w.set(func() { w.registered = true })
		w.passWindows(rounds - 1)
		w.expectSent(1)
		if r := s.published.Load(); !r.sentAt.IsZero() {
			t.Errorf("the alert outlasts the new registration: %+v", r)
		}
		w.passWindows(1)
		w.expectSent(2)
	})
}

func TestARegistrationBetweenTwoLooksIsRespected(t *testing.T) {
	inWorld(t, func(w *world) {
		w.start(w.api())
		w.produce(allButUs)
		w.passWindows(rounds - 1)
		for range 2 * round / time.Second {
			time.Sleep(time.Second)
			w.set(func() { w.registered = true })
		}
		w.expectSent(1)
	})
}

func TestWhatIsNotAMissedRound(t *testing.T) {
	failWith := func(alter func(*nodeapi.Info) error) func(*world, *fakeAPI) {
		return func(_ *world, a *fakeAPI) { a.alter = alter }
	}
	for name, test := range map[string]struct {
		change  func(*world, *fakeAPI) // applied when the producer stops
		problem string
	}{
		"producing": {func(w *world, _ *fakeAPI) { w.produces = everybody }, ""},
		"one block a window": {func(w *world, _ *fakeAPI) {
			w.produces = func(p string, s chain.Slot) bool { return p != "bp" || s == s.WindowFirst() }
		}, ""},
		"every third round": {func(w *world, _ *fakeAPI) {
			w.produces = func(p string, s chain.Slot) bool { return p != "bp" || s.Window()/21%rounds == 0 }
		}, ""},
		"not scheduled":      {func(w *world, _ *fakeAPI) { w.schedule[7] = "another" }, ""},
		"not registered":     {func(w *world, _ *fakeAPI) { w.registered = false }, ""},
		"a fork without us":  {func(w *world, _ *fakeAPI) { w.stuckAt = uint32(len(w.blocks)) }, ""},
		"a halted chain":     {func(w *world, _ *fakeAPI) { w.produces = nobody }, "the chain has stopped"},
		"an API that's down": {failWith(func(*nodeapi.Info) error { return errors.New("no route") }), "api0: no route"},
		"another chain":      {failWith(func(i *nodeapi.Info) error { i.ChainID = "cd"; return nil }), `the chain "cd"`},
		"a stale API": {failWith(func(i *nodeapi.Info) error {
			i.HeadTime.Time = i.HeadTime.Add(-time.Minute)
			return nil
		}), "it is behind"},
		"a head in the future": {failWith(func(i *nodeapi.Info) error {
			i.HeadTime.Time = i.HeadTime.Add(time.Hour)
			return nil
		}), "ahead of this machine's clock"},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				a := w.api()
				s := w.start(a)
				w.set(func() { w.produces = allButUs; test.change(w, a) })
				time.Sleep(4 * rounds * round)
				w.expectSent(0)
				expectProblem(t, s, test.problem)
			})
		})
	}
}

func TestTheCountStartsAgain(t *testing.T) {
	for name, interrupt := range map[string]func(*world, *fakeAPI){
		"after a halt": func(w *world, _ *fakeAPI) {
			w.produce(nobody)
			time.Sleep(5 * round)
			w.produce(allButUs)
		},
		"after a new schedule": func(w *world, _ *fakeAPI) {
			w.set(func() { w.version++; slices.Reverse(w.schedule) })
		},
		"after a time without a view": func(w *world, a *fakeAPI) {
			w.set(func() { a.alter = func(*nodeapi.Info) error { return errors.New("down") } })
			time.Sleep(maxObservationGap + pollInterval)
			w.set(func() { a.alter = nil })
		},
		"after another member sent it": func(w *world, _ *fakeAPI) {
			w.set(func() { w.registered = false })
			time.Sleep(2 * pollInterval)
			w.set(func() { w.registered = true })
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				a := w.api()
				w.start(a)
				w.produce(allButUs)
				w.passWindows(rounds - 1)
				interrupt(w, a)
				w.passWindows(rounds - 1)
				w.expectSent(0)
				w.passWindows(1)
				w.expectSent(1)
			})
		})
	}
}

func TestAShortHaltOfASmallChainIsNotOurFault(t *testing.T) {
	inWorld(t, func(w *world) {
		w.set(func() { w.schedule = []string{"bp", "other"} })
		s := w.start(w.api())
		time.Sleep(time.Minute) // to the start of our window
		w.produce(allButUs)
		time.Sleep(9 * time.Second)
		w.produce(nobody)
		time.Sleep(21 * time.Second) // two windows of ours, and nobody produces between them
		w.produce(allButUs)
		time.Sleep(5 * time.Second)
		if r := s.published.Load(); r.missed != 1 {
			t.Errorf("%+v", r)
		}
	})
}

func TestARecoveryThatIsNotFinalYetPreventsIt(t *testing.T) {
	for recovers, want := range map[bool]int{true: 0, false: 1} {
		inWorld(t, func(w *world) {
			w.set(func() { w.lag = 330 }) // as before Savanna: more than a round
			w.start(w.api())
			w.produce(allButUs)
			w.passWindows(rounds)
			if recovers {
				w.produce(everybody)
			}
			w.passWindows(3)
			w.expectSent(want)
		})
	}
}

func TestAnAPIThatShowsOurBlocksOverrulesOneThatDoesNot(t *testing.T) {
	inWorld(t, func(w *world) {
		liar := &world{
			t: w.t, schedule: w.schedule, produces: allButUs, lag: 2, registered: true, account: w.account,
			executed: map[string]chain.Slot{},
		}
		w.start(liar.api(), w.api())
		w.passWindows(4 * rounds)
		w.expectSent(0)
		liar.expectSent(0)
	})
}

func TestOneWorkingAPISuffices(t *testing.T) {
	inWorld(t, func(w *world) {
		down, readOnly := w.api(), w.api()
		down.alter = func(*nodeapi.Info) error { return errors.New("down") }
		readOnly.refuse = errors.New("forbidden")
		s := w.start(down, readOnly, w.api())
		w.produce(allButUs)
		w.passWindows(rounds)
		w.expectSent(1)
		expectProblem(t, s, "")
	})
}

func TestARefusedTransactionIsSentUntilItIsAccepted(t *testing.T) {
	inWorld(t, func(w *world) {
		a := w.api()
		a.refuse = errors.New("no CPU")
		s := w.start(a)
		w.produce(allButUs)
		w.passWindows(rounds + 1)
		w.expectSent(0)
		expectProblem(t, s, "unregprod is due, but was not sent: api0: no CPU")
		w.set(func() { a.refuse = nil })
		time.Sleep(retryDelay)
		w.expectSent(1)
		expectProblem(t, s, "")
	})
}

func TestItIsNotSentAgainOnceTheProducerIsBack(t *testing.T) {
	const withSavanna, withoutSavanna = 2, 330
	for _, tc := range []struct {
		name     string
		lag      int
		produces func(string, chain.Slot) bool
		want     int
	}{
		{"it stays down", withoutSavanna, allButUs, 1},
		{"it is back, with Savanna", withSavanna, everybody, 0},
		{"it is back, without Savanna", withoutSavanna, everybody, 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.set(func() { w.lag = tc.lag })
				a := w.api()
				a.refuse = errors.New("503")
				w.start(a)
				w.produce(allButUs)
				w.passWindows(rounds + 2)
				var nextWindow chain.Slot
				var tried int
				w.set(func() {
					tried = len(a.sent)
					nextWindow, _ = (w.slot.WindowLast() + 1).Next(w.schedule, func(p string) bool { return p == "bp" })
				})
				if tried == 0 {
					t.Fatal("no transaction was refused")
				}
				w.produce(tc.produces)
				time.Sleep(time.Until(time.UnixMilli(nextWindow.UnixMilli())) + time.Second)
				w.set(func() { a.refuse = nil })
				w.passWindows(2)
				w.expectSent(tc.want)
			})
		})
	}
}

func TestALostTransactionIsRepeatedUnchanged(t *testing.T) {
	inWorld(t, func(w *world) {
		a := w.api()
		a.drops = true
		w.start(a)
		w.produce(allButUs)
		w.passWindows(rounds)
		time.Sleep(txLifetime / 2)
		w.set(func() { a.drops = false })
		time.Sleep(2 * pollInterval)
		w.expectSent(1)
		if first, last := a.sent[0], a.sent[len(a.sent)-1]; len(a.sent) < 2 || first.Packed != last.Packed {
			t.Errorf("%d were sent, from %v to %v", len(a.sent), first, last)
		}
	})
}

func TestAKeyThatCanDoMoreIsRefusedInAdvance(t *testing.T) {
	const link = `{"account":"eosio","action":"unregprod"}`
	for want, account := range map[string]func(*world) string{
		"is not linked": func(w *world) string { return w.accountWith("", "") },
		`also send "eosio::regproducer"`: func(w *world) string {
			return w.accountWith(link+`,{"account":"eosio","action":"regproducer"}`, "")
		},
		`also send "eosio::"`: func(w *world) string { return w.accountWith(`{"account":"eosio"}`, "") },
		`as "pay"`: func(w *world) string {
			return w.accountWith(link, `,{"perm_name":"pay","parent":"active","required_auth":`+w.authority()+
				`,"linked_actions":[{"account":"eosio.token","action":"transfer"}]}`)
		},
		`controls the permission "child"`: func(w *world) string {
			return w.accountWith(link, `,{"perm_name":"child","parent":"unreg"}`)
		},
		`controls the permission "deputy"`: func(w *world) string {
			return w.accountWith(link, `,{"perm_name":"deputy","parent":"active","required_auth":
				{"accounts":[{"permission":{"actor":"bp","permission":"unreg"}}]}}`)
		},
		"a key of bp@active": func(w *world) string {
			return strings.Replace(w.account, `"parent":"owner"`, `"required_auth":`+w.authority(), 1)
		},
	} {
		inWorld(t, func(w *world) {
			good := w.account
			w.account = account(w)
			s := w.start(w.api())
			expectProblem(t, s, want)
			w.produce(allButUs)
			w.passWindows(rounds + 1)
			w.expectSent(0)
			w.set(func() { w.account = good })
			time.Sleep(2 * retryDelay)
			w.expectSent(1)
		})
	}
}

func TestOffItDoesAndShowsNothing(t *testing.T) {
	s := New(Config{})
	s.Run(t.Context())
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(s.Extension().Metrics)
	if families, err := registry.Gather(); err != nil || len(families) > 0 {
		t.Error(families, err)
	}
}

func TestACallThatPanicsHasNotSucceeded(t *testing.T) {
	var recovered any
	ctx := panics.WithHandler(t.Context(), func(value any, _ []byte) { recovered = value })
	errs := forEachWatcher(ctx, []*watcher{{}}, func(context.Context, *watcher) error { panic("bug") })
	if recovered != "bug" || !errors.Is(errs[0], errPanicked) {
		t.Errorf("recovered %v, errors %v", recovered, errs)
	}
}
