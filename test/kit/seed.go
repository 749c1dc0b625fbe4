package kit

import (
	"os"
	"strconv"
)

// The same commit must give the same result, so the seed of tests that draw random numbers is fixed, unless
// ROUNDTABLE_TEST_SEED names another.
//
// Programs that a test starts inherit the variable and ignore it: their configuration has no section "test".

// SeedVariable is the environment variable that overrides DefaultSeed.
const SeedVariable = "ROUNDTABLE_TEST_SEED"

// DefaultSeed is the seed when SeedVariable is unset or empty.
const DefaultSeed = 1

// Seed returns the seed, and logs how to repeat the test with it.
func Seed(t TB) uint64 {
	t.Helper()
	seed := uint64(DefaultSeed)
	if text := os.Getenv(SeedVariable); text != "" {
		var err error
		if seed, err = strconv.ParseUint(text, 10, 64); err != nil {
			t.Fatalf("%s must be an unsigned number: %v", SeedVariable, err)
		}
	}
	t.Logf("seed: %s=%d", SeedVariable, seed)
	return seed
}
