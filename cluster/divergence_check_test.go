package cluster

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"roundtable/fsm"
)

// checkWith returns the check of a member whose log has an entry for each "TERM:DATA".
func checkWith(t *testing.T, entries string) *historyCheck {
	stores := MemoryStores()
	for i, text := range strings.Fields(entries) {
		l := &raft.Log{Index: uint64(i + 1)}
		_, err := fmt.Sscanf(text, "%d:%s", &l.Term, &l.Data)
		check(t, err)
		check(t, stores.Log.StoreLog(l))
	}
	return newHistoryCheck(stores)
}

// requestAfter returns a leader's request with all of its entries after an index.
func requestAfter(leader *historyCheck, index uint64) *raft.AppendEntriesRequest {
	previous, _ := leader.entry(index)
	last := leader.lastEntry()
	req := &raft.AppendEntriesRequest{Term: last.Term, PrevLogEntry: index, PrevLogTerm: previous.Term}
	for i := index + 1; i <= last.Index; i++ {
		l, _ := leader.entry(i)
		req.Entries = append(req.Entries, &l)
	}
	return leader.stamped(req)
}

func TestConflict(t *testing.T) {
	const own = "1:a 2:b 2:c"
	committed := position{Term: 2, Index: 2}
	for _, c := range []struct {
		name, leader string
		after        uint64
		want         string
	}{
		{"the next entry", "1:a 2:b 2:c 2:d", 3, ""},
		{"a repeated request", "1:a 2:b", 0, ""},
		{"an entry beyond a gap", "1:a 2:b 2:c 3:d 3:e", 4, ""},
		{"an uncommitted entry is replaced", "1:a 2:b 3:x", 2, ""},
		{"a committed entry is replaced", "1:a 3:x", 1, missingEntryReason(committed)},
		{"an earlier term goes on", "1:a 1:x 1:y 3:z", 3, missingEntryReason(committed)},
		{"an entry differs in content", "1:a 2:b 2:x", 2, "entry 3 of term 2 differs"},
		{"the previous entry differs in content", "1:a 2:b 2:x 3:y", 3, "entry 3 of term 2 differs"},
		{"the commit of an entry that differs", "1:a 2:b 2:x", 3, "entry 3 of term 2 differs"},
	} {
		if got := checkWith(t, own).conflict(requestAfter(checkWith(t, c.leader), c.after), committed); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestAnOlderLeaderIsNoConflict(t *testing.T) {
	req := requestAfter(checkWith(t, "1:a 1:b"), 1)
	req.Leader = []byte("a-host-with-a-long-name:9070") //nolint:staticcheck // as older programs send it
	if got := checkWith(t, "1:a").conflict(req, position{Term: 1, Index: 1}); got != "" {
		t.Errorf("got the conflict %q, want none", got)
	}
}

// BenchmarkHistoryCheck measures what the leader and a follower spend on comparing one entry, in real files. Its peer is
// the encoding of the state, which a hash of the state would need.
func BenchmarkHistoryCheck(b *testing.B) {
	for _, entries := range []uint64{8, 128, 8192} {
		stores, err := fileStores(b.TempDir(), raftLogger(quiet), true)
		check(b, err)
		data, err := fsm.Encode(fsm.Entry{Command: fsm.RaiseAlarm{Name: "test", Text: strings.Repeat("x", 200)}})
		check(b, err)
		for index := uint64(1); index <= entries; index++ {
			check(b, stores.Log.StoreLog(&raft.Log{Index: index, Term: 1, Data: data, Extensions: stamp{0, index}.encode()}))
		}
		h := newHistoryCheck(stores)
		state, committed := h.committedState(), h.committed()
		encoded, err := state.Marshal()
		check(b, err)
		name := fmt.Sprintf("entries=%d/state=%dKiB", entries, len(encoded)>>10)
		req := &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: entries, PrevLogTerm: 1,
			Entries: []*raft.Log{{Index: entries + 1, Term: 1, Data: data}}}
		b.Run(name+"/check", func(b *testing.B) {
			for b.Loop() {
				if why := h.conflict(h.stamped(req), committed); why != "" {
					b.Fatal(why)
				}
			}
		})
		b.Run(name+"/encode", func(b *testing.B) {
			for b.Loop() {
				_, err := state.Marshal()
				check(b, err)
			}
		})
		check(b, stores.Close())
	}
}
