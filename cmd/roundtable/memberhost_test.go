package main

import (
	"strings"
	"testing"

	"roundtable/cmd/roundtable/exit"
)

func TestCommandsThatNeedAHomeSendARemoteUserToAMembersHost(t *testing.T) {
	const advice = "run this on a member's host"
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	if _, _, errs := command("notify", "test"); !strings.Contains(errs, "init --start") {
		t.Errorf("without a context: got %q, want the advice to set up a member", errs)
	}
	mustRun(t, "context", "add", "far", "--server", "https://m1.invalid:9080")
	for _, line := range []string{
		"doctor", "notify test", "backup check", "config check", "certificate show", "certificate renew",
		"home export",
	} {
		code, out, errs := command(strings.Fields(line)...)
		if code != exit.Failed || !strings.Contains(errs, advice) || strings.Contains(out+errs, "init --start") {
			t.Errorf("%s: got exit code %d, %q and %q; want %q", line, code, out, errs, advice)
		}
	}
	if _, _, errs := command("notify", "test", "--home", t.TempDir()); strings.Contains(errs, advice) {
		t.Errorf("with --home: got %q", errs)
	}
}
