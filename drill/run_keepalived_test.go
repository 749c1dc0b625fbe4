package drill

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestKeepalivedVersion(t *testing.T) {
	if os.Geteuid() != 0 {
		if _, err := keepalivedVersion(t.Context(), Options{}); err == nil || !strings.Contains(err.Error(), "need root") {
			t.Errorf("without root: %v", err)
		}
		return
	}
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	install := func(name, script string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+script+"\n"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"ip", "nft", "bash", "flock"} {
		install(name, "")
	}
	if _, err := keepalivedVersion(t.Context(), Options{}); err == nil || err.Error() != "not installed: keepalived, iputils-ping" {
		t.Errorf("without two programs: %v", err)
	}
	needBridge(t)
	install("ping", "")
	install("keepalived", "echo 'Keepalived v2.3.4 (06/10,2025)' >&2")
	if version, err := keepalivedVersion(t.Context(), Options{}); version != "2.3.4" {
		t.Errorf("version %q, %v", version, err)
	}
	if _, err := keepalivedVersion(t.Context(), Options{Latency: 1}); err == nil || !strings.Contains(err.Error(), "netem") {
		t.Errorf("latency without tc: %v", err)
	}
}
