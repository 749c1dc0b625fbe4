package main

import (
	"strings"
	"testing"

	"roundtable/cmd/roundtable/exit"
)

func TestAHardForkWithoutABlockIsRefusedBeforeTheQuestion(t *testing.T) {
	code, _, errs := command("upgrade", "v2.0.0", "--hard-fork", "--server", "unix://"+t.TempDir()+"/api.sock")
	if code != exit.Usage || !strings.Contains(errs, "--at-block N") {
		t.Errorf("got exit code %d and %q, want a usage error that names --at-block", code, errs)
	}
}
