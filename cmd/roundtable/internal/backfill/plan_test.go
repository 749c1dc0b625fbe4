package backfill

import (
	"slices"
	"strings"
	"testing"

	"roundtable/internal/hint"
)

func TestRangesMeetWithoutAHole(t *testing.T) {
	var (
		byID     = "snapshots/snapshot-000186a0" + strings.Repeat("e", 56) + ".bin" // block 100,000
		byNumber = "https://example.com/snapshot-2024-01-01-04-eos-v6-0000250099.bin.zst?key=1"
	)
	snapshots := []string{byNumber, "399950=late.tar.gz", byID, "250010=same hundred.bin"}
	want := []Range{{2, 100_099, "", "genesis.json"}, {100_100, 250_099, byID, ""}, {250_100, 399_999, byNumber, ""}}
	for stop, want := range map[uint32][]Range{
		0:       want,
		400_000: append(slices.Clone(want), Range{400_000, 400_099, "late.tar.gz", ""}),
		99:      {{2, 99, "", "genesis.json"}},
	} {
		if got, err := Plan("genesis.json", snapshots, stop); err != nil || !slices.Equal(got, want) {
			t.Errorf("up to block %d: %v, %v; want %v", stop, got, err, want)
		}
	}
	for _, bad := range [][]string{nil, {byID}, {byID, "latest.bin"}, {byID, "snapshot-2024-01-01.bin"}} {
		if got, err := Plan("", bad, 0); err == nil || hint.Of(err) == "" {
			t.Errorf("%q: %v, %v", bad, got, err)
		}
	}
}

func TestSelect(t *testing.T) {
	plan := []byte("\ufeff" + `{"first":2,"last":199,"genesis":"g"}` + "\r\n\n" + `{"first":200,"last":299,"snapshot":"s"}
		{"first":301,"last":399,"snapshot":"s"}
		{"first":300,"last":400,"snapshot":"s"}
		{"first":300,"last":399}
		300 399 s`)
	for index, want := range []Range{{2, 199, "", "g"}, {200, 299, "s", ""}, {}, {}, {}, {}, {}} {
		if got, err := Select(plan, index); got != want || (hint.Of(err) != "") != (want == Range{}) {
			t.Errorf("range %d: %v, %v", index, got, err)
		}
	}
}
