package action

import (
	"context"
	"encoding/hex"
	"strings"
	"testing"

	"roundtable/fsm"
	"roundtable/internal/private"
	"roundtable/jobs/runner"
)

func (w *world) prints(output string) {
	w.sender.cfg.Data = func(context.Context, runner.Attempt) (private.Output, error) {
		return private.NewOutput(output), nil
	}
}

func TestWhatADataCommandCanSay(t *testing.T) {
	for output, want := range map[string]runner.Result{
		"{\n\"owner\": \"bp\"\n}\n":             {End: fsm.EndFinal},
		`["bp"]`:                                {End: fsm.EndFinal},
		`{"skip":true,"message":"enough CPU"}`:  {End: fsm.EndUnneeded, Text: "enough CPU"},
		`{"later":true}`:                        {End: fsm.EndLater, Text: "later attempt"},
		``:                                      {End: fsm.EndError, Text: `{"skip":true}`},
		`{"skip":false}`:                        {End: fsm.EndError, Text: "does not fit"},
		`{"owner":"bp","skip":true}`:            {End: fsm.EndError, Text: "does not fit"},
		`{"owner":"bp"} {"owner":"bp"}`:         {End: fsm.EndError, Text: "one JSON object"},
		`fetching the price... {"owner":"bp"} `: {End: fsm.EndError, Text: "one JSON object"},
	} {
		inWorld(t, output, func(t *testing.T, w *world) {
			w.prints(output)
			if got := w.want(want.End, want.Text); got.Works != (want.End == fsm.EndLater) {
				t.Errorf("got %+v", got)
			}
			w.wantEffects(map[fsm.AttemptEnd]int{fsm.EndFinal: 1}[want.End])
		}, func(s *fsm.JobSpec) { s.HasProgram, s.Action.Data = true, "" })
	}
}

func TestSeveralActionsAndSigners(t *testing.T) {
	threeActions := func(s *fsm.JobSpec) {
		s.HasProgram, s.MoreActions, s.Action.Data = true, []fsm.ActionSpec{testAction(), testAction()}, ""
		s.MoreActions[0].Data, s.MoreActions[1].Data = `["bp","second"]`, ""
		s.Action.Cosigners = []fsm.Signer{{Actor: "bp", Permission: "other", KeyFile: "jobs.key"}}
	}
	for _, output := range []string{`["bp","first"] ["bp","third"]`, `[["bp","first"],{"owner":"bp","memo":"third"}]`} {
		inWorld(t, output, func(t *testing.T, w *world) {
			other := newKey(t)
			w.permit(permissionJSON("other", "active", other, ""), permissionJSON("jobs", "other", w.key, claimLink))
			w.writeKeys(w.key, other)
			w.prints(`{"owner":"bp"}`)
			w.want(fsm.EndError, "2 JSON objects")
			w.prints(output)
			signatures := 0
			w.after = func(string) error {
				if tx := w.job().Firing.Tx; tx != nil {
					signatures = 1 + len(tx.Cosignatures)
				}
				return nil
			}
			w.want(fsm.EndFinal, "")
			w.wantEffects(1)
			at := func(memo string) int { return strings.Index(w.sent[0], hex.EncodeToString([]byte(memo))) }
			if signatures != 2 || at("first") < 0 || at("second") < at("first") || at("third") < at("second") {
				t.Errorf("%d signatures of %s", signatures, w.sent[0])
			}
		}, threeActions)
	}
}

func TestDataThatDoesNotFitIsNotQuoted(t *testing.T) {
	const secret = "Planted4711"
	for _, output := range []string{`{"owner":"` + secret + `"}`, `{"owner":"bp","` + secret + `":1}`} {
		inWorld(t, output, func(t *testing.T, w *world) {
			w.prints(output)
			if got := w.want(fsm.EndError, "see job logs"); strings.Contains(got.Text, secret) {
				t.Errorf("got the reason %q, want it without the command's output", got.Text)
			}
		}, func(s *fsm.JobSpec) { s.HasProgram, s.Action.Data = true, "" })
	}
}
