package action

import (
	"errors"
	"testing"

	"roundtable/fsm"
	"roundtable/node/nodeapi"
)

func TestNotYetIgnoresPastedCharacters(t *testing.T) {
	for _, c := range []struct {
		part, message string
		later         bool
	}{
		{"already\u00a0claimed rewards\u200b", "already claimed rewards today", true},
		{"already\u00a0claimed", "already\u00a0claimed", true},
		{" \u200b", "overdrawn balance", false},
	} {
		spec := fsm.JobSpec{Kind: fsm.JobAction, Action: testAction()}
		spec.Action.NotYet = []string{c.part}
		err := classify(spec, refusedError{&nodeapi.APIError{Message: c.message}})
		if _, later := errors.AsType[ending](err); later != c.later {
			t.Errorf("%+q: got later: %t, want %t", c.part, later, c.later)
		}
	}
}
