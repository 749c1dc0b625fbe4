package cluster

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"roundtable/fsm"
)

// historyCheck compares what a leader sends with this member's log. It detects only conflicts that cannot occur in raft
// unless a disk was rolled back. Anything unreadable or incomparable counts as a match. Safe for concurrent use.
type historyCheck struct {
	stores           Stores
	node             atomic.Pointer[raft.Raft] // nil until raft is created
	process          uint64                    // this process's random id
	committedAtStart uint64
}

func newHistoryCheck(stores Stores) *historyCheck {
	h := &historyCheck{stores: stores, process: rand.Uint64() | 1}
	h.committedAtStart = decodeStamp(h.lastEntry().Extensions).number
	return h
}

func (h *historyCheck) entry(index uint64) (l raft.Log, ok bool) {
	ok = index > 0 && h.stores.Log.GetLog(index, &l) == nil
	return l, ok
}

// lastEntry returns the zero entry for an empty log.
func (h *historyCheck) lastEntry() raft.Log {
	index, _ := h.stores.Log.LastIndex()
	l, _ := h.entry(index)
	return l
}

func (h *historyCheck) commitIndex() uint64 {
	if node := h.node.Load(); node != nil {
		return max(h.committedAtStart, node.CommitIndex())
	}
	return h.committedAtStart
}

// committed returns the newest entry that this member knows to be committed. It ignores log entries up to the
// snapshot's index, because raft leaves uncommitted entries there when it installs a snapshot.
func (h *historyCheck) committed() (p position) {
	snapshots, err := h.stores.Snapshots.List()
	if err != nil {
		return p
	}
	if len(snapshots) > 0 {
		p = position{Term: snapshots[0].Term, Index: snapshots[0].Index}
	}
	if l, ok := h.entry(h.commitIndex()); ok && l.Index > p.Index && l.Term >= p.Term {
		p = position{Term: l.Term, Index: l.Index}
	}
	return p
}

// excludes reports whether two positions cannot be in the same log, given that terms never decrease.
func (p position) excludes(other position) bool {
	return (other.Index <= p.Index && other.Term > p.Term) || (other.Index >= p.Index && other.Term < p.Term)
}

// conflict describes how a request contradicts this member's log, or returns "". The request's term must not be
// stale: a deposed leader may lack committed entries.
func (h *historyCheck) conflict(req *raft.AppendEntriesRequest, committed position) string {
	sent := requestStamp(req)
	last := h.lastEntry()
	leader := decodeStamp(last.Extensions).process
	if last.Term == req.Term && leader != 0 && sent.process != 0 && leader != sent.process {
		return fmt.Sprintf("term %d had two leaders", req.Term)
	}
	compare := func(p position, hash uint64) string {
		if committed.excludes(p) {
			return missingEntryReason(committed)
		}
		if hash == 0 || p.Index > last.Index {
			return ""
		}
		if own, ok := h.entry(p.Index); ok && own.Term == p.Term && entryHash(&own) != hash {
			return fmt.Sprintf("entry %d of term %d differs", p.Index, p.Term)
		}
		return ""
	}
	for _, l := range req.Entries {
		if why := compare(position{Term: l.Term, Index: l.Index}, entryHash(l)); why != "" {
			return why
		}
	}
	return compare(position{Term: req.PrevLogTerm, Index: req.PrevLogEntry}, sent.number)
}

func missingEntryReason(committed position) string {
	return fmt.Sprintf("the other log is missing committed entry %d of term %d", committed.Index, committed.Term)
}

// snapshotConflict is like conflict, for a raft snapshot. A snapshot has no entries, so it compares the member restarts
// recorded in each state's event history: a restored host always restarts.
func (h *historyCheck) snapshotConflict(data []byte, at, committed position) string {
	if committed.excludes(at) {
		return missingEntryReason(committed)
	}
	theirs, err := fsm.Unmarshal(data)
	if err != nil {
		return "" // raft reports it
	}
	own := h.committedState()
	from := max(historyStart(own), historyStart(theirs))
	to := min(own.Index, theirs.Index)
	if !slices.Equal(startTimes(own, from, to), startTimes(theirs, from, to)) {
		return fmt.Sprintf("the states differ before entry %d", to)
	}
	return ""
}

// historyStart returns the index from which State.History is complete.
func historyStart(s *fsm.State) uint64 {
	if lines, _ := s.RecentHistory(); len(lines) > 0 {
		return lines[0].Index + 1
	}
	return 0
}

// startTimes returns the members' start times in a range of the log.
func startTimes(s *fsm.State, from, to uint64) (times []int64) {
	for _, line := range s.History {
		if line.Kind == "member.started" && from <= line.Index && line.Index <= to {
			times = append(times, line.At)
		}
	}
	return times
}

// committedState replays the committed entries, as far as they can be read. The applied state may lag: after a restart,
// raft applies nothing beyond the snapshot until a leader tells it to.
func (h *historyCheck) committedState() *fsm.State {
	m := newMachine(math.MaxUint64, func(error) {})
	snapshot, err := restoreNewest(m, h.stores.Snapshots)
	if err != nil {
		return fsm.New()
	}
	for index, last := snapshot.Index+1, h.committed().Index; index <= last; index++ {
		l, ok := h.entry(index)
		if !ok {
			break
		}
		if l.Type == raft.LogCommand {
			m.Apply(&l)
		}
	}
	return m.view.Load()
}
