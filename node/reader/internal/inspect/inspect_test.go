package inspect

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"google.golang.org/protobuf/proto"

	"roundtable/backup/store"
	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/dbin"
	"roundtable/node/reader/internal/pb/antelope"
	"roundtable/node/reader/internal/readertest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func idOf(chain byte, number uint32) (id block.ID) {
	binary.BigEndian.PutUint32(id[:], number)
	id[31] = chain
	return id
}

func blocksOf(t *testing.T, chain byte, first, last uint32) (blocks []*block.Block) {
	for n := first; n <= last; n++ {
		h := block.Header{ID: idOf(chain, n), Parent: idOf(chain, n-1), LIB: n - 1, Time: time.Unix(int64(n), 0).UTC()}
		payload, err := proto.Marshal(&antelope.Block{
			Id: h.ID.String(), Number: n,
			Header:                 &antelope.BlockHeader{Producer: "alice", Previous: h.Parent.String()},
			UnfilteredTransactions: []*antelope.TransactionReceipt{{}, {}},
		})
		must(t, err)
		blocks = append(blocks, &block.Block{Header: h, Payload: payload})
	}
	return blocks
}

func fileOf(t *testing.T, blocks []*block.Block) []byte {
	var file bytes.Buffer
	w := dbin.NewWriter(&file)
	for _, b := range blocks {
		must(t, w.Write(b))
	}
	must(t, w.Close())
	return file.Bytes()
}

func storeOf(t *testing.T, bundles map[uint32][]byte) string {
	dir := t.TempDir()
	must(t, os.Mkdir(filepath.Join(dir, dbin.Bundles), 0o700))
	for base, file := range bundles {
		must(t, os.WriteFile(filepath.Join(dir, dbin.Bundles, dbin.BundleName(base)), file, 0o600))
	}
	return dir
}

func TestCheck(t *testing.T) {
	whole := func(base uint32) []byte { return fileOf(t, blocksOf(t, 1, base, base+99)) }
	swapped := blocksOf(t, 1, 1300, 1399)
	swapped[5].Payload = swapped[6].Payload
	dir := storeOf(t, map[uint32][]byte{
		100: fileOf(t, blocksOf(t, 1, 150, 199)), 200: whole(200), 300: whole(300),
		600:  whole(600),
		700:  fileOf(t, blocksOf(t, 2, 700, 799)),
		800:  whole(800)[:300],
		900:  fileOf(t, blocksOf(t, 1, 900, 998)),
		1000: fileOf(t, blocksOf(t, 1, 1001, 1099)),
		1100: fileOf(t, append(blocksOf(t, 1, 1100, 1150), blocksOf(t, 2, 1151, 1199)...)),
		1200: {},
		1300: fileOf(t, swapped),
	})
	for name, c := range map[string]struct {
		options Options
		want    Report
		ok      bool
	}{
		"everything": {Options{}, Report{150, 1399, 11, 11, []Problem{
			{Missing, 400, 599, ""}, {BrokenLink, 699, 700, ""}, {Damaged, 800, 899, ""}, {Short, 900, 999, ""},
			{Short, 1000, 1000, ""}, {BrokenLink, 1100, 1199, ""}, {Damaged, 1200, 1299, ""}, {Damaged, 1300, 1399, ""},
		}}, false},
		"a sound range":   {Options{From: 150, To: 301}, Report{150, 399, 3, 3, nil}, true},
		"without reading": {Options{From: 200, To: 301, ListOnly: true}, Report{200, 399, 2, 0, nil}, false},
		"beyond the ends": {Options{From: 2, To: 450}, Report{100, 399, 3, 3, []Problem{
			{Missing, 2, 99, ""}, {Short, 100, 149, ""}, {Missing, 400, 499, ""},
		}}, false},
		"after the end": {Options{From: 5000}, Report{}, false},
	} {
		t.Run(name, func(t *testing.T) {
			var done, total int
			c.options.Store, c.options.Progress = dir, func(d, t int) { done, total = d, t }
			got, err := Check(t.Context(), c.options)
			must(t, err)
			if diff := cmp.Diff(c.want, got, cmpopts.EquateEmpty(), cmpopts.IgnoreFields(Problem{}, "Detail")); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
			if got.OK() != c.ok || done != got.Read || total != got.Read {
				t.Errorf("OK is %v, and the last progress was %d of %d", got.OK(), done, total)
			}
		})
	}

	t.Run("interrupted", func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		got, err := Check(ctx, Options{Store: "file://" + dir, To: 399, Progress: func(done, _ int) {
			if done == 1 {
				cancel()
			}
		}})
		if !errors.Is(err, context.Canceled) || got.OK() || got.Read != 1 {
			t.Errorf("%+v, %v", got, err)
		}
	})
}

func TestCheckRefusesBadOptions(t *testing.T) {
	if _, err := Check(t.Context(), Options{Store: filepath.Join(t.TempDir(), "typo")}); !errors.Is(err, store.NoBucket) {
		t.Errorf("a missing folder: %v", err)
	}
	if _, err := Check(t.Context(), Options{Store: t.TempDir(), From: 5, To: 4}); err == nil {
		t.Error("a range that ends before its start was accepted")
	}
}

func summaries(file []byte) (all []Summary, err error) {
	for s, err := range Summaries(bytes.NewReader(file)) {
		if err != nil {
			return all, err
		}
		all = append(all, s)
	}
	return all, nil
}

func TestSummaries(t *testing.T) {
	blocks := blocksOf(t, 1, 7, 9)
	blocks[1].Payload = []byte{0xff}
	got, err := summaries(fileOf(t, blocks))
	want := []Summary{{7, idOf(1, 7).String(), idOf(1, 6).String(), 6, time.Unix(7, 0), "alice", 2}}
	if diff := cmp.Diff(want, got); diff != "" || !errors.Is(err, dbin.ErrDamaged) {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
}

func TestPrint(t *testing.T) {
	blocks := blocksOf(t, 1, 7, 9)
	var out bytes.Buffer
	must(t, Print(&out, bytes.NewReader(fileOf(t, blocks)), nil))
	must(t, Print(&out, bytes.NewReader(fileOf(t, blocks)), []uint32{8}))
	want := append(blocks, blocks[1]) //nolint:gocritic // blocks is used again
	got := readertest.Reference(t, out.Bytes())
	if len(got) != len(want) {
		t.Fatalf("%d blocks, want %d", len(got), len(want))
	}
	for i, b := range want {
		if !proto.Equal(got[i], readertest.Message(t, b.Payload)) {
			t.Errorf("line %d is %v", i+1, got[i])
		}
	}
	err := Print(&out, bytes.NewReader(fileOf(t, blocks)), []uint32{10})
	if err == nil || !strings.Contains(err.Error(), "has blocks 7 to 9") {
		t.Errorf("a block that is not in the file: %v", err)
	}
}

func TestTheEcosystemsBundlePassesTheCheck(t *testing.T) {
	file, err := os.ReadFile(readertest.PublicPath(t, "0000000000.dbin.zst"))
	must(t, err)
	got, err := Check(t.Context(), Options{Store: storeOf(t, map[uint32][]byte{0: file})})
	if err != nil || !got.OK() || got.First != 2 || got.Last != 99 {
		t.Errorf("%+v, %v", got, err)
	}
}
