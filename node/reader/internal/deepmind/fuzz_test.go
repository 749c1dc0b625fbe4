package deepmind_test

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/deepmind"
	"roundtable/node/reader/internal/pb/antelope"
	"roundtable/node/reader/internal/readertest"
)

// growth is the ratio of the sizes of two inputs whose costs are compared.
const growth = 8

// checkGrowth allows twice the linear cost, plus what does not depend on the size: a block's allowance of JSON,
// and the noise of a busy machine. A quadratic cost would be eight times the linear one.
func checkGrowth(small, large cost) error {
	if large.bytes > 2*growth*small.bytes+32<<20 || large.cpu > 2*growth*small.cpu+250*time.Millisecond {
		return fmt.Errorf("%d times the input takes %v instead of %v, and allocates %d bytes instead of %d",
			growth, large.cpu, small.cpu, large.bytes, small.bytes)
	}
	return nil
}

// sample is a few blocks of a recording, with the state that precedes them.
type sample struct {
	state saved
	lines []byte
}

// decode returns the blocks up to the first error, and whether there was none.
func (s sample) decode() (blocks []*block.Block, complete bool) {
	d, err := load(s.state)
	if err != nil {
		panic(err)
	}
	for line := range bytes.Lines(s.lines) {
		b, err := d.Decode(bytes.TrimSuffix(line, []byte("\n")))
		if err != nil {
			return blocks, false
		}
		if b != nil {
			blocks = append(blocks, b)
		}
	}
	return blocks, true
}

// check decodes a sample, which may fail, but must not panic, cost too much, or give a malformed block.
func (s sample) check(t testing.TB) (used cost, complete bool, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
		}
	}()
	var blocks []*block.Block
	used = measure(t, func() { blocks, complete = s.decode() })
	size := len(s.state.abis) + len(s.lines)
	if used.bytes > uint64(32<<20+256*size) || used.cpu > time.Second+time.Duration(size)*2*time.Microsecond {
		return used, complete, fmt.Errorf("%d bytes take %v and allocate %d bytes", size, used.cpu, used.bytes)
	}
	for _, b := range blocks {
		if err := checkPayload(b); err != nil {
			return used, complete, fmt.Errorf("block %d: %w", b.Number(), err)
		}
	}
	return used, complete, nil
}

func checkPayload(b *block.Block) error {
	var m antelope.Block
	if err := proto.Unmarshal(b.Payload, &m); err != nil {
		return err
	}
	if m.Id != b.ID.String() || int(m.UnfilteredTransactionTraceCount) != len(m.UnfilteredTransactionTraces) {
		return fmt.Errorf("it has the id %s and a count of %d traces", m.Id, m.UnfilteredTransactionTraceCount)
	}
	var texts []string
	for _, t := range m.UnfilteredTransactionTraces {
		for _, a := range t.ActionTraces {
			texts = append(texts, a.Action.JsonData, a.JsonReturnValue)
		}
		for _, op := range t.DbOps {
			texts = append(texts, op.OldDataJson, op.NewDataJson)
		}
	}
	for _, text := range texts {
		if text != "" && !json.Valid([]byte(text)) {
			return fmt.Errorf("invalid JSON: %.200q", text)
		}
	}
	return nil
}

// scripts returns a small recording of each special case.
func scripts() (all [][]byte) {
	for _, c := range outcomes {
		s := started(v(1))
		s.start(10)
		c.write(s)
		s.accept()
		all = append(all, s.Bytes())
	}
	for _, c := range histories {
		s := started(v(1))
		c.write(s)
		all = append(all, s.Bytes())
	}
	s := newScript()
	s.genesis()
	s.block(2, setabi("app", doubling(8)), act)
	return append(all, s.Bytes())
}

// samples cuts a recording into pieces of whole blocks.
func samples(t testing.TB, recording []byte) (all []sample) {
	const size = 16 << 10
	d := deepmind.NewDecoder()
	next := sample{state: save(t, d)}
	for line := range bytes.Lines(recording) {
		b, err := d.Decode(bytes.TrimSuffix(line, []byte("\n")))
		if err != nil {
			t.Fatal(err)
		}
		if next.lines = append(next.lines, line...); b != nil && len(next.lines) >= size {
			all, next = append(all, next), sample{state: save(t, d)}
		}
	}
	return append(all, next)
}

// Run FuzzDecode with -fuzzminimizetime 10x: minimizing inputs of this size would take up all the time.
func FuzzDecode(f *testing.F) {
	for _, lines := range scripts() {
		f.Add(lines)
	}
	state := save(f, deepmind.NewDecoder())
	f.Fuzz(func(t *testing.T, lines []byte) {
		if _, _, err := (sample{state, lines}).check(t); err != nil {
			t.Fatal(err)
		}
	})
}

// mutator changes recordings in ways that keep most of a line intact, which a fuzzer of bytes rarely manages: it
// mutates the data under hex and base64.
type mutator struct{ *rand.Rand }

var edgeCases = []string{
	"\x00", "\x01", "\x7f", "\x80", "\xff", "\xff\xff\xff\xff\x0f", "\xff\xff\xff\x7f", "[]", "?", "$", " ", ":", "-",
	"\"", "0", "1", "4294967295", "18446744073709551616",
}

func (m mutator) part(size int) (from, to int) {
	from = m.IntN(size + 1)
	return from, min(from+1+m.IntN(1<<m.IntN(8)), size)
}

func (m mutator) bytes(data []byte) []byte {
	data = bytes.Clone(data)
	from, to := m.part(len(data))
	switch m.IntN(8) {
	case 0:
		return slices.Delete(data, from, to)
	case 1:
		return slices.Insert(data, from, []byte(edgeCases[m.IntN(len(edgeCases))])...)
	case 2:
		copy(data[m.IntN(len(data)+1):], data[from:to])
	case 3, 4:
		copy(data[from:], []byte{byte(m.Uint32())})
	default:
		copy(data[from:], edgeCases[m.IntN(len(edgeCases))])
	}
	return data
}

// inWord applies a change to one word of a line, or to the data that the word spells. Long words are likelier.
func (m mutator) inWord(line []byte, change func([]byte) []byte) []byte {
	at := m.IntN(len(line))
	from, to := bytes.LastIndexAny(line[:at], " :")+1, at+max(bytes.IndexAny(line[at:], " :\n"), 0)
	word := line[from:to]
	if data, err := hex.AppendDecode(nil, word); err == nil && len(word) > 10 {
		word = hex.AppendEncode(nil, change(data))
	} else if data, err := base64.StdEncoding.AppendDecode(nil, word); err == nil && len(word) > 40 {
		word = base64.StdEncoding.AppendEncode(nil, change(data))
	} else {
		word = change(word)
	}
	return slices.Concat(line[:from], word, line[to:])
}

func (m mutator) mutate(lines [][]byte) [][]byte {
	i, j := m.IntN(len(lines)), m.IntN(len(lines))
	switch m.IntN(12) {
	case 0:
		lines[i] = []byte("\n")
	case 1:
		lines[i], lines[j] = lines[j], lines[i]
	case 2:
		lines = slices.Insert(lines, i, lines[j])
	default:
		if len(lines[j]) > len(lines[i]) {
			i = j
		}
		lines[i] = m.inWord(lines[i], m.bytes)
	}
	return lines
}

// inflate repeats some lines, or a part of a word, until that adds the given number of bytes.
func (m mutator) inflate(lines [][]byte, added int) []byte {
	repeat := func(data []byte, from, to int) []byte {
		return slices.Concat(data[:to], bytes.Repeat(data[from:to], added/max(to-from, 1)), data[to:])
	}
	if i := m.IntN(len(lines)); m.IntN(2) == 0 {
		line := m.inWord(lines[i], func(data []byte) []byte {
			from, to := m.part(len(data))
			return repeat(data, from, to)
		})
		return slices.Concat(slices.Concat(lines[:i]...), line, slices.Concat(lines[i+1:]...))
	}
	from, to := m.part(len(lines))
	return repeat(slices.Concat(lines...), len(slices.Concat(lines[:from]...)), len(slices.Concat(lines[:to]...)))
}

// try runs the case of one seed, and reports whether its lines were accepted.
func try(t testing.TB, corpus [][]sample, seed uint64) (complete bool, err error) {
	m := mutator{rand.New(rand.NewPCG(seed, 0))}
	recording := corpus[m.IntN(len(corpus))]
	s := recording[m.IntN(len(recording))]
	lines := append(slices.Collect(bytes.Lines(s.lines)), []byte("\n"))
	for range 1 + m.IntN(3) {
		lines = m.mutate(lines)
	}
	_, complete, err = sample{s.state, slices.Concat(lines...)}.check(t)
	if err != nil || m.IntN(20) != 0 {
		return complete, err
	}
	var costs [2]cost
	for i, added := range []int{128 << 10, growth * 128 << 10} {
		same := mutator{rand.New(rand.NewPCG(seed, 1))}
		if costs[i], _, err = (sample{s.state, same.inflate(lines, added)}).check(t); err != nil {
			return complete, err
		}
	}
	return complete, checkGrowth(costs[0], costs[1])
}

// TestMutations runs 1,000 seeds, or as many as fit into the time that ROUNDTABLE_FUZZ gives, such as 10m. It begins
// with ROUNDTABLE_SEED.
func TestMutations(t *testing.T) {
	first, cases, length := uint64(1), uint64(1000), time.Duration(0)
	var err error
	if text := os.Getenv("ROUNDTABLE_SEED"); text != "" {
		if first, err = strconv.ParseUint(text, 10, 64); err != nil {
			t.Fatalf("ROUNDTABLE_SEED: %v", err)
		}
	}
	if text := os.Getenv("ROUNDTABLE_FUZZ"); text != "" {
		if length, err = time.ParseDuration(text); err != nil {
			t.Fatalf("ROUNDTABLE_FUZZ: %v", err)
		}
	}
	var written []sample
	for _, lines := range scripts() {
		written = append(written, samples(t, lines)...)
	}
	corpus := [][]sample{written}
	paths := readertest.Recordings(t)
	if dir := os.Getenv(readertest.PublicVariable); dir != "" {
		for _, r := range publicRecordings {
			paths = append(paths, filepath.Join(dir, r.name+".dmlog.gz"))
		}
	}
	for _, path := range paths {
		corpus = append(corpus, samples(t, readertest.Read(t, path)))
	}

	var n, accepted uint64
	for start := time.Now(); n < cases || time.Since(start) < length; n++ {
		complete, err := try(t, corpus, first+n)
		if err != nil {
			t.Fatalf("ROUNDTABLE_SEED=%d: %v", first+n, err)
		}
		if complete {
			accepted++
		}
	}
	t.Logf("%d cases from seed %d; %d were accepted", n, first, accepted)
	if accepted < n/10 || accepted > n*9/10 {
		t.Error("the mutations reach either only the errors or none of them")
	}
}
