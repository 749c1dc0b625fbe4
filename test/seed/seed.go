// Package seed provides the seed of tests that draw random numbers. It is fixed unless ROUNDTABLE_TEST_SEED names
// another, so that the same commit gives the same result.
//
// Programs that a test starts inherit the variable and ignore it: their configuration has no section "test".
package seed

import (
	"os"
	"strconv"
)

// Variable is the environment variable that overrides Default.
const Variable = "ROUNDTABLE_TEST_SEED"

// Default is the seed when Variable is unset or empty.
const Default = 1

// TB is the part of testing.TB that this package needs.
type TB interface {
	Helper()
	Logf(format string, args ...any)
	Fatalf(format string, args ...any)
}

// Get returns the seed, and logs how to repeat the test with it.
func Get(t TB) uint64 {
	t.Helper()
	seed := uint64(Default)
	if text := os.Getenv(Variable); text != "" {
		var err error
		if seed, err = strconv.ParseUint(text, 10, 64); err != nil {
			t.Fatalf("%s must be an unsigned number: %v", Variable, err)
		}
	}
	t.Logf("seed: %s=%d", Variable, seed)
	return seed
}
