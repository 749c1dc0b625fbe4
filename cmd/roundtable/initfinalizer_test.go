package main

import (
	"slices"
	"testing"

	"roundtable/api/wire"
)

func TestOnlyABroughtKeyThatIsNotActiveIsUnchecked(t *testing.T) {
	o := wire.Overview{Finality: &wire.Finality{State: "active", Key: "active"}}
	got, want := uncheckedKeys(o, []string{"active", "standby", "generated"}, "generated"), []string{"standby"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
