package backfill

import (
	"errors"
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
	want := []Range{
		{2, 100_099, "", "genesis.json", ""}, {100_100, 250_099, byID, "", ""}, {250_100, 399_999, byNumber, "", ""},
	}
	for stop, want := range map[uint32][]Range{
		0:       want,
		400_000: append(slices.Clone(want), Range{400_000, 400_099, "late.tar.gz", "", ""}),
		99:      {{2, 99, "", "genesis.json", ""}},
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
	plan := []byte(`{"first":2,"last":199,"genesis":"g"}` + "\r\n\n" + `{"first":200,"last":299,"snapshot":"s"}
		{"first":301,"last":399,"snapshot":"s"}
		{"first":300,"last":400,"snapshot":"s"}
		{"first":300,"last":399}
		{"first":300,"last":399,"snapshot":"s"} {"first":400,"last":499,"snapshot":"s"}
		{"first":300,"last":399,"last":499,"snapshot":"s"}
		300 399 s`)
	for index, want := range []Range{{2, 199, "", "g", ""}, {200, 299, "s", "", ""}, {}, {}, {}, {}, {}, {}, {}} {
		if got, err := Select(plan, index); got != want || (hint.Of(err) != "") != (want == Range{}) {
			t.Errorf("range %d: %v, %v", index, got, err)
		}
	}
}

func TestNoDateIsTakenForABlock(t *testing.T) {
	for name, want := range map[string]uint64{
		"snapshot-20240101.bin.zst": 0, "snapshot-2024-01-01_030000.tar.gz": 0, "snapshot-1704067200.bin": 0,
		"eos_20240101-030000.bin": 0, "snap-2024010103.bin": 0, "snap-31012024.bin": 0, "snap-240131.bin": 0,
		"20240101=snapshot-20240101.bin": 20_240_101, "snapshot-0020240101.bin": 20_240_101,
		"snapshot-2024-01-01-349999123.bin": 349_999_123, "snapshot-100000.bin": 100_000,
	} {
		if got, _, err := parseSnapshot(name); got != want || (err != nil) != (want == 0) {
			t.Errorf("%s: got block %d (%v), want %d", name, got, err, want)
		}
	}
}

func TestChecksumsAndCommentsAreNoSnapshots(t *testing.T) {
	list := []string{"s-100000.sha256", "s-100000.tar.gz", "# s-300000.bin", "s-500000.bin.md5", "s-700000.bin"}
	want := []Range{{First: 100_100, Last: 700_099, Snapshot: "s-100000.tar.gz"}}
	if got, err := Plan("", list, 0); !slices.Equal(got, want) {
		t.Errorf("got %v (%v), want %v", got, err, want)
	}
}

func TestChecksumsAreFoundByPathOrName(t *testing.T) {
	a, b, c := strings.Repeat("a", 64), strings.Repeat("b", 64), strings.Repeat("c", 64)
	plan := []Range{
		{Genesis: "genesis.json"}, {Snapshot: "http://example.invalid/one.bin?key=1"},
		{Snapshot: "x/same name.bin"}, {Snapshot: "y/same name.bin"},
	}
	if err := CheckSources(plan); err == nil || !strings.Contains(err.Error(), "range 1") {
		t.Errorf("without checksums: got %v, want range 1 refused", err)
	}
	list := strings.ToUpper(a) + " *./old/one.bin\r\n" + b + "  x/same name.bin\n" + c + "  y/same name.bin\n"
	if err := errors.Join(AddChecksums(plan, list), CheckSources(plan)); err != nil {
		t.Fatal(err)
	}
	for i, want := range []string{"", a, b, c} {
		if got := plan[i].SHA256; got != want {
			t.Errorf("range %d: got %q, want %q", i, got, want)
		}
	}
	for _, bad := range []string{list, "no checksums"} {
		if err := AddChecksums([]Range{{Snapshot: "z/same name.bin"}}, bad); hint.Of(err) == "" {
			t.Errorf("%q: got %v, want an error with a hint", bad, err)
		}
	}
}
