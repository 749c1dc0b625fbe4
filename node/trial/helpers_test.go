package trial

import (
	"cmp"
	"os"
	"path/filepath"
	"testing"

	"go.uber.org/goleak"

	"roundtable/test/kit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func must[T any](t testing.TB) func(v T, err error) T {
	return func(v T, err error) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

// buildSim builds simnodeos: not for -short.
func buildSim(t *testing.T) string {
	t.Helper()
	return filepath.Join(kit.BuildPrograms(t, "cmd/simnodeos"), "simnodeos")
}

func wrapperScript(t *testing.T, body string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "nodeos")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+body+"\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	return path
}

// nodeosUnderTest is the command of a real nodeos, or of the stand-in.
func nodeosUnderTest(t *testing.T) string {
	return cmp.Or(os.Getenv("ROUNDTABLE_TEST_NODEOS"), buildSim(t)+" --sim-calibration 0s")
}
