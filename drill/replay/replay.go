// Package replay replays the raft logs of a stopped cluster, to find who could sign which slots, and whether all
// members reached the same state. It imports fsm, and raft for the log format. Start with Logs.
package replay

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"roundtable/fsm"
)

// Epoch is one epoch of the lease according to the raft logs: who could sign, and for which slots.
type Epoch struct {
	Epoch       uint64    `json:"epoch"`
	Holder      string    `json:"holder"`
	Incarnation string    `json:"incarnation"`
	First       uint64    `json:"first"`
	Last        uint64    `json:"last"` // after every extension and the release
	Released    bool      `json:"released"`
	By          string    `json:"by"`    // kind of the entry that granted it; "" if it is known only from a snapshot
	Index       uint64    `json:"index"` // of that entry
	At          time.Time `json:"at,omitzero"`
	Reason      string    `json:"reason,omitempty"` // the leader's reason for a grant
	Extensions  int       `json:"extensions"`
}

// Result is the outcome of replaying a cluster's raft logs.
type Result struct {
	Epochs []Epoch
	Base   uint64   // where the replay began: 0, or the index of a snapshot
	Last   uint64   // last entry that a majority of the members hold
	Common uint64   // every member's log was replayed up to this index
	States []string // the folders whose states were compared, in the order given
	// Refused counts the entries that had no effect, by the rule (fsm.Refusal) that refused them.
	Refused map[string]int
}

// Logs replays and compares the raft folders of a cluster's members. The logs must satisfy raft's log matching
// property. Each log must replay to the same state as the others, both at its own last index and at the last common
// index. Every snapshot must equal the result of the entries before it. Any difference is an error, except in the
// wording of a refusal.
//
// Entries not held by a majority of the folders are skipped, since no member can have applied them. All managers must
// have stopped. Logs deliberately shares the rules (fsm) with the product: it shows that the members agree, not that
// the rules are right. The drill's checker verifies the outcome independently.
func Logs(dirs []string) (Result, error) {
	if len(dirs) == 0 {
		return Result{}, errors.New("replay: no raft folder to replay")
	}
	logs := make([]raftLog, len(dirs))
	for i, dir := range dirs {
		var err error
		if logs[i], err = readRaftLog(dir); err != nil {
			return Result{}, err
		}
	}
	return replay(logs)
}

func replay(logs []raftLog) (Result, error) {
	for i := range logs {
		for j := range i {
			if err := checkLogMatching(logs[j], logs[i]); err != nil {
				return Result{}, err
			}
		}
	}
	entries, last := committed(logs)
	base, err := oldestBase(logs, entries, last)
	if err != nil {
		return Result{}, err
	}
	r := Result{Base: base.index, Last: last, Common: last, Epochs: snapshotEpochs(base.state), Refused: map[string]int{}}
	// The reference is the merged log. want collects its states at the indexes where a member's state is compared.
	own := make([]span, len(logs))
	want := map[uint64]string{}
	for i, l := range logs {
		if own[i], err = l.span(entries, last); err != nil {
			return Result{}, err
		}
		r.Common = min(r.Common, own[i].last)
		r.States = append(r.States, l.dir)
		for _, s := range l.snapshots {
			want[s.index] = ""
		}
		want[own[i].last] = ""
	}
	want[r.Common] = ""
	if err := run(base, entries, last, want, &r); err != nil {
		return r, err
	}
	for i, l := range logs {
		if err := l.compare(own[i], r.Common, base.index, want); err != nil {
			return r, err
		}
	}
	return r, nil
}

// oldestBase returns the earliest state from which the entries continue to the last index without a gap.
func oldestBase(logs []raftLog, entries map[uint64]raft.Log, last uint64) (baseState, error) {
	bases := []baseState{{0, fsm.New(), nil}}
	for _, l := range logs {
		bases = append(bases, l.snapshots...)
	}
	slices.SortStableFunc(bases, func(a, b baseState) int { return int(int64(a.index) - int64(b.index)) })
	for _, b := range bases {
		if contiguous(entries, b.index+1, last) {
			return b, nil
		}
	}
	return baseState{}, fmt.Errorf("replay: the raft logs have gaps before entry %d, and no snapshot covers them", last)
}

func contiguous(entries map[uint64]raft.Log, from, to uint64) bool {
	for i := from; i <= to; i++ {
		if _, ok := entries[i]; !ok {
			return false
		}
	}
	return true
}

// span is the part of one log that can be replayed: from a base up to an index.
type span struct {
	base baseState
	last uint64
}

// span finds a log's newest base and its last committed entry.
func (l raftLog) span(committed map[uint64]raft.Log, last uint64) (span, error) {
	s := span{base: baseState{0, fsm.New(), nil}}
	if n := len(l.snapshots); l.first != 1 && n > 0 {
		s.base = l.snapshots[n-1]
	}
	s.last = s.base.index
	for i := s.base.index + 1; i <= min(l.last, last); i++ {
		e, ok := l.entries[i]
		if !ok {
			return s, fmt.Errorf("replay: the raft log %s is missing entry %d", l.dir, i)
		}
		if e.Term != committed[i].Term {
			break // the rest was never committed
		}
		s.last = i
	}
	return s, nil
}

// compare replays one log alone and checks its states against those of the merged reference log.
func (l raftLog) compare(s span, common, base uint64, reference map[uint64]string) error {
	mine := map[uint64]string{s.last: ""}
	if common >= s.base.index {
		mine[common] = ""
	}
	if err := run(s.base, l.entries, s.last, mine, nil); err != nil {
		return fmt.Errorf("%s: %w", l.dir, err)
	}
	for _, snap := range l.snapshots {
		mine[snap.index] = withoutRefusalMessages(snap.bytes)
	}
	for _, i := range slices.Sorted(maps.Keys(mine)) {
		// States before the reference's base, or beyond the committed entries, cannot be compared.
		if theirs := reference[i]; theirs != "" && i >= base && mine[i] != theirs {
			return fmt.Errorf("replay: the state of %s at index %d differs from the others': %s",
				l.dir, i, firstDifference(mine[i], theirs))
		}
	}
	return nil
}

var refusalText = regexp.MustCompile(`("refusal":\{"rule":"[^"]*")(?:,"(?:message|hint)":"(?:[^"\\]|\\.)*")+`)

// withoutRefusalMessages reduces the refusals in an encoded state to their rules, since versions word them differently.
func withoutRefusalMessages(state []byte) string {
	return string(refusalText.ReplaceAll(state, []byte("$1")))
}

func firstDifference(a, b string) string {
	i := 0
	for i < min(len(a), len(b)) && a[i] == b[i] {
		i++
	}
	around := func(s string) string { return s[min(len(s), max(0, i-30)):min(len(s), i+30)] }
	return fmt.Sprintf("...%s... here, ...%s... there", around(a), around(b))
}

// run applies entries starting at a base state. It fills keep with the encoded state at each index that is a key of
// keep. It adds epochs and refusals to r unless r is nil.
func run(base baseState, entries map[uint64]raft.Log, last uint64, keep map[uint64]string, r *Result) error {
	state := base.state
	for i := base.index; ; i++ {
		if e := entries[i]; i > base.index && e.Type == raft.LogCommand {
			entry, err := fsm.Decode(e.Data)
			if err != nil {
				return fmt.Errorf("replay: entry %d: %w", i, err)
			}
			entry.Index = i
			next, result := state.Apply(entry)
			if r != nil {
				r.Epochs = trackEpochs(r.Epochs, state, next, entry)
				if refusal, ok := errors.AsType[*fsm.Refusal](result.Err); ok {
					r.Refused[refusal.Rule]++
				}
			}
			state = next
		}
		if _, wanted := keep[i]; wanted {
			b, err := state.Marshal()
			if err != nil {
				return fmt.Errorf("replay: state at %d: %w", i, err)
			}
			keep[i] = withoutRefusalMessages(bytes.TrimSpace(b))
		}
		if i >= last {
			return nil
		}
	}
}

func trackEpochs(list []Epoch, before, after *fsm.State, e fsm.Entry) []Epoch {
	if after.Lease == before.Lease {
		return list
	}
	if n := len(list); n > 0 && before.Lease.Epoch == list[n-1].Epoch {
		old := before.Lease
		if p := len(after.Past); after.Lease.Epoch != before.Lease.Epoch && p > 0 {
			old = after.Past[p-1] // a transfer may have shortened its range
		} else if after.Lease.Epoch == before.Lease.Epoch {
			old = after.Lease
		}
		if old.Last > before.Lease.Last {
			list[n-1].Extensions++
		}
		list[n-1].Last = uint64(old.Last)
		list[n-1].Released = old.Released
	}
	if after.Lease.Epoch != before.Lease.Epoch {
		s := epochOf(after.Lease)
		s.By = e.Command.Kind()
		s.Index = e.Index
		s.At = time.UnixMilli(e.At).UTC()
		if g, ok := e.Command.(fsm.Grant); ok {
			s.Reason = g.Reason
		}
		list = append(list, s)
	}
	return list
}

func epochOf(l fsm.Lease) Epoch {
	return Epoch{
		Epoch: l.Epoch, Holder: l.Holder, Incarnation: l.Incarnation,
		First: uint64(l.First), Last: uint64(l.Last), Released: l.Released,
	}
}

func snapshotEpochs(s *fsm.State) []Epoch {
	var list []Epoch
	for _, l := range s.Past {
		list = append(list, epochOf(l))
	}
	if s.Lease.Epoch > 0 {
		list = append(list, epochOf(s.Lease))
	}
	return list
}
