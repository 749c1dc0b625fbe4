package abi_test

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"roundtable/chain/abi"
)

type goldenAction struct {
	Account, Name, JSONData string
	RawData                 []byte
}

type goldenTransaction struct {
	Transaction struct {
		Transaction struct{ Actions, ContextFreeActions []goldenAction }
	}
}

func (g goldenTransaction) actions() []goldenAction {
	return append(g.Transaction.Transaction.Actions, g.Transaction.Transaction.ContextFreeActions...)
}

type goldenBlock struct {
	UnfilteredImplicitTransactionOps []goldenTransaction
	UnfilteredTransactionTraces      []struct {
		ActionTraces []struct {
			Action          goldenAction
			RawReturnValue  []byte
			JSONReturnValue string
		}
		DtrxOps []goldenTransaction
		DBOps   []struct {
			Code, TableName, NewDataJSON string
			NewData                      []byte
		}
	}
}

// sample is a value that Firehose decoded.
type sample struct {
	kind, name, text string
	typ              abi.Type
	data             []byte
}

func unzip(t testing.TB, name string) io.Reader {
	t.Helper()
	dir := os.Getenv("ROUNDTABLE_TEST_FIREHOSE")
	if dir == "" {
		t.Skip("set ROUNDTABLE_TEST_FIREHOSE to a folder with leap5.dmlog.gz and leap5.golden.json.gz: " +
			"codec/testdata/deep-mind-5.0.x.dmlog of pinax-network/firehose-antelope, and its golden file")
	}
	return must(gzip.NewReader(bytes.NewReader(must(os.ReadFile(filepath.Join(dir, name))))))
}

// goldenSamples returns everything that the golden file has decoded, each with the ABI that was in force.
func goldenSamples(t testing.TB) (samples []sample) {
	t.Helper()
	abis := map[string]*abi.ABI{}
	for lines := bufio.NewScanner(unzip(t, "leap5.dmlog.gz")); lines.Scan(); {
		if dump, ok := strings.CutPrefix(lines.Text(), "DMLOG ABIDUMP ABI eosio "); ok {
			abis["eosio"] = must(abi.Parse(must(base64.RawStdEncoding.DecodeString(strings.TrimRight(dump, "=")))))
			break
		}
	}
	var blocks []goldenBlock
	if err := json.NewDecoder(unzip(t, "leap5.golden.json.gz")).Decode(&blocks); err != nil {
		t.Fatal(err)
	}
	add := func(kind string, find func(*abi.ABI, string) (abi.Type, bool), account, name, text string, data []byte) {
		if text != "" {
			typ, _ := find(abis[account], name)
			samples = append(samples, sample{kind, account + "::" + name, text, typ, data})
		}
	}
	addActions := func(kind string, actions ...goldenAction) {
		for _, a := range actions {
			add(kind, (*abi.ABI).Action, a.Account, a.Name, a.JSONData, a.RawData)
		}
	}
	for _, b := range blocks {
		for _, trace := range b.UnfilteredTransactionTraces {
			for _, at := range trace.ActionTraces {
				a := at.Action
				addActions("action", a)
				add("result", (*abi.ABI).Result, a.Account, a.Name, at.JSONReturnValue, at.RawReturnValue)
				var set struct{ Account, ABI string }
				if a.Account == "eosio" && a.Name == "setabi" && json.Unmarshal([]byte(a.JSONData), &set) == nil {
					abis[set.Account] = must(abi.Parse(must(hex.DecodeString(set.ABI))))
				}
			}
			for _, op := range trace.DtrxOps {
				addActions("action outside a trace", op.actions()...)
			}
			for _, op := range trace.DBOps {
				add("row", (*abi.ABI).Table, op.Code, op.TableName, op.NewDataJSON, op.NewData)
			}
		}
		for _, op := range b.UnfilteredImplicitTransactionOps { // Firehose decodes these with the block's last ABIs
			addActions("action outside a trace", op.actions()...)
		}
	}
	return samples
}

func sameJSON(a, b []byte) bool {
	var x, y any
	return json.Unmarshal(a, &x) == nil && json.Unmarshal(b, &y) == nil && reflect.DeepEqual(x, y)
}

// authority matches the one variant that Firehose writes without its type, unlike nodeos and this package.
var authority = regexp.MustCompile(`("producer_authority":)\["block_signing_authority_v0",(.*)\]}$`)

func TestDecodingGivesTheJSONOfFirehose(t *testing.T) {
	counts := map[string]int{}
	for _, s := range goldenSamples(t) {
		counts[s.kind]++
		got, err := s.typ.AppendJSON(nil, s.data)
		if s.name == "eosio::producers" {
			got = authority.ReplaceAll(got, []byte("$1$2}"))
			counts["row with a bare variant"]++
		}
		if err != nil || !sameJSON(got, []byte(s.text)) {
			t.Fatalf("%s %s: %v\n got %.900s\nwant %.900s", s.kind, s.name, err, got, s.text)
		}
	}
	t.Log(counts)
}

func TestEncodingTheActionsOfFirehoseGivesTheirData(t *testing.T) {
	exact, headers := 0, 0
	for _, s := range goldenSamples(t) {
		if s.kind != "action" {
			continue
		}
		got, err := s.typ.Encode([]byte(s.text))
		switch {
		case err == nil && bytes.Equal(got, s.data):
			exact++
		case err == nil && s.name == "eosio::onblock" && len(got) == 115 && bytes.HasPrefix(s.data, got):
			headers++ // the system contract's ABI leaves out the header's last field, its extensions
		default:
			t.Errorf("%s: %v\n got %.60x (%d)\nwant %.60x (%d)", s.name, err, got, len(got), s.data, len(s.data))
		}
	}
	t.Logf("%d actions are exact, %d are block headers without their extensions", exact, headers)
	if exact+headers != 585 {
		t.Errorf("%d actions agree, want 585", exact+headers)
	}
}

func BenchmarkDecodingTheGoldenFile(b *testing.B) {
	samples, size := goldenSamples(b), 0
	for _, s := range samples {
		size += len(s.data)
	}
	b.SetBytes(int64(size))
	b.ReportAllocs()
	var out []byte
	for b.Loop() {
		for _, s := range samples {
			out = must(s.typ.AppendJSON(out[:0], s.data))
		}
	}
	b.ReportMetric(float64(len(samples)), "values/op")
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
