package deepmind_test

import (
	"bytes"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"

	"roundtable/node/reader/internal/readertest"
)

// doubling returns an ABI whose JSON doubles with each level, without any data.
func doubling(levels int) []byte {
	var structs []structDef
	for i := range levels {
		next := fmt.Sprint("s", i+1)
		structs = append(structs, structDef{fmt.Sprint("s", i), "a", next, "b", next})
	}
	return abiOf(append(structs, structDef{fmt.Sprint("s", levels)})...)
}

// heavy returns a valid ABI that takes much memory when parsed.
func heavy(fields, serial int) []byte {
	filler := structDef{fmt.Sprint("filler", serial)}
	for range fields {
		filler = append(filler, "", "s"+strings.Repeat("[]", 20))
	}
	return abiOf(structDef{"s", "heavy", "uint8"}, filler)
}

func account(i int) string {
	return "acct" + string([]byte{byte('a' + i/26/26%26), byte('a' + i/26%26), byte('a' + i%26)})
}

func TestHostileABIsLeaveTheJSONEmpty(t *testing.T) {
	loop := packed{}.text("eosio::abi/1.0").count(2).text("a").text("b").text("b").text("a").
		count(1).text("s").text("").count(1).text("f").text("a").count(1).name("act").text("s").text("").zeros(4)
	hugeCount := packed{}.count(1<<32 - 1)
	for name, c := range map[string]struct{ abi, data []byte }{
		"recursive struct":      {abiOf(structDef{"s", "f", "s"}), nil},
		"alias loop":            {loop, nil},
		"exponential struct":    {doubling(50), nil},
		"many empty elements":   {abiOf(structDef{"s", "f", "e[]"}, structDef{"e"}), hugeCount},
		"deep data":             {abiOf(structDef{"s", "f", "s?"}), bytes.Repeat([]byte{1}, 10000)},
		"huge count in the ABI": {packed{}.text("eosio::abi/1.0").raw(hugeCount), nil},
		"too large":             {append(abiWith("v"), make([]byte, 2<<20)...), nil},
		"too heavy":             {heavy(40000, 0), nil},
	} {
		t.Run(name, func(t *testing.T) {
			s := started(v(1))
			s.block(10, setabi("evil", c.abi), action{account: "evil", name: "act", data: c.data}, act)
			equal(t, "JSON", actionJSON(s.decode(t)...), []string{"", `{"v1":7}`})
		})
	}
}

func TestTheJSONOfABlockIsBoundedAndOthersKeepTheirs(t *testing.T) {
	const count = 2000
	s := started(v(1))
	evil := action{account: "evil", name: "act"}
	s.block(10, setabi("evil", doubling(10))) // 13 KB of JSON for each action
	s.block(11, append(slices.Repeat([]action{evil}, count), act)...)
	s.block(12, evil)

	blocks := s.decode(t)
	json := actionJSON(blocks[1])
	if size := len(strings.Join(json, "")); size < 4<<20 || size > 4<<20+count*600 {
		t.Errorf("the block has %d bytes of JSON, want a little over 4 MiB", size)
	}
	equal(t, "JSON of another contract", json[count], `{"v1":7}`)
	equal(t, "JSON in the next block", actionJSON(blocks[2])[0], json[0])
}

func TestManyHeavyABIsTakeBoundedMemory(t *testing.T) {
	if testing.Short() {
		t.Skip("it fills the cache of ABIs")
	}
	const accounts = 20 // of about 9 MiB each, when parsed
	s := started(v(1))
	var changes, calls []action
	for i := range accounts {
		changes = append(changes, setabi(account(i), heavy(4000, i)))
		calls = append(calls, action{account: account(i), name: "act"})
	}
	s.block(10, changes...)
	const blocks = 3
	for i := range blocks {
		// Each block begins with other accounts, and would parse all ABIs several times if it could.
		first := i * accounts / blocks
		s.block(uint32(11+i), append(slices.Repeat(slices.Concat(calls[first:], calls[:first]), 2), act)...)
	}

	if peak := peakHeap(t, bytes.NewReader(s.Bytes()), 1); peak > 80<<20 {
		t.Errorf("decoding holds %d MiB", peak>>20)
	}
	// decode compares a warm cache with a cold one.
	for _, b := range s.decode(t)[1:] {
		json := actionJSON(b)
		if json[0] != `{"heavy":7}` || !slices.Contains(json, "") || json[len(json)-1] != `{"v1":7}` {
			t.Errorf("block %d has %q; want JSON for the first heavy ABI and the light one, but not for all", b.Number, json)
		}
	}
}

func TestOrdinaryABIsAreDecodedEvenIfTheyOverflowTheCache(t *testing.T) {
	if testing.Short() {
		t.Skip("it fills the cache of ABIs")
	}
	const accounts = 200 // of about 400 KiB each, like the system contract's
	var changes, calls []action
	for i := range accounts {
		changes = append(changes, setabi(account(i), heavy(170, i)))
		calls = append(calls, action{account: account(i), name: "act"})
	}
	s := started(nil)
	s.block(10, changes...)
	s.block(11, slices.Repeat(calls, 2)...)
	b := readertest.Message(t, readertest.Decode(t, s.Bytes())[1].Payload)
	equal(t, "JSON", actionJSON(b), slices.Repeat([]string{`{"heavy":7}`}, 2*accounts))
}

func TestMemoryDoesNotGrowWithTheInput(t *testing.T) {
	s := started(v(1))
	s.block(10, action{account: "other", name: "act", data: make([]byte, 10<<20)})
	small := s.Len()
	for i := range uint32(3000) {
		s.lib = 9 + i
		s.block(11+i, setabi("app", v(int(i))), act)
	}
	before := liveHeap()
	d := feed(t, s.Bytes())
	if held := liveHeap() - before; held > 2<<20 {
		t.Errorf("the Decoder holds %d KiB after a huge block and %d KiB of small ones", held>>10, (s.Len()-small)>>10)
	}
	save(t, d)
	runtime.KeepAlive(s) // or freeing the input would hide the growth
}

// Each shape has n of something that a naive decoder would search, copy or recurse into n times.
func TestCostIsLinear(t *testing.T) {
	size := 2000
	if os.Getenv("ROUNDTABLE_FULL") != "" {
		size *= 10 // now even a loop that does almost nothing stands out from the noise
	}
	for name, write := range map[string]func(s *script, n int){
		"a chain of inline actions": func(s *script, n int) {
			s.start(10)
			s.line("CREATION_OP ROOT 0")
			for i := range 4 * n {
				s.line("CREATION_OP INLINE %d", i)
			}
			s.apply(trace{status: noReceipt})
			s.accept()
		},
		"changes and uses of ABIs in one transaction": func(s *script, n int) {
			s.start(10)
			var actions []action
			for i := range n / 4 {
				s.deferredOp("CREATE", 2*i, transactionOf(act))
				actions = append(actions, setabi("app", v(i)), act)
			}
			s.apply(trace{actions: actions})
			s.accept()
		},
		"forks while finality stands still": func(s *script, n int) {
			for i := range uint32(n / 8) {
				s.block(10+i, setabi(account(int(i)), v(1)))
				s.block(10+i, setabi("app", v(int(i))))
			}
		},
		"failures after many removals": func(s *script, n int) {
			s.start(10)
			for range n {
				s.line(removal)
				s.usage("alice")
			}
			for range n {
				s.line("DTRX_OP FAILED 0")
			}
			s.apply(trace{})
			s.accept()
		},
		"uses of an ABI that no block can afford": func(s *script, n int) {
			s.block(10, append([]action{setabi("app", heavy(min(2*n, 40000), 0))}, slices.Repeat([]action{act}, n/4)...)...)
		},
	} {
		t.Run(name, func(t *testing.T) {
			var costs [2]cost
			for i, n := range []int{size, size * growth} {
				s := started(v(1))
				write(s, n)
				costs[i] = measure(t, func() { readertest.Decode(t, s.Bytes()) })
			}
			if err := checkGrowth(costs[0], costs[1]); err != nil {
				t.Error(err)
			}
		})
	}
}
