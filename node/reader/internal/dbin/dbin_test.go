package dbin

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"iter"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/klauspost/compress/zstd"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/pb/bstream"
)

func idOf(number uint32) (id block.ID) {
	binary.BigEndian.PutUint32(id[:], number)
	id[31] = byte(number)
	return id
}

func chain(first, last uint32) (blocks []*block.Block) {
	for n := first; n <= last; n++ {
		header := block.Header{ID: idOf(n), Parent: idOf(n - 1), LIB: n - 2, Time: time.UnixMilli(500 * int64(n)).UTC()}
		blocks = append(blocks, &block.Block{Header: header, Payload: bytes.Repeat([]byte{byte(n)}, int(n))})
	}
	return blocks
}

func write(t testing.TB, blocks []*block.Block) []byte {
	t.Helper()
	var file bytes.Buffer
	w := NewWriter(&file)
	for _, b := range blocks {
		if err := w.Write(b); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

func decompress(t testing.TB, file []byte) []byte {
	t.Helper()
	plain, err := zstd.DecodeTo(nil, file)
	if err != nil {
		t.Fatal(err)
	}
	return plain
}

func collect(seq iter.Seq2[*block.Block, error]) (blocks []*block.Block, err error) {
	for b, err := range seq {
		if err != nil {
			return blocks, err
		}
		blocks = append(blocks, b)
	}
	return blocks, nil
}

func read(file []byte) ([]*block.Block, error) { return collect(Blocks(bytes.NewReader(file))) }

func TestRoundTrip(t *testing.T) {
	want := chain(2, 140)
	want[50].Payload = bytes.Repeat([]byte("large"), 1<<20) // more than one step of readBytes
	file := write(t, want)
	for _, file := range [][]byte{file, decompress(t, file)} {
		got, err := read(file)
		if err != nil || !slices.EqualFunc(got, want, func(a, b *block.Block) bool {
			return a.Header == b.Header && bytes.Equal(a.Payload, b.Payload)
		}) {
			t.Errorf("%d blocks, which differ from those written: %v", len(got), err)
		}
	}
	if !bytes.Equal(write(t, want), file) {
		t.Error("a reused encoder writes other bytes")
	}
}

func TestTheEnvelopeIsWhatProtobufWrites(t *testing.T) {
	for _, b := range chain(2, 200) {
		want, err := proto.Marshal(&bstream.Block{
			Number: uint64(b.Number()), Id: b.ID.String(), ParentId: b.Parent.String(), Timestamp: timestamppb.New(b.Time),
			LibNum: uint64(b.LIB), ParentNum: uint64(b.Number() - 1),
			Payload: &anypb.Any{TypeUrl: block.TypeURL, Value: b.Payload},
		})
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, append(appendEnvelope(nil, b), b.Payload...)); diff != "" {
			t.Fatalf("block %d (-want +got):\n%s", b.Number(), diff)
		}
	}
}

func TestDamagedFiles(t *testing.T) {
	file := write(t, chain(2, 5))
	for n := range file {
		if _, err := read(file[:n]); !errors.Is(err, ErrDamaged) {
			t.Fatalf("cut after %d of %d bytes: %v", n, len(file), err)
		}
	}
	plain := string(decompress(t, file))
	header := plain[:7+len(block.TypeURL)]
	for text, want := range map[string]string{
		header + "\xff\xff\xff\xff":                       "the limit is",
		header + "\x00\x00\x00\x01\xff":                   "entry 1",
		strings.Replace(plain, "\x08\x02", "\x08\x03", 1): "block 3 has the id of block 2",
		string(file[:len(file)-4]) + "\x00\x00\x00\x00":   "CRC",
	} {
		if _, err := read([]byte(text)); !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func TestAnUnknownFormatIsNoDamage(t *testing.T) {
	plain := string(decompress(t, write(t, chain(2, 5))))
	header := plain[:7+len(block.TypeURL)]
	for text, want := range map[string]string{
		"DMLOG START_BLOCK 2":                             "not in the dbin format",
		"dbin\x02EOS01":                                   "version 2",
		"dbin\x00ETH01":                                   "not Antelope blocks",
		header + "\x00\x00\x00\x00":                       "no Antelope payload",
		zstdMagic + "\x00\xf8\x01\x00\x00":                "window",
		zstdMagic + "\xa0\x00\x00\x00\x10\x01\x00\x00":    "size", // one segment of 256 MiB
		strings.Replace(plain, "antelope", "ethereum", 1): "not Antelope blocks",
		header + strings.Replace(plain[len(header):], "antelope", "ethereum", 1): "not an Antelope block",
	} {
		_, err := read([]byte(text))
		if !errors.Is(err, ErrFormat) || errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func TestFilesFromBeforeFirehoseCore1(t *testing.T) {
	blocks, file := chain(2, 5), []byte("dbin\x00EOS01")
	for _, b := range blocks {
		entry, err := proto.Marshal(&bstream.Block{
			Number: uint64(b.Number()), Id: b.ID.String(), ParentId: b.Parent.String(), Timestamp: timestamppb.New(b.Time),
			LibNum: uint64(b.LIB),
		})
		if err != nil {
			t.Fatal(err)
		}
		entry = append(entry, 6<<3, 1, 7<<3, 1) // the protocol and its version
		entry = append(appendLength(entry, 8, len(b.Payload)), b.Payload...)
		file = append(binary.BigEndian.AppendUint32(file, uint32(len(entry))), entry...)
	}
	got, err := read(file)
	if diff := cmp.Diff(blocks, got, cmpopts.EquateEmpty()); err != nil || diff != "" {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
}

func TestADamagedLengthCostsLittleMemory(t *testing.T) {
	file := append(decompress(t, write(t, nil)), 0x3f, 0xff, 0xff, 0xff, 1, 2, 3)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := read(file)
	runtime.ReadMemStats(&after)
	if used := after.TotalAlloc - before.TotalAlloc; !errors.Is(err, ErrDamaged) || used > 16<<20 {
		t.Errorf("%d bytes allocated, %v", used, err)
	}
}

func TestAReadErrorIsNotDamage(t *testing.T) {
	failure := errors.New("the disk is gone")
	r := io.MultiReader(bytes.NewReader(write(t, chain(2, 99))[:100]), iotest.ErrReader(failure))
	if _, err := collect(Blocks(r)); !errors.Is(err, failure) || IsBad(err) {
		t.Error(err)
	}
}

func TestBundle(t *testing.T) {
	forked := chain(100, 199)
	forked[50].Parent[10]++
	for name, c := range map[string]struct {
		blocks []*block.Block
		count  int
		err    error
	}{
		"complete":              {chain(100, 199), 100, nil},
		"with the block before": {chain(99, 199), 100, nil},
		"beginning late":        {chain(150, 199), 50, nil},
		"empty":                 {nil, 0, ErrShort},
		"ending early":          {chain(100, 198), 99, ErrShort},
		"with a hole":           {slices.Concat(chain(100, 120), chain(122, 199)), 21, ErrShort},
		"with a repeat":         {slices.Concat(chain(100, 120), chain(120, 199)), 21, ErrLink},
		"with a fork":           {forked, 50, ErrLink},
		"too long":              {chain(100, 200), 100, ErrDamaged},
		"with another name":     {chain(2, 99), 0, ErrDamaged},
	} {
		got, err := collect(Bundle(bytes.NewReader(write(t, c.blocks)), 100))
		if len(got) != c.count || !errors.Is(err, c.err) {
			t.Errorf("%s: %d blocks and %v, want %d and %v", name, len(got), err, c.count, c.err)
		}
	}
}

func TestNames(t *testing.T) {
	h := chain(171, 171)[0].Header
	for got, want := range map[string]string{
		BundleName(99):              "0000000000.dbin.zst",
		BundleName(400_000_123):     "0400000100.dbin.zst",
		OneBlockName(h, ""):         "0000000171-00000000000000ab-00000000000000aa-169-default.dbin.zst",
		OneBlockName(h, "bp-1.a/é"): "0000000171-00000000000000ab-00000000000000aa-169-bp_1_a__.dbin.zst",
	} {
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	if base, ok := ParseBundleName("0400000100.dbin.zst"); !ok || base != 400_000_100 {
		t.Errorf("got %d, %v", base, ok)
	}
	for _, name := range []string{"0000000150.dbin.zst", "100.dbin.zst", "0000000100", "4294967200.dbin.zst", ""} {
		if _, ok := ParseBundleName(name); ok {
			t.Errorf("%q is taken for a bundle", name)
		}
	}
}

func FuzzBlocks(f *testing.F) {
	file := write(f, chain(2, 4))
	f.Add(file)
	f.Add(decompress(f, file))
	f.Fuzz(func(t *testing.T, file []byte) {
		blocks, err := read(file)
		if err != nil && !errors.Is(err, ErrDamaged) {
			t.Fatal(err)
		}
		again, err := read(write(t, blocks))
		if err != nil || len(again) != len(blocks) {
			t.Fatalf("%d of %d blocks can be written and read again: %v", len(again), len(blocks), err)
		}
	})
}
