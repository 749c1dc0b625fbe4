package action

import (
	"errors"
	"os"
	"strings"
	"testing"

	"roundtable/fsm"
	"roundtable/node/nodeapi"
)

func jobOf(a fsm.ActionSpec) fsm.JobSpec { return fsm.JobSpec{Kind: fsm.JobAction, Action: a} }

func TestAnyOtherRefusalIsShown(t *testing.T) {
	inWorld(t, "overdrawn", func(t *testing.T, w *world) {
		w.refusals["compute"] = "overdrawn"
		err := w.sender.Check(t.Context(), jobOf(testAction()))
		if !errors.Is(err, ErrRefusedNow) || !strings.Contains(err.Error(), "overdrawn") {
			t.Errorf("got %v", err)
		}
	})
}

func TestAnActionThatWasJustSentPassesTheCheck(t *testing.T) {
	inWorld(t, "duplicate", func(t *testing.T, w *world) {
		w.before = func(call string) error {
			if call == "compute" {
				return &nodeapi.APIError{Name: "tx_duplicate", Message: "duplicate transaction"}
			}
			return nil
		}
		if err := w.sender.Check(t.Context(), jobOf(testAction())); err != nil {
			t.Errorf("got %v, want no error", err)
		}
	})
}

func TestCheck(t *testing.T) {
	type spec = fsm.ActionSpec
	const wholeContract = `{"account":"eosio"}`
	edit := func(w *world, from, to string) { w.account = strings.Replace(w.account, from, to, 1) }
	for _, c := range []struct {
		name    string
		change  func(*world, *spec)
		problem string // "": it is accepted
	}{
		{"as it is", func(*world, *spec) {}, ""},
		{"the contract says not yet", func(w *world, _ *spec) { w.refusals["compute"] = "already claimed" }, ""},
		{"a program has the data", func(_ *world, s *spec) { s.Data = "" }, ""},
		{"the second of two keys", func(w *world, _ *spec) { w.writeKeys(newKey(w.t), w.key) }, ""},
		{"a link to the contract", func(w *world, _ *spec) { edit(w, claimLink, wholeContract) }, ""},
		{"a link of a child", func(w *world, _ *spec) {
			w.permit(permissionJSON("jobs", "active", w.key, ""),
				permissionJSON("child", "jobs", newKey(w.t), claimLink))
		}, ""},
		{"a link to eosio.any", func(w *world, _ *spec) {
			edit(w, claimLink, "")
			edit(w, "{", `{"eosio_any_linked_actions":[`+claimLink+`],`)
		}, ""},

		{"owner", func(_ *world, s *spec) { s.Permission = "owner" }, "controls the whole account"},
		{"active", func(_ *world, s *spec) { s.Permission = "active" }, "controls the whole account"},
		{"active's key under another name", func(w *world, _ *spec) {
			w.permit(permissionJSON("jobs", "active", w.active, claimLink))
			w.writeKeys(w.active)
		}, "a key of bp@active"},
		{"active's key beside the right one", func(w *world, _ *spec) { w.writeKeys(w.key, w.active) }, "of bp@active"},
		{"owner delegates to it", func(w *world, _ *spec) {
			edit(w, `"accounts":[]`, `"accounts":[{"permission":{"actor":"bp","permission":"jobs"},"weight":1}]`)
		}, "a key of bp@owner"},
		{"a key of the schedule", func(w *world, _ *spec) { w.blockKey = w.key }, "signs blocks"},
		{"a key of this member's gate", func(w *world, _ *spec) {
			w.sender.cfg.BlockKeys = func() []string { return []string{w.key.Public().String()} }
		}, "signs blocks"},
		{"no key file", func(_ *world, s *spec) { s.KeyFile = "other.key" }, "no such file"},
		{"a readable key file", func(w *world, _ *spec) { must(w.t, os.Chmod(w.keyFile(), 0o644)) }, "chmod 600"},
		{"another key", func(w *world, _ *spec) { w.writeKeys(newKey(w.t)) }, "satisfies bp@jobs alone"},
		{"too little weight", func(w *world, _ *spec) {
			w.account = strings.ReplaceAll(w.account, `"threshold":1`, `"threshold":2`)
		}, "satisfies bp@jobs alone"},
		{"no permission", func(w *world, _ *spec) { w.permit() }, "no permission bp@jobs"},
		{"no link", func(w *world, _ *spec) { edit(w, claimLink, "") }, "not linked to eosio::claim"},
		{"a closer link of a sibling", func(w *world, _ *spec) {
			w.permit(permissionJSON("jobs", "active", w.key, wholeContract),
				permissionJSON("sibling", "active", newKey(w.t), claimLink))
		}, "not linked"},
		{"no link on a node that lists none", func(w *world, _ *spec) {
			w.account = strings.ReplaceAll(w.account, "linked_actions", "ignored")
			w.before = failing("compute", 1, &nodeapi.APIError{Name: "irrelevant_auth_exception"})
		}, "not linked"},
		{"another account's authority", func(w *world, _ *spec) {
			w.before = failing("compute", 1,
				&nodeapi.APIError{Name: "missing_auth_exception", Message: "missing authority of x"})
		}, "missing authority of x"},
		{"no account", func(w *world, _ *spec) {
			w.before = failing("get_account", 1, &nodeapi.APIError{Name: "account_query_exception"})
		}, "no account bp"},
		{"a bad name", func(_ *world, s *spec) { s.Account = "EOSIO" }, "not a name"},
		{"no such action", func(w *world, s *spec) {
			edit(w, claimLink, wholeContract)
			s.Name = "other"
		}, "has no action other"},
		{"other fields", func(_ *world, s *spec) { s.Data = `{"ownr":"bp"}` }, "does not fit"},
		{"too much data", func(_ *world, s *spec) {
			s.Data = `{"owner":"bp","memo":"` + strings.Repeat("x", maxDataBytes) + `"}`
		}, "the limit is"},
	} {
		inWorld(t, c.name, func(t *testing.T, w *world) {
			s := testAction()
			c.change(w, &s)
			err := w.sender.Check(t.Context(), jobOf(s))
			if c.problem == "" {
				must(t, err)
				return
			}
			if p, ok := errors.AsType[*Problem](err); !ok || !strings.Contains(p.Text, c.problem) || p.Hint == "" {
				t.Fatalf("got %v, want a problem with %q", err, c.problem)
			}
			if strings.Contains(err.Error(), w.key.Export()) {
				t.Error("the error has the private key")
			}
		})
	}
}

func TestASilentNodeLeavesTheActionUnchecked(t *testing.T) {
	for _, call := range []string{"get_producer_schedule", "get_account", "get_raw_abi", "get_info", "compute"} {
		inWorld(t, call, func(t *testing.T, w *world) {
			w.before = failing(call, 1, errDown)
			if err := w.sender.Check(t.Context(), jobOf(testAction())); !errors.Is(err, ErrUnchecked) {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestTheKeyIsCheckedBeforeEachSignature(t *testing.T) {
	inWorld(t, "it became the block key", func(_ *testing.T, w *world) {
		w.want(fsm.EndFinal, "")
		w.blockKey = w.key
		w.want(fsm.EndError, "signs blocks")
		w.wantEffects(1)
	})
}

func TestTheLargestDataFitsIntoTheLog(t *testing.T) {
	inWorld(t, "largest", func(_ *testing.T, w *world) { w.want(fsm.EndFinal, "") }, func(s *fsm.JobSpec) {
		s.Action.Data = `{"owner":"bp","memo":"` + strings.Repeat("x", maxDataBytes-8-2) + `"}`
	})
}
