package deepmind_test

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/deepmind"
	"roundtable/node/reader/internal/readertest"
)

// feed returns a Decoder that has read some lines.
func feed(t testing.TB, recording []byte) *deepmind.Decoder {
	t.Helper()
	d := deepmind.NewDecoder()
	for line := range bytes.Lines(recording) {
		if _, err := d.Decode(bytes.TrimSuffix(line, []byte("\n"))); err != nil {
			t.Fatal(err)
		}
	}
	return d
}

// checkLastLineFails checks that the script's last line is the first to fail, and that the Decoder stays failed.
func checkLastLineFails(t *testing.T, s *script, want string) {
	t.Helper()
	lines := bytes.TrimSuffix(s.Bytes(), []byte("\n"))
	cut := bytes.LastIndexByte(lines, '\n') + 1
	d := feed(t, lines[:cut])
	b, err := d.Decode(lines[cut:])
	if b != nil || err == nil || !strings.Contains(err.Error(), want) {
		t.Fatalf("got the block %v and the error %v, want an error with %q", b, err, want)
	}
	if _, again := d.Decode([]byte("DMLOG DEEP_MIND_VERSION spring 1 0")); !errors.Is(again, err) {
		t.Errorf("the next line gives %v", again)
	}
	if d.Save(io.Discard, io.Discard, new(deepmind.Catalog)) == nil {
		t.Error("a failed Decoder can be saved")
	}
}

func TestVersions(t *testing.T) {
	for _, version := range []string{"leap 13 0", "mandel 13 0", "13 0", "spring 1 0", "spring 1 2\r"} {
		feed(t, []byte("DMLOG DEEP_MIND_VERSION "+version+"\nDMLOG START_BLOCK 2"))
	}
	for _, version := range []string{"spring 2 0", "spring 13 0", "leap 1 0", "leap 14 0", "12", "leap 13 ", "13 0 1"} {
		s := &script{}
		s.line("DEEP_MIND_VERSION %s", version)
		checkLastLineFails(t, s, "is not supported: use Leap 3 to 5")
	}
	for _, line := range []string{"START_BLOCK 5", "APPLIED_TRANSACTION 5 00", "ABIDUMP END"} {
		s := &script{}
		s.line("%s", line)
		checkLastLineFails(t, s, "must begin with nodeos' startup lines")
	}
}

func TestALineThatCannotBeUnderstoodIsAnError(t *testing.T) {
	id := strings.Repeat("0", 64)
	for line, want := range map[string]string{
		"APPLIED_TRANSACTION_V2 10 00":                 `unknown kind of line "APPLIED_TRANSACTION_V2"`,
		"\x1b[2J":                                      `unknown kind of line "\x1b[2J"`,
		"START_BLOCK":                                  "ends before the block number",
		"START_BLOCK 10 11":                            `unexpected text at the end of the line: "11"`,
		"START_BLOCK 4294967296":                       "not a number in range",
		"START_BLOCK 1":                                "does not execute block 1",
		"START_BLOCK 11":                               "block 11 follows block 9: lines were lost",
		"SWITCH_FORK 00 00":                            "does not have 64 hex digits",
		"APPLIED_TRANSACTION 11 00":                    "block 10 is open",
		"APPLIED_TRANSACTION 10 0":                     "the trace has an odd number of hex digits",
		"APPLIED_TRANSACTION 10 00":                    "trace: the data ends too early",
		"ACCEPTED_BLOCK 10 00":                         "block state",
		"ACCEPTED_BLOCK_V2 " + id + " 10 8 00":         "ends before the finality data",
		"ACCEPTED_BLOCK_V2 " + id + " 10 8 00   ":      "ends too early",
		"ABIDUMP ABI app AAAA":                         "no preceding ABIDUMP START",
		"CREATION_OP CALL 0":                           `unknown kind of creation "CALL"`,
		"CREATION_OP ROOT -1":                          "not a number",
		"DB_OP PUT 0 a a a a a 00":                     `unknown operation "PUT"`,
		"DB_OP INS 0 a A a a a 00":                     `the code "A" is not a valid name`,
		"DB_OP INS 0 a a a a a 0g":                     `the row has "g", which is not a hex digit`,
		"DB_OP UPD 0 a a a a a 00:00":                  "old payer",
		"DB_OP UPD 0 a:a a a a a 00":                   "ends before the new row",
		"TBL_OP UPD 0 a a a a":                         `unknown operation "UPD"`,
		"RAM_OP 0 k kv add . a 1 1":                    `unknown namespace "kv"`,
		"RAM_OP 0 \xff table add . a 1 1":              "not printable ASCII",
		"RAM_OP 0 k abi add . a 1 9223372036854775808": "not a number in range",
		"RAM_CORRECTION_OP 0 1 2 a":                    "ends before the delta",
		"RLIMIT_OP STATE REM {}":                       `unknown operation "REM"`,
		"RLIMIT_OP STATE UPD {":                        "RLIMIT_OP: limit",
		"PERM_OP INS 0 1 []":                           "PERM_OP: permission",
		"FEATURE_OP DEACTIVATE " + id + " {}":          `unknown operation "DEACTIVATE"`,
		"TRX_OP CREATE onblock " + id + " 00":          "TRX_OP: transaction",
		"DTRX_OP RETRY 0":                              `unknown operation "RETRY"`,
		"DTRX_OP CREATE 0 a 1 a t t t " + id + " 00":   "DTRX_OP: transaction",
	} {
		t.Run(line, func(t *testing.T) {
			s := started(nil)
			s.start(10)
			s.line("%s", line)
			checkLastLineFails(t, s, want)
		})
	}
}

func TestLinesThatContradictEachOtherAreAnError(t *testing.T) {
	creations := func(actions int, ops ...string) func(*script) {
		return func(s *script) {
			s.start(11)
			for _, op := range ops {
				s.line("CREATION_OP %s", op)
			}
			s.apply(trace{actions: []action{act, act}[:actions]})
		}
	}
	for name, c := range map[string]struct {
		write func(*script)
		want  string
	}{
		"lost start":            {func(s *script) { s.usage("alice") }, "outside of a block"},
		"repeated acceptance":   {func(s *script) { s.accept() }, "block 10 was not started"},
		"lost fork":             {func(s *script) { s.ids[10] = block.ID{9: 1}; s.block(11) }, "has the parent"},
		"lost trace":            {func(s *script) { s.start(11); s.work("a"); s.accept() }, "has no trace"},
		"lost creation":         {creations(2, "ROOT 0"), "do not match the actions"},
		"repeated creation":     {creations(1, "ROOT 0", "ROOT 0"), "eos-vm-oc-enable = none"},
		"creation without root": {creations(1, "INLINE 0"), "do not match the actions"},
		"creator never ran":     {creations(2, "ROOT 0", "INLINE 5"), "do not match the actions"},
		"fork below finality":   {func(s *script) { s.lib = 10; s.block(11); s.start(10) }, "irreversible"},
		"lost end of ABIs":      {func(s *script) { s.line("ABIDUMP START 10 0"); s.start(11) }, "no ABIDUMP END"},
		"bad base64":            {func(s *script) { s.line("ABIDUMP START 10 0"); s.line("ABIDUMP ABI a *") }, "base64"},
		"nested failures": {func(s *script) {
			s.start(11)
			s.apply(trace{deferred: &trace{deferred: &trace{}}})
		}, "contains another"},
		"bytes after a trace": {func(s *script) {
			s.start(11)
			s.line("APPLIED_TRANSACTION 11 %x00", []byte(s.pack(nil, trace{})))
		}, "1 bytes follow"},
	} {
		t.Run(name, func(t *testing.T) {
			s := started(nil)
			s.block(10, setabi("app", v(1)))
			c.write(s)
			checkLastLineFails(t, s, c.want)
		})
	}
}

func TestOtherOutputAndSurplusPaddingAreAccepted(t *testing.T) {
	s := started(nil)
	s.line("ABIDUMP START 9 0")
	s.line("ABIDUMP ABI app %s=", base64.StdEncoding.EncodeToString(v(1)))
	s.WriteString("info  2024-01-01T00:00:00.000 nodeos DMLOG START_BLOCK 99\n\n")
	s.line("ABIDUMP END")
	s.block(10, act)
	equal(t, "JSON", actionJSON(s.decode(t)...), []string{`{"v1":7}`})
}

func TestHeaderAndOpen(t *testing.T) {
	s := started(nil)
	s.lib = 7
	s.start(10)
	d := feed(t, s.Bytes())
	equal(t, "Open after the start", fmt.Sprint(d.Open()), "10 true")
	if d.Save(io.Discard, io.Discard, new(deepmind.Catalog)) == nil {
		t.Error("Save succeeds in the middle of a block")
	}
	s.accept()
	equal(t, "Open after the end", fmt.Sprint(feed(t, s.Bytes()).Open()), "0 false")
	h := readertest.Decode(t, s.Bytes())[0].Header
	equal(t, "header", []any{h.ID, h.Parent, h.LIB, h.Time.Unix()}, []any{s.id(10), s.id(9), uint32(7), int64(946684805)})
}

func TestLoadRefusesADamagedState(t *testing.T) {
	s := started(v(1))
	s.block(10, setabi("app", v(2)))
	whole := save(t, feed(t, s.Bytes()))
	state := whole.state
	for i := range state {
		changed := bytes.Clone(state)
		changed[i] ^= 1
		for _, damaged := range [][]byte{state[:i], changed} {
			if _, err := load(saved{damaged, whole.abis}); err == nil {
				t.Fatalf("a state that is damaged at byte %d loads", i)
			}
		}
	}
}

func TestALoadedDecoderNoticesLostLines(t *testing.T) {
	s := started(nil)
	s.block(10)
	d, err := load(save(t, feed(t, s.Bytes())))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := d.Decode([]byte("DMLOG START_BLOCK 12")); err == nil {
		t.Error("block 12 may follow block 10")
	}
}
