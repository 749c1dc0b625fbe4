package action

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/fsm"
	"roundtable/internal/private"
	"roundtable/jobs/runner"
	"roundtable/node/nodeapi"
)

// inWorld runs a subtest in a new world.
func inWorld(t *testing.T, name string, f func(*testing.T, *world), edit ...func(*fsm.JobSpec)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { f(t, newWorld(t, edit...)) }) })
}

func (w *world) wantSigned(want int) {
	w.t.Helper()
	if got := len(slices.Compact(slices.Clone(w.sent))); got != want {
		w.t.Errorf("%d different transactions were sent, want %d", got, want)
	}
}

// failing returns a hook that fails the first n calls of a name.
func failing(name string, n int, err error) func(string) error {
	return func(call string) error {
		if call != name || n == 0 {
			return nil
		}
		n--
		return err
	}
}

func TestSuccessIsAnIrreversibleBlock(t *testing.T) {
	inWorld(t, "three firings", func(t *testing.T, w *world) {
		for range 3 {
			result := w.want(fsm.EndFinal, "")
			if len(w.blocks[result.Block-1]) != 1 || result.Block > w.head()-w.lag {
				t.Errorf("block %d is reversible or lacks the transaction; the head is %d", result.Block, w.head())
			}
			if got, want := result.BlockTime, w.timeOf(result.Block).UnixMilli(); got != want {
				t.Errorf("the block's time is %d, want %d", got, want)
			}
		}
		w.wantEffects(3)
		if n := w.calls["get_block"]; n > 0 {
			t.Errorf("the node decoded %d blocks", n)
		}
	})
	inWorld(t, "a fork drops it", func(_ *testing.T, w *world) {
		forks := 0
		w.before = func(string) error {
			if forks < 2 && len(slices.Concat(w.blocks...)) > 0 {
				forks++
				w.fork()
			}
			return nil
		}
		w.want(fsm.EndFinal, "")
		w.wantSigned(1)
		w.wantEffects(1)
	})
	inWorld(t, "irreversible long after its expiry", func(_ *testing.T, w *world) {
		time.Sleep(5 * time.Minute)
		w.lag = 330
		w.want(fsm.EndFinal, "")
		w.wantEffects(1)
	})
	inWorld(t, "a receipt that was not executed", func(_ *testing.T, w *world) {
		w.status = "hard_fail"
		w.want(fsm.EndError, "expired")
	})
}

func TestARelayCannotHideTheTransaction(t *testing.T) {
	for name, relay := range map[string]func([]byte) (string, []byte){
		"compressed":          compressed,
		"padded":              func(b []byte) (string, []byte) { return "none", append(b, 0) },
		"unknown compression": func([]byte) (string, []byte) { return "other", []byte("something") },
	} {
		inWorld(t, name, func(_ *testing.T, w *world) {
			w.relay = relay
			w.want(fsm.EndFinal, "")
			w.wantEffects(1)
		})
	}
}

// TestACrashAtEveryCall kills the sender before and after each of its calls. The next attempt starts at once, or after
// the transaction has expired.
func TestACrashAtEveryCall(t *testing.T) {
	for _, deaf := range []bool{false, true} { // the second way leads through the expiry
		for _, pause := range []time.Duration{0, 2 * txLifetime} {
			for moment, crashed := 0, true; crashed; moment++ {
				synctest.Test(t, func(t *testing.T) {
					w := newWorld(t)
					ctx, crash := context.WithCancel(t.Context())
					defer crash()
					left := moment
					w.before = func(call string) error {
						if deaf && strings.HasPrefix(call, "get_") { // the other way covers these
							return nil
						}
						if left--; left < 0 {
							crash()
						}
						return ctx.Err()
					}
					w.after, w.deaf = w.before, deaf
					w.attempt(ctx)
					crashed = ctx.Err() != nil
					w.before, w.after, w.deaf = nil, nil, false
					if w.job().Firing != nil {
						time.Sleep(pause)
						w.want(fsm.EndFinal, "")
					}
					if w.wantEffects(1); t.Failed() {
						t.Logf("moment %d, pause %v, deaf %v", moment, pause, deaf)
					}
				})
			}
		}
	}
}

// TestSeededFaults mixes crashes, failed calls, lost answers, forks and lost transactions.
func TestSeededFaults(t *testing.T) {
	const firings = 3
	for seed := range uint64(40) {
		inWorld(t, fmt.Sprint(seed), func(t *testing.T, w *world) {
			random := rand.New(rand.NewPCG(seed, 0))
			for w.job().NextFiring() <= firings {
				ctx, crash := context.WithCancel(t.Context())
				w.deaf = random.IntN(4) == 0
				w.before = func(string) error {
					switch n := random.IntN(200); {
					case n == 0:
						crash()
					case n < 6:
						w.fork()
					case n < 12:
						return errDown
					}
					return nil
				}
				w.after = w.before
				w.attempt(ctx)
				crash()
				time.Sleep(time.Duration(random.IntN(40)) * time.Second)
			}
			w.wantEffects(int(w.job().Counts.Done))
			if w.job().Counts.Done == 0 {
				t.Error("no firing succeeded")
			}
		})
	}
}

func TestRefusals(t *testing.T) {
	for text, end := range map[string]fsm.AttemptEnd{"already claimed today": fsm.EndLater, "no pay": fsm.EndError} {
		inWorld(t, "of the dry run: "+text, func(t *testing.T, w *world) {
			w.refusals["compute"] = text
			w.want(end, text)
			if w.calls["job.sign"]+w.calls["send"] > 0 {
				t.Errorf("a transaction was signed: %v", w.calls)
			}
		})
		inWorld(t, "of the signed transaction: "+text, func(t *testing.T, w *world) {
			w.refusals["send"] = text
			began := time.Now()
			w.want(end, text)
			if time.Since(began) < txLifetime || w.job().Firing.Tx != nil {
				t.Errorf("after %v the log has %+v", time.Since(began), w.job().Firing.Tx)
			}
			w.wantSigned(1)
		})
	}
	inWorld(t, "only the chain's words mean later", func(_ *testing.T, w *world) {
		w.before = failing("compute", 1, errors.New("already claimed"))
		w.want(fsm.EndError, "")
	})
}

func TestUnknownIsNotAbsent(t *testing.T) {
	for name, fault := range map[string]func(*world){
		"a missing block": func(w *world) { w.missing = w.head() + 1 },
		"a silent node":   func(w *world) { w.before = func(string) error { return errDown } },
		"another chain":   func(w *world) { w.job().Firing.Tx.Packed[7]++; w.deaf = true },
		"a restored node": func(w *world) {
			w.before = func(call string) error {
				if call == "get_raw_block" {
					w.behind = 50
				}
				return nil
			}
			w.after = func(call string) error {
				if call == "get_info" {
					w.behind = 0
				}
				return nil
			}
		},
	} {
		inWorld(t, name, func(t *testing.T, w *world) {
			w.sender.cfg.Hold = func(step string) bool {
				if step == StepCommitted {
					fault(w)
				}
				return false
			}
			w.want(fsm.EndError, "cannot tell")
			time.Sleep(2 * txLifetime)
			if name != "a restored node" { // by now its older blocks are enough
				w.want(fsm.EndError, "cannot tell")
			}
			if w.job().Firing.Tx == nil || w.calls["job.sign"] != 1 {
				t.Errorf("the transaction was given up: %v", w.calls)
			}
		})
	}
	inWorld(t, "finality stands still", func(t *testing.T, w *world) {
		w.produce()
		lib := w.head() - w.lag
		w.deaf, w.before = true, func(string) error { w.lag = w.head() - lib; return nil }
		w.want(fsm.EndError, "neither irreversible nor expired")
		if w.job().Firing.Tx == nil {
			t.Error("the transaction was given up")
		}
	})
}

func TestALostTransactionIsSignedAgainAfterItsExpiry(t *testing.T) {
	inWorld(t, "lost", func(_ *testing.T, w *world) {
		w.deaf = true
		w.want(fsm.EndError, "no producer put it into a block")
		w.deaf = false
		w.want(fsm.EndFinal, "")
		w.wantSigned(2)
		w.wantEffects(1)
	})
	inWorld(t, "in the last block that may have it", func(_ *testing.T, w *world) {
		w.deaf, w.before = true, func(string) error {
			if tx := w.job().Firing.Tx; tx != nil && w.timeOf(w.head()).UnixMilli() == tx.Expires {
				w.blocks[w.head()-1] = w.sent[:1]
			}
			return nil
		}
		w.want(fsm.EndFinal, "")
	})
}

func TestUnknownOutcomesOfTheCommit(t *testing.T) {
	inWorld(t, "not applied", func(_ *testing.T, w *world) {
		w.before = failing("job.sign", 3, errDown)
		w.want(fsm.EndFinal, "")
		w.wantEffects(1)
	})
	inWorld(t, "applied", func(_ *testing.T, w *world) {
		w.after = failing("job.sign", 1, errDown)
		w.want(fsm.EndFinal, "")
		w.wantEffects(1)
	})
	inWorld(t, "too many transactions", func(_ *testing.T, w *world) {
		w.before = failing("job.sign", 1, fsm.ErrJobLimit)
		w.want(fsm.EndLater, "limit")
		w.wantSigned(0)
	})
	inWorld(t, "replaced meanwhile", func(t *testing.T, w *world) {
		a := w.start("pay")
		w.sender.cfg.Hold = func(string) bool {
			must(t, w.apply(fsm.AbandonAttempt{ID: "pay", Attempt: a.Work.Attempt}))
			return false
		}
		if result := w.sender.Execute(t.Context(), a); result.End != fsm.EndError {
			t.Errorf("got %+v", result)
		}
		w.wantSigned(0)
	})
}

func TestEqualActionsGetDifferentBytes(t *testing.T) {
	inWorld(t, "a node behind the last success", func(_ *testing.T, w *world) {
		w.want(fsm.EndFinal, "")
		w.behind = 100
		w.want(fsm.EndError, "the job's last transaction is in block")
		w.wantSigned(1)
	})
	inWorld(t, "another job at the same block", func(t *testing.T, w *world) {
		twin := w.job().Spec
		twin.ID = "twin"
		must(t, w.apply(fsm.PutJob{Spec: twin}))
		other, err := (&run{Sender: w.sender, attempt: w.start("twin")}).signAndCommit(t.Context())
		must(t, err)
		w.want(fsm.EndFinal, "")
		if id := w.job().Results[0].Text; id == other.ID {
			t.Errorf("both jobs have transaction %s", id)
		}
	})
}

func TestANodeWithoutRawBlocks(t *testing.T) {
	inWorld(t, "old", func(_ *testing.T, w *world) {
		w.before = failing("get_raw_block", -1, &nodeapi.APIError{Status: http.StatusNotFound})
		w.want(fsm.EndFinal, "")
	})
}

func TestDataFromAProgram(t *testing.T) {
	for _, c := range []struct {
		data string
		err  error
		end  fsm.AttemptEnd
		text string
	}{
		{`{"owner":"bp"}`, nil, fsm.EndFinal, ""},
		{`{"price":1}`, nil, fsm.EndError, "does not fit eosio::claim"},
		{"", errors.New("exit status 1"), fsm.EndError, "exit status 1"},
		{"", fmt.Errorf("no price: %w", ErrLater), fsm.EndLater, "no price"},
	} {
		inWorld(t, c.text, func(_ *testing.T, w *world) {
			w.sender.cfg.Data = func(context.Context, runner.Attempt) (private.Output, error) {
				return private.NewOutput(c.data), c.err
			}
			w.want(c.end, c.text)
		}, func(s *fsm.JobSpec) { s.HasProgram, s.Action.Data = true, "" })
	}
}

func TestAStoppedJobDoesNotReplaceItsExpiredTransaction(t *testing.T) {
	for name, stop := range map[string]fsm.Command{
		"disabled":       fsm.SetJob{ID: "pay", Disabled: true},
		"without a file": fsm.WithdrawJobFile{ID: "pay"},
	} {
		inWorld(t, name, func(t *testing.T, w *world) {
			w.deaf = true
			interrupted, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			w.attempt(interrupted)
			must(t, w.apply(stop))
			time.Sleep(2 * txLifetime)
			w.deaf = false

			w.sender.Execute(t.Context(), w.start("pay"))
			w.wantEffects(0)
			if firing := w.job().Firing; firing != nil && firing.Tx != nil {
				t.Errorf("got the transaction %s, want none", firing.Tx.ID)
			}
		})
	}
}
