package unpack_test

import (
	"bytes"
	"runtime"
	"slices"
	"testing"

	"roundtable/node/reader/internal/unpack"
)

func TestEveryFieldIsConverted(t *testing.T) {
	for _, s := range samples() {
		s.check(t)
	}
}

func TestTruncatedInputIsAnError(t *testing.T) {
	for _, s := range samples() {
		for size := range len(s.input) {
			_, err := s.parse(t, s.input[:size:size])
			if valid := slices.Contains(s.validPrefixes, size); valid != (err == nil) {
				t.Errorf("%s: %d of %d bytes: %v", s.name, size, len(s.input), err)
			}
		}
	}
}

func TestCommonCasesAllocateNothing(t *testing.T) {
	w := unpack.Writer{Buf: make([]byte, 0, 64<<10)}
	for _, s := range samples() {
		allocs := testing.AllocsPerRun(10, func() {
			w.Reset()
			must(0, s.convert(&w, s.input))
		})
		if allocs > 0 && !s.allocates {
			t.Errorf("%s: %v allocations", s.name, allocs)
		}
	}
}

// A count of four billion at any position must not be believed.
func TestHugeCountsCostNothing(t *testing.T) {
	for _, s := range samples() {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for i := range s.input {
			_, _ = s.parse(t, join(s.input[:i], u8(0xff, 0xff, 0xff, 0xff, 0x0f), s.input[i+1:])) // some are valid
		}
		runtime.ReadMemStats(&after)
		if each := (after.TotalAlloc - before.TotalAlloc) / uint64(len(s.input)); each > 128<<10 {
			t.Errorf("%s: %d bytes allocated for an input of %d", s.name, each, len(s.input))
		}
	}
}

func FuzzConversions(f *testing.F) {
	all := samples()
	for i, s := range all {
		f.Add(uint8(i), s.input)
	}
	f.Fuzz(func(t *testing.T, which uint8, input []byte) {
		s := all[int(which)%len(all)]
		original := bytes.Clone(input)
		_, _ = s.parse(t, input) // it may refuse, but what it writes must be well-formed
		var w unpack.Writer
		_ = s.convert(&w, input)
		if len(w.Buf) > 4096+32*len(input) {
			t.Errorf("%s: %d bytes from %d", s.name, len(w.Buf), len(input))
		}
		if !bytes.Equal(input, original) {
			t.Errorf("%s changed its input", s.name)
		}
	})
}
