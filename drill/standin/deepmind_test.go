package standin

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"roundtable/chain/k1"
	"roundtable/node/nodeapi"
	"roundtable/node/reader"
)

const deepMindConfig = "deep-mind = true\napi-accept-transactions = false\np2p-accept-transactions = false"

func TestDeepMindNeedsANodeWithoutTransactions(t *testing.T) {
	t.Parallel()
	g := writeGenesis(t)
	for config, want := range map[string]string{
		"deep-mind = true\np2p-accept-transactions = false": "api-accept-transactions must be set to false",
		"deep-mind = true\napi-accept-transactions = false": "p2p-accept-transactions must be set to false",
		deepMindConfig + "\n" + keyConfig:                   "node cannot have any producer-name configured",
		deepMindConfig + "\nsim-deep-mind = /no/such/file":  "no such file",
	} {
		if log, code := newRig(t, "a", g, config).run("--genesis-json", g); code != 254 || !strings.Contains(log, want) {
			t.Errorf("%q: exit code %d, want 254 and %q:\n%s", config, code, want, tail(log))
		}
	}
}

// blocksIn returns the lines of each accepted block, in order.
func blocksIn(text string) (blocks []string) {
	open := ""
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "DMLOG START_BLOCK") {
			open = ""
		}
		if open += line; strings.HasPrefix(line, "DMLOG ACCEPTED_BLOCK") && strings.HasSuffix(line, "\n") {
			blocks = append(blocks, open)
		}
	}
	return blocks
}

func TestDeepMindIsTheSameInRotatedFilesOnStdoutAndInAReplay(t *testing.T) {
	t.Parallel()
	g := writeGenesis(t)
	producer := newRig(t, "a", g, keyConfig)
	toFile, toStdout := newRig(t, "b", g, deepMindConfig), newRig(t, "c", g, deepMindConfig)
	current, rotated := toFile.path("current"), toFile.path("rotated")
	toFile.write("config/logging.json", fmt.Sprintf(`{"appenders":[{"name":"dm","type":"dmlog","args":{"file":%q}}],`+
		`"loggers":[{"name":"deep-mind","level":"debug","appenders":["dm"]}]}`, current))
	read := func(file string) string {
		text, _ := os.ReadFile(file) // it may not exist yet
		return string(text)
	}
	producer.start("-e", "--genesis-json", g).produced(1)
	follow := args([]string{"--genesis-json", g, "--sim-control"}, peers(producer))
	b, c := toFile.start(follow...), toStdout.start(follow...)

	until(t, "blocks in the first file", func() bool { return len(blocksIn(read(current))) >= 2 })
	_, answer := b.post("/v1/chain/send_transaction2", "{}")
	if !strings.Contains(answer, "api-accept-transactions = false") {
		t.Errorf("a transaction got %s", answer)
	}
	noError(t, os.Rename(current, rotated))
	b.signal(syscall.SIGHUP)
	until(t, "blocks in the second file", func() bool { return len(blocksIn(read(current))) >= 2 })
	b.post("/sim/tear", "")
	b.wait()
	if strings.HasSuffix(read(current), "\n") || b.stdout.String() != "" {
		t.Errorf("want a torn last line and nothing on stdout:\n%s\n%s", tail(read(current)), b.stdout)
	}
	live := blocksIn(read(rotated) + read(current))
	c.stdout.wait(t, len(live)+1, `^DMLOG ACCEPTED_BLOCK_V2`)
	if diff := cmp.Diff(live, blocksIn(c.stdout.String())[:len(live)]); diff != "" {
		t.Errorf("two nodes differ:\n%s", diff)
	}

	c.term()
	replay := toStdout.start("--replay-blockchain")
	replay.stderr.wait(t, 1, `applied blocks`)
	replay.term()
	text := replay.stdout.String()
	if !strings.HasPrefix(text, "DMLOG DEEP_MIND_VERSION spring 1 0\nDMLOG ABIDUMP START 1 ") {
		t.Errorf("a replay starts with %.80q", text)
	}
	if diff := cmp.Diff(live, blocksIn(text)[:len(live)]); diff != "" {
		t.Errorf("the replay differs:\n%s", diff)
	}
}

// decode returns what a reader makes of deep mind: a line of JSON for each block.
func decode(t *testing.T, lines string) string {
	t.Helper()
	var out strings.Builder
	_, err := reader.Convert(t.Context(), strings.NewReader(lines), reader.ConvertOptions{JSON: &out})
	noError(t, err)
	return out.String()
}

func TestAReaderDecodesTheSimulatedChain(t *testing.T) {
	g, err := parseGenesis([]byte(defaultGenesis))
	noError(t, err)
	sched, err := newSchedule("eosio", nil, g)
	noError(t, err)
	key, err := k1.ParsePrivate(devPriv)
	noError(t, err)
	pay := encoded(t, tokenAccount, "transfer", `{"from":"bp","to":"alice","quantity":"1.0000 SYS","memo":"hi"}`)
	vote := encoded(t, "eosio", "voteproducer", `{"voter":"bp","proxy":"","producers":["bp"]}`)
	parent := g.block()
	info := nodeapi.Info{ChainID: Hash{}.String(), LIBID: parent.ID().String()}
	info.HeadTime.Time = g.timestamp
	sent, err := nodeapi.Sign(info, time.Hour, key, pay, vote)
	noError(t, err)
	b := &Block{
		Header: Header{Slot: parent.Slot + 1, Producer: "eosio", Previous: parent.ID()},
		Trxs:   []Hash{{1}, {2}}, Sent: []signedTransaction{{sent.Signatures, sent.Packed}},
	}
	b.Sigs = []string{key.Sign(b.Digest(true)).String()}

	tracer := chainTracer{&controller{sched: sched}}
	start, err := tracer.start(1)
	noError(t, err)
	lines, err := tracer.block(&node{block: b, id: b.ID(), num: 2, lib: 1}, parent)
	noError(t, err)
	var got struct {
		ID                          string
		ProducerSignature           string
		UnfilteredTransactions      []struct{ ID string }
		UnfilteredTransactionTraces []struct {
			ActionTraces []struct {
				Receiver string
				Action   struct{ Name, JSONData string }
			}
		}
	}
	noError(t, json.Unmarshal([]byte(decode(t, string(start)+string(lines))), &got))
	facts := []string{got.ID, got.ProducerSignature}
	for _, receipt := range got.UnfilteredTransactions {
		facts = append(facts, receipt.ID)
	}
	for _, trace := range got.UnfilteredTransactionTraces {
		for _, a := range trace.ActionTraces {
			facts = append(facts, fmt.Sprint(a.Receiver, " ", a.Action.Name, " ", a.Action.JSONData != ""))
		}
	}
	want := []string{
		b.ID().String(), b.Sigs[0], b.Trxs[0].String(), sent.ID, "eosio onblock false", "eosmechanics cpu false",
		"eosio.token transfer true", "bp transfer true", "alice transfer true", "eosio voteproducer true",
	}
	if diff := cmp.Diff(want, facts); diff != "" {
		t.Error(diff)
	}
}

// recordedBlock returns the lines of a block in which alice sets her ABI, unless that is empty.
func recordedBlock(num uint32, abi string, accepted bool) string {
	w := blockTrace{node: &node{num: num, block: &Block{}}, sequence: 10 * uint64(num)}
	w.line("START_BLOCK %d", num)
	w.onblock(&Block{})
	if abi != "" {
		var p nodeapi.Packer
		p.Name("alice")
		p.String(abi)
		w.transaction(Hash{}, action{account: "eosio", name: "setabi", data: bytesOf(&p)})
	}
	if accepted {
		w.line("ACCEPTED_BLOCK_V2 00 %d 1 00 00 00 00", num)
	}
	return string(w.out)
}

func TestARecordingGoesOnAfterARestartWithTheABIsOfItsBranch(t *testing.T) {
	dump := func(head, sequence int, abi string) string {
		return fmt.Sprintf("DMLOG DEEP_MIND_VERSION leap 13 0\nDMLOG ABIDUMP START %d %d\nDMLOG ABIDUMP ABI alice %s\n"+
			"DMLOG ABIDUMP END\n", head, sequence, base64.StdEncoding.EncodeToString([]byte(abi)))
	}
	steps := []string{
		dump(50, 500, "first") + recordedBlock(51, "", true),
		recordedBlock(52, "lost", true),
		recordedBlock(53, "interrupted", false) + "DMLOG SWITCH_FORK 00 01\n" + recordedBlock(52, "", true),
		recordedBlock(53, "second", true),
	}
	var zipped bytes.Buffer
	z := gzip.NewWriter(&zipped)
	_, err := z.Write([]byte(strings.Join(steps, "")))
	noError(t, err)
	noError(t, z.Close())
	starts := []string{"", dump(51, 511, "first"), dump(52, 522, "lost"), dump(52, 521, "first"), dump(53, 532, "second")}
	for _, content := range [][]byte{[]byte(strings.Join(steps, "")), zipped.Bytes()} {
		file := filepath.Join(t.TempDir(), "recording")
		noError(t, os.WriteFile(file, content, 0o600))
		for played, want := range starts {
			r, err := openRecording(file)
			noError(t, err)
			head := uint32(played + 1)
			start, err := r.start(head)
			noError(t, err)
			got := []string{string(start)}
			for num := head + 1; int(num) <= len(steps)+1; num++ {
				lines, err := r.block(&node{num: num}, nil)
				noError(t, err)
				again, _ := r.block(&node{num: num}, nil) // a fork of the simulated chain
				got = append(got, string(lines)+string(again))
			}
			if diff := cmp.Diff(slices.Concat([]string{want}, steps[played:]), got); diff != "" {
				t.Errorf("from head %d:\n%s", head, diff)
			}
			if lines, err := r.block(&node{num: 99}, nil); len(lines) > 0 || err == nil {
				t.Errorf("after the end: %q, %v", lines, err)
			}
		}
	}
}
