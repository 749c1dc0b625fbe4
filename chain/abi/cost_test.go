package abi_test

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"roundtable/chain/abi"
)

var parsers = map[string]func([]byte) (*abi.ABI, error){"Parse": abi.Parse, "ParseFirehose": abi.ParseFirehose}

// allocated returns the bytes that f allocates. Unlike time, that does not depend on the machine's load.
func allocated(f func()) int {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return int(after.TotalAlloc - before.TotalAlloc)
}

// cpuTime returns the CPU time that the process uses during f. Waiting for a busy machine does not count.
func cpuTime(f func()) time.Duration {
	now := func() time.Duration {
		var usage syscall.Rusage
		must(0, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	start := now()
	f()
	return now() - start
}

// checkCost requires that parsing and decoding cost no more than the sizes of their inputs allow.
func checkCost(t *testing.T, parse func([]byte) (*abi.ABI, error), binary, data []byte) {
	t.Helper()
	const slack = 256 << 10 // also for what other goroutines allocate meanwhile
	var contract *abi.ABI
	var err error
	if cost := allocated(func() { contract, err = parse(binary) }); cost > slack+1024*len(binary) {
		t.Errorf("parsing %d bytes allocates %d", len(binary), cost)
	}
	if err != nil {
		return
	}
	for _, find := range []func(string) (abi.Type, bool){contract.Action, contract.Result} {
		typ, _ := find("a")
		checkDecoding(t, typ, data)
		limit, spent := 16<<10+128*len(data), 0
		cost := allocated(func() { _, spent, _ = typ.AppendJSONWithin(nil, data, 1<<30) })
		if spent > limit+1024+6*len(data) || cost > slack+8*limit {
			t.Errorf("decoding %d bytes spends %d and allocates %d", len(data), spent, cost)
		}
	}
}

// hostileABIs have about n definitions or uses, and names whose length also grows with n.
func hostileABIs(n int) map[string][]byte {
	long := strings.Repeat("n", 20*n)
	many := func(format string) []string {
		all := make([]string, n)
		for i := range all {
			all[i] = fmt.Sprintf(format, i, i+1)
		}
		return all
	}
	words := func(word string) string { return strings.Repeat(" "+word, n) }
	return map[string][]byte{
		"uses of a long alias": packABI("s", "alias a "+long, "struct "+long,
			"variant v"+words("a"), "struct s"+words("f:a")),
		"a chain of aliases": packABI("t0", many("alias t%d t%d")...),
		"a chain of bases":   packABI("t0", many("struct t%d:t%d")...),
		"doubling":           packABI("t0", append(many("struct t%d a:t%d b:t%[2]d")[:50], "struct t50")...),
		"undefined types":    packABI("s", "struct s"+words(":")),
		"escaped names":      packABI("s[]", "struct s "+strings.Repeat("\x01", n)+":bool"),
		"absent extensions":  packABI("s[]", "struct s"+words("f:bool$")),
		"many suffixes":      packABI("s", "struct s"+strings.Repeat(" f:bool"+strings.Repeat("[]", 60), n/60)),
		"empty elements":     packABI("s[][]", "struct s:b", "struct b"),
	}
}

// Twenty times the size may take 100 times as long, because of caches and garbage collection. Quadratic cost gives 400.
func TestCostIsLinear(t *testing.T) {
	if testing.Short() {
		t.Skip("it parses megabytes of ABIs")
	}
	small, large := hostileABIs(2500), hostileABIs(50_000)
	data := []byte{0xff, 0x7f, 0xff, 0x7f}
	for name := range small {
		for parser, parse := range parsers {
			t.Run(parser+"/"+name, func(t *testing.T) {
				base := cpuTime(func() { checkCost(t, parse, small[name], data) })
				if cost := cpuTime(func() { checkCost(t, parse, large[name], data) }); cost > 100*base+time.Second {
					t.Errorf("%v of CPU time, after %v for the small ABI", cost, base)
				}
			})
		}
	}
}

func TestSizeIsAnUpperEstimate(t *testing.T) {
	live := func() int {
		var stats runtime.MemStats
		runtime.GC()
		runtime.GC() // the first only moves what pools hold
		runtime.ReadMemStats(&stats)
		return int(stats.HeapAlloc)
	}
	for name, binary := range hostileABIs(5000) {
		for parser, parse := range parsers {
			before := live()
			contract := must(parse(binary))
			if used := live() - before; used > contract.Size()+16<<10 {
				t.Errorf("%s, %s: Size is %d, but it uses %d", parser, name, contract.Size(), used)
			}
		}
	}
}

func TestABudgetIsSpentEvenByAFailure(t *testing.T) {
	typ, data := typeOf("uint8[]"), append([]byte{100}, make([]byte, 100)...)
	for _, c := range []struct {
		data                []byte
		budget, least, most int
		ok                  bool
	}{
		{data, 201, 201, 201, true},
		{data, 200, 200, 201, false},
		{data[:51], 1000, 100, 110, false},
		{data, 0, 0, 2, false},
		{data, -1000, 0, 0, false},
	} {
		out, spent, err := typ.AppendJSONWithin([]byte("kept"), c.data, c.budget)
		if (err == nil) != c.ok || spent < c.least || spent > c.most || !c.ok && string(out) != "kept" {
			t.Errorf("%d bytes within %d: spent %d: %q, %v", len(c.data), c.budget, spent, out, err)
		}
	}
}

// Long keys take another path through base58 than short ones. Encode has a third, so a round trip checks both.
func TestSignaturesOfEverySize(t *testing.T) {
	for _, size := range []int{0, 184, 185, 186, 187, 188, 4000} {
		for _, first := range []byte{0, 31} {
			data := slices.Concat([]byte{2, first}, bytes.Repeat([]byte{0xa7}, 64), []byte{0},
				[]byte{byte(size) | 0x80, byte(size >> 7)}, make([]byte, size))
			text, rest, err := abi.AppendSignature(nil, append(data, "rest"...))
			if err != nil || string(rest) != "rest" {
				t.Fatalf("%d: %q, %v", size, rest, err)
			}
			if back, err := typeOf("signature").Encode([]byte(quoted(string(text)))); !bytes.Equal(back, data) {
				t.Errorf("%d: %.40s: %v", size, text, err)
			}
		}
	}
	if text, _, err := abi.AppendPublicKey(nil, must(hex.DecodeString(k1KeyHex))); string(text) != k1Key {
		t.Errorf("%s, %v", text, err)
	}
}

func FuzzCost(f *testing.F) {
	for _, binary := range hostileABIs(60) {
		f.Add(binary, []byte{0xff, 0x7f, 0xff, 0x7f})
	}
	for _, e := range firehoseExamples {
		f.Add(packABI(e.typ, firehoseDefinitions...), must(hex.DecodeString(e.hex)))
	}
	for _, e := range examples() {
		f.Add(packABI(e.typ), must(hex.DecodeString(e.hex)))
	}
	f.Fuzz(func(t *testing.T, binary, data []byte) {
		for _, parse := range parsers {
			size := len(binary) + len(data)
			limit := time.Second + time.Duration(size)*50*time.Microsecond
			if cost := cpuTime(func() { checkCost(t, parse, binary, data) }); cost > limit {
				t.Errorf("%d bytes take %v of CPU time", size, cost)
			}
		}
	})
}
