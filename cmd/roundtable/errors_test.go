package main

import (
	"testing"

	"roundtable/api/client"
	"roundtable/api/wire"
)

func TestAnUncertainRefusalDoesNotDenyTheChange(t *testing.T) {
	refusal := new(client.Error)
	refusal.Code, refusal.Hint = wire.CodeClosing, "nothing was changed; try another member"
	for uncertain, want := range map[bool]string{
		false: refusal.Hint,
		true:  mayHaveAppliedHint + "; otherwise: try another member",
	} {
		if got := refusalHint(refusal, uncertain); got != want {
			t.Errorf("uncertain=%v: got %q, want %q", uncertain, got, want)
		}
	}
}
