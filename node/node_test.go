package node

import (
	"cmp"
	"os"
	"path/filepath"
	"testing"
	"time"

	"go.uber.org/goleak"

	"roundtable/chain"
	"roundtable/node/nodelog"
)

// TestMain also runs the helper processes: a fake nodeos and a manager (node_helpers_test.go).
func TestMain(m *testing.M) {
	if role := os.Getenv("NODE_TEST_ROLE"); role != "" {
		os.Exit(helper(role))
	}
	if err := os.Setenv("GORACE", "atexit_sleep_ms=0"); err != nil { // otherwise each helper takes a second to exit
		panic(err)
	}
	goleak.VerifyTestMain(m)
}

func must[T any](t testing.TB) func(v T, err error) T {
	return func(v T, err error) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func slotOf(t testing.TB, s string) chain.Slot {
	t.Helper()
	return chain.SlotAt(must[time.Time](t)(time.Parse(nodelog.TimeLayout, s)).UnixMilli())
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
