// Package dbin reads and writes the block files of the Firehose ecosystem: bundles of 100 blocks and one-block files.
//
// A file is a zstd stream of a header and length-prefixed sf.bstream.v1.Block messages. Payloads pass through
// undecoded, and only one block is in memory at a time.
package dbin

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"

	"roundtable/node/reader/internal/block"
)

// The folders of a store.
const (
	Bundles      = "merged-blocks/"
	ForkedBlocks = "forked-blocks/"
	OneBlocks    = "one-blocks/"
)

const (
	// BundleSize is the number of blocks in a bundle. A bundle's base, the number in its name, is a multiple of
	// BundleSize.
	BundleSize = 100
	// MaxNumber is the last block of the last bundle whose numbers fit into 32 bits.
	MaxNumber = math.MaxUint32/BundleSize*BundleSize - 1

	extension = ".dbin.zst"
)

// Base returns the base of the bundle containing a block.
func Base(number uint32) uint32 { return number - number%BundleSize }

// Bounds returns the first and last block of the bundle containing a block.
func Bounds(number uint32) (first, last uint32) {
	return max(Base(number), block.First), Base(number) + BundleSize - 1
}

// BundleName returns the file name of the bundle containing a block.
func BundleName(number uint32) string { return fmt.Sprintf("%010d%s", Base(number), extension) }

// ParseBundleName returns the base in a bundle's file name.
func ParseBundleName(name string) (base uint32, ok bool) {
	n, err := strconv.ParseUint(strings.TrimSuffix(name, extension), 10, 32)
	if err != nil || n > MaxNumber || name != BundleName(uint32(n)) {
		return 0, false
	}
	return uint32(n), true
}

// OneBlockName returns the name of a one-block file. The suffix names its writer.
func OneBlockName(h block.Header, suffix string) string {
	return fmt.Sprintf("%s%s-%d-%s%s", OneBlockPrefix(h.ID), shortID(h.Parent), h.LIB, Suffix(suffix), extension)
}

// ParseOneBlockName returns the block's number and the writer's suffix in the name of a one-block file.
func ParseOneBlockName(name string) (number uint32, suffix string, ok bool) {
	name, ok = strings.CutSuffix(name, extension)
	parts := strings.Split(name, "-")
	n, err := strconv.ParseUint(parts[0], 10, 32)
	return uint32(n), parts[len(parts)-1], ok && err == nil && len(parts) == 5
}

// OneBlockPrefix returns the name prefix of a block's one-block files, for any writer.
func OneBlockPrefix(id block.ID) string { return fmt.Sprintf("%010d-%s-", id.Number(), shortID(id)) }

func shortID(id block.ID) string { return id.String()[2*len(id)-16:] }

// Suffix sanitizes a name for use as a one-block file's suffix: Firehose's merger panics if it contains a dash.
func Suffix(name string) string {
	return strings.Map(func(r rune) rune {
		isLetter := ('a' <= r && r <= 'z') || ('A' <= r && r <= 'Z')
		isDigit := '0' <= r && r <= '9'
		if isLetter || isDigit {
			return r
		}
		return '_'
	}, cmp.Or(name, "default"))
}
