package abi

import (
	"errors"
	"fmt"
)

const (
	// maxDepth limits the nesting of values, bases, aliases and a type's suffixes. nodeos stops at 32.
	maxDepth = 64
	// maxKeySize limits WebAuthn keys and signatures, because base58 takes more than linear time.
	maxKeySize = 4 << 10

	baseOutput    = 16 << 10
	outputPerByte = 128
	maxOutput     = 32 << 20
)

var (
	errDepth    = fmt.Errorf("nested more than %d levels deep", maxDepth)
	errTooLarge = errors.New("the result would be too large")
)

// limitFor returns the output limit for size bytes of input. Steps without output also count toward it.
func limitFor(size int) int {
	return min(baseOutput+outputPerByte*min(size, maxOutput/outputPerByte), maxOutput)
}
