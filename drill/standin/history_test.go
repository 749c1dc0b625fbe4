package standin

import (
	"bytes"
	"encoding/binary"
	"os"
	"strings"
	"testing"
)

// historyRange follows the index of a log, and returns the blocks at its two ends.
func (r *rig) historyRange(name string) (first, last uint32) {
	r.t.Helper()
	log, index := r.read("state-history/"+name+".log"), r.read("state-history/"+name+".index")
	for i := 0; i < len(index); i += 8 {
		entry := log[binary.LittleEndian.Uint64(index[i:]):]
		if num := binary.BigEndian.Uint32(entry[8:]); i == 0 {
			first, last = num, num
		} else if last++; num != last {
			r.t.Fatalf("%s: got block %d, want %d", name, num, last)
		}
	}
	return first, last
}

func TestStateHistory(t *testing.T) {
	t.Parallel()
	const traces = "state-history/trace_history.log"
	r := newRig(t, "a", writeGenesis(t), keyConfig,
		"plugin = eosio::state_history_plugin", "trace-history = true", "chain-state-history = true")
	p := r.start("-e", "--genesis-json", r.genesis)
	p.produced(3)
	early := r.read(traces)
	p.produced(5)
	p.post("/v1/producer/create_snapshot", "")
	p.kill()
	snapshot := r.path("data/snapshots", r.glob("snapshots/snapshot-*.bin")[0])

	for _, args := range [][]string{{"--snapshot", snapshot}, {"--replay-blockchain"}} {
		before := r.read(traces)
		_, end := r.historyRange("trace_history")
		r.write("data/"+traces, string(before)+"a torn entry")
		if err := os.RemoveAll(r.path("data/state")); err != nil {
			t.Fatal(err)
		}
		p = r.start(append(args, "-e")...)
		p.produced(4)
		p.kill()
		for name, want := range map[string]uint32{"trace_history": 2, "chain_state_history": 1} {
			if first, last := r.historyRange(name); first != want || last <= end {
				t.Errorf("%s after %s: got blocks %d to %d, want %d to more than %d", name, args[0], first, last, want, end)
			}
		}
		if !bytes.HasPrefix(r.read(traces), before) {
			t.Errorf("%s has changed the earlier entries", args[0])
		}
	}

	r.write("data/"+traces, string(early))
	if err := os.RemoveAll(r.path("data/state")); err != nil {
		t.Fatal(err)
	}
	if out, code := r.run("-e", "--snapshot", snapshot); code != 254 || !strings.Contains(out, "lacks the parent") {
		t.Errorf("got exit code %d, want 254 for a gap:\n%s", code, tail(out))
	}
}

func TestWhatAStateHistoryTakes(t *testing.T) {
	t.Parallel()
	id := func(num, fork byte) Hash { return Hash{3: num, 4: fork} }
	held := branch{id(5, 0), id(6, 0), id(7, 0)}
	for _, c := range []struct {
		name       string
		held       branch
		id, parent Hash
		want       historyStep
	}{
		{"any block at first", nil, id(9, 0), id(8, 0), historyWrite},
		{"the next block", held, id(8, 0), id(7, 0), historyWrite},
		{"a fork", held, id(6, 1), id(5, 0), historyWrite},
		{"a fork at the first block", held, id(5, 1), id(4, 1), historyWrite},
		{"a replayed block", held, id(6, 0), id(5, 0), historySkip},
		{"a gap", held, id(9, 0), id(8, 0), historyRefuse},
		{"an earlier block", held, id(4, 0), id(3, 0), historyRefuse},
		{"an unknown parent", held, id(8, 1), id(7, 1), historyRefuse},
	} {
		if got := c.held.stepFor(c.id, c.parent); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}
