package convert

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/klauspost/compress/zstd"
	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"roundtable/node/reader/internal/readertest"
	"roundtable/test/kit"
)

// run returns the lines of a nodeos that executes the blocks from first to last.
func run(first, last uint32) []byte { return (&readertest.Chain{Transactions: 1}).Run(first, last) }

func convert(t *testing.T, input []byte, o Options) (Summary, error) {
	o.Name = "input"
	return Run(t.Context(), bytes.NewReader(input), o)
}

func mustConvert(t *testing.T, input []byte, o Options) Summary {
	t.Helper()
	s, err := convert(t, input, o)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func expectError(t *testing.T, err error, text string) {
	t.Helper()
	if e, ok := errors.AsType[*Error](err); !ok || !strings.Contains(e.Error(), text) || e.Hint == "" {
		t.Errorf("got %#v (%v), want %q and a hint", err, err, text)
	}
}

func gzipped(data []byte) []byte {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, _ = w.Write(data) // a bytes.Buffer cannot fail
	_ = w.Close()
	return packed.Bytes()
}

func TestFormsOfInput(t *testing.T) {
	plain := run(2, 20)
	var want bytes.Buffer
	mustConvert(t, plain, Options{JSON: &want})
	printed := readertest.Reference(t, want.Bytes())
	for i, b := range readertest.Decode(t, plain) {
		if !proto.Equal(printed[i], readertest.Message(t, b.Payload)) {
			t.Fatalf("line %d is not block %d", i+1, b.Number())
		}
	}
	encoder, err := zstd.NewWriter(nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, input := range map[string][]byte{
		"gzip":             gzipped(plain),
		"zstd":             encoder.EncodeAll(plain, nil),
		"CRLF":             bytes.ReplaceAll(plain, []byte("\n"), []byte("\r\n")),
		"other lines":      bytes.ReplaceAll(plain, []byte("\n"), []byte("\ninfo  nodeos \xff DMLOG\n\n")),
		"no final newline": plain[:len(plain)-1],
	} {
		var got bytes.Buffer
		if s := mustConvert(t, input, Options{JSON: &got}); got.String() != want.String() || s.Warnings != nil {
			t.Errorf("%s: other output, or warnings: %+v", name, s)
		}
	}
}

// writes records each Write.
type writes []string

func (w *writes) Write(p []byte) (int, error) {
	*w = append(*w, string(p))
	return len(p), nil
}

func TestFire(t *testing.T) {
	var got, want writes
	mustConvert(t, run(10, 12), Options{Fire: &got})
	for i, b := range readertest.Decode(t, run(10, 12)) {
		want = append(want, fmt.Sprintf("FIRE BLOCK %d %s %d %s %d %d %s\n", 10+i, b.ID, 9+i, b.Parent, 8+i,
			1746684805_000000000+i*500_000000, base64.StdEncoding.EncodeToString(b.Payload)))
	}
	want[0] = "FIRE INIT 3.0 sf.antelope.type.v1.Block\n" + want[0]
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestOutcomes(t *testing.T) {
	good, packed := run(2, 9), gzipped(run(2, 9))
	same, other := readertest.Chain{}, readertest.Chain{Seed: 1}
	for name, c := range map[string]struct {
		input          []byte
		start, stop    uint32
		blocks         int
		error, warning string
	}{
		"empty":          {error: "input has no deep-mind line"},
		"ordinary log":   {input: []byte("info  nodeos started\n"), error: "no deep-mind line"},
		"only a start":   {input: readertest.StartupOutput(1), warning: "no accepted block"},
		"no start":       {input: good[len(readertest.StartupOutput(1)):], error: "input, line 1: START_BLOCK"},
		"bad line":       {input: slices.Concat(good, []byte("DMLOG X\n"), good), blocks: 8, error: "input, line 37: "},
		"inside a block": {input: good[:len(good)-11], blocks: 7, warning: "ends inside block 9"},
		"inside a line":  {input: slices.Concat(good, []byte("DMLOG STA")), blocks: 8, warning: "inside line 37"},
		"torn line": {
			input: slices.Concat(good[:len(good)-11], run(7, 10)), blocks: 11, warning: "line 36: nodeos was killed",
		},
		"line torn twice": {
			input:  slices.Concat(good[:len(good)-11], run(7, 10)[:20], run(7, 10)),
			blocks: 11, warning: "line 36: nodeos was killed",
		},
		"joined lines": {
			input: bytes.Replace(good, []byte("\nDMLOG ACCEPTED"), []byte("DMLOG ACCEPTED"), 1), error: "line 7: ",
		},
		"lost line": {
			input: slices.Concat(good, []byte("DMLOG X"), same.Blocks(10, 11)), blocks: 8, error: "line 37: two lines",
		},
		"CR":              {input: bytes.ReplaceAll(good, []byte("\n"), []byte("\r")), error: "end with CR"},
		"twice":           {input: slices.Concat(good, good), blocks: 16},
		"two chains":      {input: slices.Concat(good, other.Run(5, 12)), blocks: 12, error: "two different blocks 7"},
		"two chains too":  {input: slices.Concat(good, other.Run(8, 12)), blocks: 9, error: "two different blocks 7"},
		"truncated gzip":  {input: packed[:len(packed)-4], blocks: 8, error: "unexpected EOF"},
		"range":           {input: slices.Concat(good, []byte("DMLOG X\n")), start: 4, stop: 6, blocks: 3},
		"stop not final":  {input: good, stop: 8, blocks: 7, warning: "before the stop block 8 is irreversible"},
		"ends too early":  {input: good, stop: 10, blocks: 8, error: "ends at block 9, before the stop block 10"},
		"begins too late": {input: run(5, 9), start: 4, blocks: 5, error: "begins at block 5"},
		"outside":         {input: good, start: 10, error: "input contains blocks 2 to 9"},
		"gap outside":     {input: slices.Concat(good, run(20, 21)), start: 20, blocks: 2},
		"gap": {
			input: slices.Concat(good, run(20, 21)), blocks: 10,
			error: "gap: blocks 10 to 19", warning: "skips blocks 10 to 19",
		},
		"gap and replay": {input: slices.Concat(good, run(11, 12), run(9, 12)), blocks: 14, warning: "skips block 10"},
	} {
		t.Run(name, func(t *testing.T) {
			var out writes
			s, err := convert(t, c.input, Options{Start: c.start, Stop: c.stop, JSON: &out})
			if c.error != "" {
				expectError(t, err, c.error)
			} else if err != nil {
				t.Error(err)
			}
			warnings := strings.Join(s.Warnings, "\n")
			if len(out) != c.blocks || s.Blocks != int64(c.blocks) || !strings.Contains(warnings, c.warning) ||
				c.warning == "" && warnings != "" {
				t.Errorf("%d lines, %+v", len(out), s)
			}
		})
	}
}

func TestLostForksAreNoOtherChain(t *testing.T) {
	forks := readertest.Read(t, "../readertest/testdata/forks.dmlog.gz")
	mustConvert(t, slices.Concat(forks, forks), Options{})
}

func TestFailingOutput(t *testing.T) {
	r, w := io.Pipe()
	_ = r.Close()
	if _, err := convert(t, run(2, 9), Options{JSON: w}); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("got %v", err)
	}
}

// folder returns the options for a store in a new folder.
func folder(t *testing.T) (Options, string) {
	dir := t.TempDir()
	return Options{Store: "file://" + dir, WorkDir: filepath.Join(dir, ".reader")}, dir
}

// expectFiles compares the beginnings of the store's names.
func expectFiles(t *testing.T, dir string, want ...string) {
	t.Helper()
	paths, _ := filepath.Glob(dir + "/*-blocks/[0-9]*") // the pattern is valid
	var got []string
	for _, path := range paths {
		got = append(got, filepath.Base(filepath.Dir(path))+"/"+strings.TrimLeft(filepath.Base(path)[:9], "0")+
			filepath.Base(path)[9:10])
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestLaterRunContinues(t *testing.T) {
	o, dir := folder(t)
	mustConvert(t, run(100, 202), o)
	expectFiles(t, dir, "merged-blocks/100", "one-blocks/200", "one-blocks/201", "one-blocks/202")

	if s := mustConvert(t, run(200, 301), o); s.Uploaded != 299 || len(s.Warnings) != 1 {
		t.Errorf("got %+v", s)
	}
	_, err := convert(t, run(305, 310), o)
	expectError(t, err, "there is a gap")
	mustConvert(t, run(299, 310), o)

	_, err = convert(t, run(2, 110), o)
	expectError(t, err, "began at block 100")
	_, err = convert(t, (&readertest.Chain{Seed: 1}).Run(305, 320), o)
	expectError(t, err, "contradicts")
}

func TestCompleteRangesLeaveNoState(t *testing.T) {
	o, dir := folder(t)
	for _, base := range []uint32{200, 100} {
		o.Start, o.Stop = base, base+99
		mustConvert(t, run(2, 320), o)
		if _, err := os.Stat(o.WorkDir); err == nil {
			t.Error("the work folder is still there")
		}
	}
	expectFiles(t, dir, "merged-blocks/100", "merged-blocks/200")

	o.WorkDir = dir
	mustConvert(t, run(2, 320), o)
	expectFiles(t, dir, "merged-blocks/100", "merged-blocks/200")

	_, err := convert(t, (&readertest.Chain{Seed: 1}).Run(2, 320), o)
	expectError(t, err, "another chain")
}

func TestBlocksBeforeABadLineAreWritten(t *testing.T) {
	o, dir := folder(t)
	_, err := convert(t, append(run(2, 101), "DMLOG X\n"...), o)
	expectError(t, err, "line 405")
	expectFiles(t, dir, "merged-blocks/0", "one-blocks/100", "one-blocks/101")
}

func TestMissingStoreConsumesNoInput(t *testing.T) {
	o, _ := folder(t)
	o.Store += "/missing"
	_, err := Run(t.Context(), iotest.ErrReader(errors.New("it was read")), o)
	expectError(t, err, "missing")
}

// trigger calls a function at its first Write.
type trigger func()

func (f trigger) Write(p []byte) (int, error) {
	f()
	return len(p), nil
}

func TestInterrupt(t *testing.T) {
	chain := readertest.Chain{Transactions: 1}
	for _, grace := range []time.Duration{0, time.Hour} {
		o, dir := folder(t)
		ctx, interrupt := context.WithCancel(t.Context())
		pipe, nodeos := io.Pipe()
		go func() {
			_, _ = nodeos.Write(chain.Run(2, 2)) // fails only after the test
			if <-ctx.Done(); grace > 0 {
				_, _ = nodeos.Write(chain.Blocks(3, 3))
				_ = nodeos.Close()
			}
		}()
		o.Grace, o.JSON = grace, trigger(interrupt)
		s, err := Run(ctx, pipe, o)
		_ = pipe.Close()
		if err != nil || !s.Interrupted {
			t.Errorf("got %+v, %v", s, err)
		}
		if grace > 0 {
			expectFiles(t, dir, "one-blocks/2", "one-blocks/3")
		} else {
			expectFiles(t, dir, "one-blocks/2")
		}
	}
}

func TestCoverage(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		numbers := rapid.SliceOfN(rapid.Uint32Range(2, 30), 1, 40).Draw(t, "numbers")
		var c coverage
		for _, number := range numbers {
			c.add(number)
		}
		for number := range uint32(32) {
			missing := number > slices.Min(numbers) && number < slices.Max(numbers) && !slices.Contains(numbers, number)
			if slices.ContainsFunc(c.gaps, func(s span) bool { return s.first <= number && number <= s.last }) != missing {
				t.Fatalf("block %d, gaps %v", number, c.gaps)
			}
		}
	})
}

func TestJSONEqualsThePublicReferences(t *testing.T) {
	for input, reference := range map[string]string{
		"leap5.dmlog.gz": "leap5.golden.json.gz", "savanna-forks.dmlog.gz": "savanna-forks.jsonl.gz",
		"savanna-transfers.dmlog.gz": "savanna-transfers.jsonl.gz",
	} {
		var out bytes.Buffer
		mustConvert(t, readertest.Read(t, readertest.PublicPath(t, input)), Options{JSON: &out})
		got := readertest.Reference(t, out.Bytes())
		want := readertest.Reference(t, readertest.Read(t, readertest.PublicPath(t, reference)))
		if len(got) != len(want) {
			t.Fatalf("%s: %d blocks, want %d", input, len(got), len(want))
		}
		for i := range want {
			if diff := readertest.Diff(want[i], got[i]); diff != "" {
				t.Fatalf("%s, line %d: %s", input, i+1, diff)
			}
		}
	}
}

func TestRangesThatMeetInsideABundleCompleteIt(t *testing.T) {
	for _, order := range [][]span{{{2, 200}, {201, 399}}, {{201, 399}, {2, 200}}} {
		o, dir := folder(t)
		for i, r := range order {
			o.Start, o.Stop = r.first, r.last
			if s := mustConvert(t, run(r.first, r.last+5), o); (len(s.Warnings) > 0) != (i == 0) {
				t.Errorf("%s: the warnings are %q", r, s.Warnings)
			}
		}
		whole, wholeDir := folder(t)
		mustConvert(t, run(2, 405), whole)
		const name = "/merged-blocks/0000000200.dbin.zst"
		if kit.ReadFile(t, dir+name) != kit.ReadFile(t, wholeDir+name) {
			t.Errorf("%v: the joined bundle differs from that of one pass", order)
		}
	}
}

func TestARangeFailsWithoutItsLastBundle(t *testing.T) {
	o, _ := folder(t)
	o.Start, o.Stop = 100, 199
	_, err := convert(t, run(2, 199), o)
	expectError(t, err, "not complete")
}

func TestALaterRunFillsTheGapAfterTheStartBlock(t *testing.T) {
	o, dir := folder(t)
	o.Start = 100
	_, err := convert(t, run(200, 305), o)
	expectError(t, err, "there is a gap: blocks 100 to 199")

	below := o
	below.Stop = 149
	_, err = convert(t, run(100, 205), below)
	expectError(t, err, "began at block 200")

	if s := mustConvert(t, run(100, 205), o); s.Waiting != 0 {
		t.Errorf("got %d waiting files, want 0", s.Waiting)
	}
	if _, err := os.Stat(dir + "/merged-blocks/0000000100.dbin.zst"); err != nil {
		t.Errorf("got %v, want the bundle of the gap", err)
	}
}
