package runner

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"roundtable/internal/durable"
	"roundtable/node"
)

func TestPlanRewind(t *testing.T) {
	whole := node.Contents{Log: true, Index: true, First: 1, Last: 1000}
	partial := node.Contents{Log: true, Index: true, First: 301, Last: 1000}
	shots := []node.SnapshotFile{{Num: 800}, {Num: 500}, {Path: "of an unknown block"}}
	for _, test := range []struct {
		node.Contents
		first, most uint32
		want        string
	}{
		{whole, 801, 200, "800"},
		{whole, 800, 500, "500"},
		{whole, 800, 499, "a replay from block 501 is longer"},
		{whole, 500, 999, "1"},
		{whole, 500, 998, "a replay from block 2 is longer"},
		{partial, 501, 1000, "500"},
		{partial, 500, 1000, "it has no chain snapshot from before block 500"},
		{partial, 300, 1000, "its block log begins at block 301"},
		{node.Contents{First: 1, Last: 800}, 801, 0, "a replay from block 801 is longer"},
	} {
		from, err := planRewind(test.Contents, shots, test.first, test.most)
		if err == nil && fmt.Sprint(from.Num) != test.want || err != nil && !strings.HasPrefix(err.Error(), test.want) {
			t.Errorf("block %d, at most %d: from %d, %v; want %s", test.first, test.most, from.Num, err, test.want)
		}
	}
}

func TestRetentionKeepsWhatAReaderNeeds(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		blocks []uint32
		known  bool
		want   []uint32
	}{
		{[]uint32{51}, true, []uint32{50}},
		{[]uint32{30, 45}, true, []uint32{50, 40, 20}},
		{[]uint32{5}, true, []uint32{50}},
		{nil, false, []uint32{50, 10}},
	} {
		runner := newRig(t).filed()
		for num := 10; num <= 50; num += 10 {
			name := fmt.Sprintf("snapshot-%08x%056d.bin", num, 0)
			if err := durable.Write(filepath.Join(runner.paths.LocalFolder(), name), []byte("x")); err != nil {
				t.Fatal(err)
			}
		}
		runner.KeepSnapshotsFor(func() ([]uint32, bool) { return test.blocks, test.known })
		runner.data.ExpireSnapshots(2)
		if _, err := runner.ReclaimSnapshots(runner.paths.LocalFolder()); err != nil {
			t.Fatal(err)
		}
		var left []uint32
		for _, f := range runner.paths.LocalSnapshots() {
			left = append(left, f.Num)
		}
		if !slices.Equal(left, test.want) {
			t.Errorf("for %v: %v are left, want %v", test.blocks, left, test.want)
		}
	}
}

func TestRewind(t *testing.T) {
	t.Parallel()
	r := fromSnapshot(t, nil)
	before, pid := r.nodeContents(), r.Supervisor.Status().PID
	if _, err := r.runner.Rewind(t.Context(), 2, 1000); err == nil || r.Supervisor.Status().PID != pid {
		t.Fatalf("to a block that the node lacks: %v", err)
	}
	shots := r.survey().compatibleSnapshots()
	from, err := r.runner.Rewind(t.Context(), before.Last, 1000)
	if err != nil || from != shots[0].Num+1 {
		t.Fatalf("from block %d: %v; snapshots %+v", from, err, shots)
	}
	if info := r.comesBack(pid); info.HeadNum < before.Last || r.nodeContents().First != before.First {
		t.Errorf("its head is %d, its blocks are %+v and were %+v", info.HeadNum, r.nodeContents(), before)
	}
}
