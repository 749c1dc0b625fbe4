package model

import (
	"fmt"
	"strings"

	"roundtable/chain"
	"roundtable/fsm"
)

// Rules switches the protocol's rules; all on is the real protocol.
type Rules struct {
	S1  bool // a gate that proposed release or transfer never signs in that epoch again, whatever the answer
	S2  bool // the incarnation is drawn anew at each start, never stored
	S3  bool // only the granted incarnation may shrink its range; anyone else waits for the range to end
	S4  bool // the slot is recorded before the key is asked, and a timeout counts as signed
	S6  bool // a request that nodeos has given up is not signed
	S11 bool // no lease has a slot that was given to a node outside of the cluster
	S12 bool // a request that has waited is checked in full

	Applied bool // the extension that ends a wait is applied, not merely proposed

	Committed bool // [S16] an answer shows a lease of the log, not a proposal
	SameEpoch bool // [S16] an answer counts only within the epoch that its receiver has applied
}

var allRules = Rules{true, true, true, true, true, true, true, true, true, true}

// Bounds keep the world finite.
type Bounds struct {
	Members int  // at most maxMembers
	Slots   int  // 1..Slots may be requested; at most maxSlots
	Log     int  // accepted entries that some member has yet to apply; less than maxLog
	Sent    int  // total proposals; at most maxSent
	Crashes int  // in total; at most maxCrashes
	Late    int  // pending requests at the signer whose manager gave up
	Length  int  // of a granted range
	Yield   bool // production may be given to a node outside of the cluster
	Wait    bool // requests may wait for an extension
	Answers bool // the holder may learn of extensions from a leader's answer
}

const (
	maxMembers = 3
	maxSlots   = 8
	maxLog     = 24
	maxSent    = 32
	maxCrashes = 5
)

// world is one state of the model. It is comparable, so it can be a map key.
type world struct {
	log     [maxLog]uint16  // the state (of the fsm) after each accepted entry; log[0] is the first
	sent    [maxSent]uint16 // pending proposals, in order of their ids; each may be delivered never, once or several times
	logged  uint8           // index of the newest entry
	nsent   uint8
	made    uint8 // total proposals
	crashes uint8
	members [maxMembers]manager
	signed  uint16          // bit per slot
	late    [maxSlots]uint8 // per slot: requests at the signer whose manager gave up
	doubled uint8           // a slot that was signed twice, or 0
	outside uint8           // the highest slot that the node outside of the cluster has signed
}

// manager is a manager's process with its gate. A crash loses all of it except what is stored when S2 is off.
type manager struct {
	incarnation uint8 // number of the process; new at each start, or stored if S2 is off
	applied     uint8 // index into the log: applied up to here
	closed      uint8 // the highest epoch for which the gate has proposed release or transfer
	highest     uint8 // the highest slot the gate has recorded
	asking      uint8 // the slot requested from the signer, or 0
	waiting     waiter
	answer      answer
}

// proposal is a proposed entry. Unlike some of fsm's commands it is comparable.
type proposal struct {
	kind        string
	epoch       uint64
	incarnation string // of the lease, as the proposer believes
	to          string
	toProcess   string
	first, last uint8
	signed      uint8
}

func (p proposal) command() fsm.Command {
	switch p.kind {
	case "grant":
		return fsm.Grant{Epoch: p.epoch, Holder: p.to, Incarnation: p.toProcess, First: chain.Slot(p.first), Last: chain.Slot(p.last)}
	case "extend":
		return fsm.Extend{Epoch: p.epoch, Incarnation: p.incarnation, Last: chain.Slot(p.last)}
	case "release":
		return fsm.Release{Epoch: p.epoch, Incarnation: p.incarnation, Signed: chain.Slot(p.signed)}
	case "transfer":
		return fsm.Transfer{Epoch: p.epoch, Incarnation: p.incarnation, Signed: chain.Slot(p.signed), To: p.to, ToIncarnation: p.toProcess, Last: chain.Slot(p.last)}
	case "yield":
		return fsm.Yield{From: chain.Slot(p.first)}
	case "start":
		return fsm.PutMember{Member: fsm.Member{ID: p.to, Incarnation: p.toProcess, EntryVersion: 1}}
	}
	panic(p.kind)
}

func (p proposal) String() string {
	switch p.kind {
	case "grant":
		return fmt.Sprintf("grant(epoch %d, %s, slots %d..%d)", p.epoch, who(p.toProcess), p.first, p.last)
	case "extend":
		return fmt.Sprintf("extend(epoch %d, %s, to slot %d)", p.epoch, who(p.incarnation), p.last)
	case "release":
		return fmt.Sprintf("release(epoch %d, %s, signed %d)", p.epoch, who(p.incarnation), p.signed)
	case "transfer":
		return fmt.Sprintf("transfer(epoch %d, %s, signed %d, to %s up to slot %d)", p.epoch, who(p.incarnation), p.signed, who(p.toProcess), p.last)
	}
	if p.kind == "yield" {
		return fmt.Sprintf("yield(from slot %d)", p.first)
	}
	return fmt.Sprintf("put(%s)", who(p.toProcess))
}

func name(m int) string { return string(rune('a' + m)) }

// process returns the incarnation of member m's nth process.
func process(m int, n uint8) string { return processes[m][n] }

// processes are formatted once, because every step needs them.
var processes = func() (all [maxMembers][maxCrashes + 1]string) {
	for m := range all {
		for n := range all[m] {
			all[m][n] = fmt.Sprintf("%s%031d", name(m), n)
		}
	}
	return all
}()

// who shortens an incarnation to "a0".
func who(incarnation string) string {
	return incarnation[:1] + strings.TrimLeft(incarnation[1:31], "0") + incarnation[31:]
}

// table numbers the known states and proposals and stores the results of Apply: a world contains only these numbers.
type table struct {
	rules     Rules
	bounds    Bounds
	states    []*fsm.State
	byContent map[string]uint16
	proposals []proposal
	byValue   map[proposal]uint16
	applied   map[[2]uint16]uint16 // (state, proposal) -> the next state; the same one after a refusal
	decided   map[decision]bool
}

func newTable(rules Rules, bounds Bounds) *table {
	return &table{
		rules: rules, bounds: bounds, byContent: map[string]uint16{}, proposals: make([]proposal, 1), byValue: map[proposal]uint16{},
		applied: map[[2]uint16]uint16{}, decided: map[decision]bool{},
	}
}

// first returns the initial world: all members have their records, and the lease is granted to a, which has not applied
// that yet.
func (t *table) first() world {
	s := fsm.New()
	for m := range t.bounds.Members {
		s, _ = s.Apply(fsm.Entry{Index: s.Index + 1, Command: proposal{kind: "start", to: name(m), toProcess: process(m, 0)}.command()})
	}
	var w world
	w.log[0] = t.number(s)
	w.log[1] = t.number(t.accept(s, proposal{kind: "grant", epoch: 1, to: "a", toProcess: process(0, 0), first: 1, last: uint8(t.bounds.Length)}))
	w.logged = 1
	return w
}

// number returns a state's number. States that differ only in their history share one.
func (t *table) number(s *fsm.State) uint16 {
	content := fmt.Sprint(s.Lease)
	if s.Yielded != nil {
		content += fmt.Sprint("yielded ", s.Yielded.From)
	}
	for _, id := range s.MemberIDs() {
		content += s.Members[id].Incarnation
	}
	n, ok := t.byContent[content]
	if !ok {
		n = uint16(len(t.states))
		t.states = append(t.states, s)
		t.byContent[content] = n
	}
	return n
}

// dead reports whether no later state will accept the proposal: epochs only grow and a release is final, as fsm's own
// tests check. Dropping such proposals allows a deeper search.
func dead(s *fsm.State, p proposal) bool {
	switch p.kind {
	case "start":
		return false
	case "yield":
		return s.Yielded != nil
	case "grant":
		return p.epoch <= s.Lease.Epoch
	}
	return p.epoch < s.Lease.Epoch || s.Lease.Released
}

// settle removes everything that cannot have an effect any more, so that worlds with the same future are equal.
func (t *table) settle(w world) world {
	head, kept := t.states[w.log[w.logged]], 0
	for i := range int(w.nsent) {
		if id := w.sent[i]; !dead(head, t.proposals[id]) {
			w.sent[kept] = id
			kept++
		}
	}
	clear(w.sent[kept:])
	w.nsent = uint8(kept)
	if int(w.crashes) < t.bounds.Crashes {
		return w // after a crash the log is applied again from its beginning
	}
	base := w.logged
	for m := range t.bounds.Members {
		base = min(base, w.members[m].applied)
	}
	copy(w.log[:], w.log[base:])
	clear(w.log[maxLog-int(base):])
	w.logged -= base
	clear(w.log[w.logged+1:])
	for m := range t.bounds.Members {
		w.members[m].applied -= base
	}
	return w
}

func (t *table) send(w world, p proposal) (world, bool) {
	id, ok := t.byValue[p]
	if !ok {
		id = uint16(len(t.proposals))
		t.proposals = append(t.proposals, p)
		t.byValue[p] = id
	}
	at := int(w.nsent)
	for i := range int(w.nsent) {
		if w.sent[i] == id {
			return w, false // already pending; it may be delivered any number of times
		}
		if w.sent[i] > id {
			at = i
			break
		}
	}
	if int(w.made) >= t.bounds.Sent || dead(t.states[w.log[w.logged]], p) {
		return w, false
	}
	copy(w.sent[at+1:], w.sent[at:w.nsent])
	w.sent[at] = id
	w.nsent++
	w.made++
	return w, true
}

// deliver applies the proposal; a refused one changes nothing and is left out of the log.
func (t *table) deliver(w world, id uint16) (world, bool) {
	if int(w.logged) >= t.bounds.Log {
		return w, false
	}
	now := w.log[w.logged]
	key := [2]uint16{now, id}
	next, ok := t.applied[key]
	if !ok {
		next = t.number(t.accept(t.states[now], t.proposals[id]))
		t.applied[key] = next
	}
	if next == now {
		return w, false
	}
	w.logged++
	w.log[w.logged] = next
	return t.settle(w), true
}

// accept applies a proposal with the real state machine. With S3 off it accepts a release from any manager, and a grant of
// slots within the previous range: a leader's belief that the holder is dead then replaces the end of the range.
func (t *table) accept(s *fsm.State, p proposal) *fsm.State {
	e := fsm.Entry{Index: s.Index + 1, Command: p.command()}
	next, result := s.Apply(e)
	forced := *s
	if result.Err != nil && !t.rules.S11 && s.Yielded != nil {
		forced.Yielded = nil
		if free, result := forced.Apply(e); result.Err == nil {
			free.Yielded = s.Yielded
			return free
		}
	}
	if result.Err == nil || t.rules.S3 {
		return next
	}
	switch c := e.Command.(type) {
	case fsm.Release:
		c.Incarnation = s.Lease.Incarnation
		e.Command = c
	case fsm.Grant:
		if s.Lease.Open() && c.First >= s.Lease.First && c.First <= s.Lease.Last {
			forced.Lease.Last = c.First - 1
		}
	default:
		return next
	}
	if forcedNext, result := forced.Apply(e); result.Err == nil {
		return forcedNext
	}
	return next
}

// view returns the state that member m has applied.
func (t *table) view(w world, m int) *fsm.State { return t.states[w.log[w.members[m].applied]] }

// holds reports whether, in that state, the lease is open and belongs to member m's present process.
func (t *table) holds(w world, m int) bool {
	l := t.view(w, m).Lease
	return l.Open() && l.Holder == name(m) && l.Incarnation == process(m, w.members[m].incarnation)
}
