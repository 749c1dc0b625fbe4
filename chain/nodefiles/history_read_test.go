package nodefiles

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var le = binary.LittleEndian

// historyLog returns a log of the state history with its index.
func historyLog(first, last uint32) (log, index []byte) {
	for num := first; num <= last; num++ {
		at := uint64(len(log))
		log = binary.BigEndian.AppendUint32(le.AppendUint64(log, 0xc35d500000000000), num)
		log = le.AppendUint64(append(log, make([]byte, 28)...), 4)
		log, index = le.AppendUint64(append(log, "data"...), at), le.AppendUint64(index, at)
	}
	return log, index
}

// traceIndex returns the index of a slice of traces, in which each block is irreversible at once.
func traceIndex(blocks ...uint32) []byte {
	b := le.AppendUint32(nil, 1)
	for _, num := range blocks {
		b = le.AppendUint64(le.AppendUint32(append(b, make([]byte, 1+32)...), num), 0)
		b = le.AppendUint32(append(b, 1), num)
	}
	return b
}

func TestRead(t *testing.T) {
	const (
		ship   = "plugin = eosio::state_history_plugin\ntrace-history = true\n"
		traces = "plugin = eosio::trace_api_plugin\n"
		path   = "state-history/trace_history"
		slice  = "traces/trace_index_0000000000-0000010000.log"
	)
	type files = map[string][]byte
	log, index := historyLog(11, 60)
	short, _ := historyLog(20, 50)
	pruned := le.AppendUint32(append([]byte{0, 0, 1}, log[3:]...), 20)
	full := BlockLogInfo{First: 1, Last: 55}
	for name, c := range map[string]struct {
		config string // "": there is no config.ini
		files  files
		blocks BlockLogInfo
		relay  bool
		want   History
	}{
		"a producer":                   {"#", nil, full, false, History{}},
		"a relay":                      {"#", nil, full, true, History{BlockLog, BlockRange{0, 55}}},
		"a relay from a snapshot":      {"#", nil, BlockLogInfo{First: 9, Last: 55}, true, History{}},
		"a relay with a pruned log":    {"#", nil, BlockLogInfo{First: 1, Last: 55, Pruned: true}, true, History{}},
		"a relay with an unknown log":  {"#", nil, BlockLogInfo{Unknown: true}, true, History{Kinds: BlockLog}},
		"a short log without an index": {"#", nil, BlockLogInfo{First: 90, Unknown: true}, true, History{}},
		"a plugin that is off": {
			"trace-history = true", files{path + ".log": log, slice: traceIndex(5)}, full, false,
			History{},
		},
		"a plugin without a log": {ship + traces, nil, full, false, History{}},
		"no config.ini yet": {
			"", files{path + ".log": log}, full, false,
			History{StateHistory, BlockRange{10, 55}},
		},
		"a log beyond the block log": {
			ship, files{path + ".log": log}, full, false,
			History{StateHistory, BlockRange{10, 55}},
		},
		"no block log": {
			ship, files{path + ".log": log}, BlockLogInfo{}, false,
			History{StateHistory, BlockRange{10, 60}},
		},
		"a block log that begins late": {
			ship, files{path + ".log": log}, BlockLogInfo{First: 30, Last: 55}, false,
			History{StateHistory, BlockRange{29, 55}},
		},
		"a torn log": {
			ship, files{path + ".log": log[:len(log)/2+9], path + ".index": index}, full, false,
			History{StateHistory, BlockRange{10, 35}},
		},
		"a torn log without its index": {
			ship, files{path + ".log": log[:len(log)/2+9]}, full, false,
			History{StateHistory, BlockRange{10, 35}},
		},
		"a log that ends with zeros": {
			ship, files{path + ".log": slices.Concat(log, make([]byte, 64)), path + ".index": index}, full, false,
			History{Kinds: StateHistory},
		},
		"a pruned log": {
			ship, files{path + ".log": pruned}, full, false,
			History{StateHistory, BlockRange{40, 55}},
		},
		"an unreadable log": {
			ship, files{path + ".log": []byte("junk")}, full, false,
			History{StateHistory, BlockRange{0, 0}},
		},
		"a relay with an archive": {
			"blocks-log-stride = 10", files{"blocks/archive/blocks-1-10.log": nil}, BlockLogInfo{First: 11, Last: 55}, true,
			History{BlockLog, BlockRange{10, 55}},
		},
		"two logs": {
			ship + "chain-state-history = true", files{path + ".log": log, "state-history/chain_state_history.log": short},
			full, false, History{StateHistory, BlockRange{19, 50}},
		},
		"strides in a folder of their own": {
			ship + "state-history-dir = ship\nstate-history-stride = 10",
			files{
				"ship/trace_history.log":               nil,
				"ship/retained/trace_history-3-10.log": nil, "ship/retained/trace_history-11-20.log": nil,
			},
			full, false, History{StateHistory, BlockRange{2, 20}},
		},
		"traces that were replayed and torn": {
			traces, files{slice: append(traceIndex(39, 40, 38), 0, 7), "traces/trace_index_0000010000-0000020000.log": nil},
			full, false, History{Traces, BlockRange{0, 40}},
		},
		"traces of an unknown format": {traces, files{slice: []byte("junk")}, full, false, History{Kinds: Traces}},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			write := func(name string, content []byte) {
				path := filepath.Join(dir, name)
				if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(path, content, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			if c.config != "" {
				write("config.ini", []byte(strings.TrimSpace(c.config)+"\n"))
			}
			for name, content := range c.files {
				write(name, content)
			}
			n := LoadHistorySetup(dir, dir, "", nil)
			n.Relay = c.relay
			if got := n.Read(c.blocks); got != c.want {
				t.Errorf("got %#v, want %#v", got, c.want)
			}
		})
	}
}

func TestATemplateWithAByteOrderMarkStillNamesTheFolders(t *testing.T) {
	dir := t.TempDir()
	template := filepath.Join(dir, "template.ini")
	if err := os.WriteFile(template, []byte("\ufeff# relay\nstate-history-dir = /ship\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := LoadHistorySetup(dir, dir, template, nil).Dirs.StateHistory; got != "/ship" {
		t.Errorf("got the state history in %q, want /ship", got)
	}
}

func TestATraceIndexOfZerosHasNoBlocks(t *testing.T) {
	dir := t.TempDir()
	sound := append(le.AppendUint32(nil, traceVersion), make([]byte, blockEntrySize)...)
	le.PutUint32(sound[4+1+32:], 9)
	for name, content := range map[string][]byte{
		"trace_index_0000000000-0000000010.log": sound,
		"trace_index_0000000010-0000000020.log": make([]byte, 100),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := lastTrace(dir); got != 9 || err != nil {
		t.Errorf("got block %d and error %v, want block 9", got, err)
	}
}
