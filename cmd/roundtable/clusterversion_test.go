package main

import (
	"net/http"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
)

func TestFinalizeNeedsConfirmation(t *testing.T) {
	f := newFakeAPI(t)
	f.on("GET /cluster/version", wire.ClusterVersion{InUse: 5, Newest: 6, Ready: true})
	final := wire.ClusterVersion{InUse: 6, Newest: 6, Finalized: true}
	f.on("POST /cluster/version/finalize", wire.Finalized{Changed: true, Version: final}, wire.Finalized{Version: final})

	if code, _, errs := command("cluster-version", "finalize", "--server", f.URL); code != exit.Usage {
		t.Errorf("without --yes and a terminal: exit %d: %s", code, errs)
	}
	for _, r := range f.requests {
		if r.Method != http.MethodGet {
			t.Errorf("%s %s was sent without confirmation", r.Method, r.URL)
		}
	}
	for _, want := range []string{"the upgrade is finalized", "nothing to finalize"} {
		if out := mustRun(t, "cluster-version", "finalize", "--yes", "--server", f.URL); !strings.Contains(out, want) {
			t.Errorf("want %q in: %s", want, out)
		}
	}
}
