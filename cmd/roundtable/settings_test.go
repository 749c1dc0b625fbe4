package main

import (
	"slices"
	"strings"
	"testing"

	"roundtable/api/wire"
)

func TestSetChainID(t *testing.T) {
	id := strings.Repeat("ab", 32)
	f := newFakeAPI(t)
	f.on("PATCH /cluster/config", wire.ConfigSet{Index: 9, Config: wire.ClusterConfig{ChainID: id}})
	out := mustRun(t, "config", "set", "chain_id="+strings.ToUpper(id), "--server", f.URL)
	if !slices.Contains(f.bodies, `{"chain_id":"`+id+`"}`) || !strings.Contains(out, id) {
		t.Errorf("sent %q and printed %q", f.bodies, out)
	}
}
