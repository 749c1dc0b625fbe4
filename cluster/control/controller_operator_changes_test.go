package control

import (
	"errors"
	"strings"
	"testing"
	"time"

	"roundtable/fsm"
)

// TestPatchCluster: parts of the configuration change individually; a lease shorter than an election is refused.
func TestPatchCluster(t *testing.T) {
	s, peers := world()
	g := newGroup(s, peers)
	m := newMachine(t, g, "a", incA)
	m.minSlots = 4
	five, short, on := uint64(5), uint64(3), true
	if _, err := m.Change(t.Context(), fsm.PatchCluster{Slots: &five}, ""); err != nil {
		t.Fatal(err)
	}
	if _, err := m.Change(t.Context(), fsm.PatchCluster{Maintenance: &on}, ""); err != nil {
		t.Fatal(err)
	}
	if c := g.State.Cluster; c.Slots != 5 || !c.Maintenance || c.Producers[0] != "bp" || c.ChainID == "" {
		t.Errorf("%+v", c)
	}
	if _, err := m.Change(t.Context(), fsm.SetMember{ID: "b", Maintenance: &on}, ""); err != nil || !g.State.Members["b"].Maintenance {
		t.Errorf("%v, %+v", err, g.State.Members["b"])
	}
	var refusal *fsm.Refusal
	escaped := strings.Repeat("<", fsm.MaxOverlay)
	if _, err := m.Change(t.Context(), fsm.PatchCluster{Overlay: &escaped}, ""); !errors.Is(err, fsm.ErrConfig) {
		t.Errorf("an overlay that no entry holds: %v", err)
	}
	if _, err := m.Change(t.Context(), fsm.PatchCluster{Slots: &short}, ""); !errors.As(err, &refusal) || !strings.Contains(refusal.Hint, "at least 4") {
		t.Errorf("3 slots: %v", err)
	}
}

func TestPlanSettings(t *testing.T) {
	low, high, set := Settings{Priority: 1}, Settings{Priority: 2}, Settings{Priority: 7, NoFailover: true}
	for name, c := range map[string]struct {
		last             *Settings
		now, state, want Settings
	}{
		"nothing is known of the last start: the configuration": {nil, low, set, low},
		"nothing changed in the configuration: the state":       {&low, low, set, set},
		"the configuration changed: the configuration":          {&low, high, set, Settings{Priority: 2, NoFailover: true}},
		"each for itself":               {&low, Settings{Priority: 1, NoFailover: true}, Settings{Priority: 7}, Settings{Priority: 7, NoFailover: true}},
		"changed to what the state has": {&low, set, set, set},
	} {
		if got := planSettings(c.last, c.now, c.state); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}

// TestAnOperatorsPriorityOutlivesARestart: an operator's change survives the next start unless the configuration changed
// too. Settings are saved for the next start only once they took effect.
func TestAnOperatorsPriorityOutlivesARestart(t *testing.T) {
	s, peers := world()
	g := newGroup(s, peers)
	var kept *Settings
	start := func(incarnation string, configured Settings) *memberController {
		m := newTestManager(t, Config{
			Record:  fsm.Member{ID: "a", Incarnation: incarnation, Priority: configured.Priority, NoFailover: configured.NoFailover, EntryVersion: fsm.EntryVersion},
			Cluster: g, Last: kept, Keep: func(s Settings) error { kept = &s; return nil }, Now: func() time.Time { return testNow },
		})
		c := &memberController{Manager: m}
		for range 3 {
			state, _ := g.View()
			if _, err := c.Reconcile(t.Context(), state); err != nil && !errors.Is(err, errLost) {
				t.Fatal(err)
			}
		}
		return c
	}
	check := func(when string, want Settings) {
		t.Helper()
		if m := g.State.Members["a"]; m.Priority != want.Priority || m.NoFailover != want.NoFailover {
			t.Errorf("%s: priority %d, nofailover %v", when, m.Priority, m.NoFailover)
		}
	}
	start(strings.Repeat("1", 32), Settings{Priority: 3})
	check("first start", Settings{Priority: 3})
	seven, yes := 7, true
	if r := mustSet(t, g, fsm.SetMember{ID: "a", Priority: &seven, NoFailover: &yes}); r != nil {
		t.Fatal(r)
	}
	check("an operator", Settings{7, true})
	start(strings.Repeat("2", 32), Settings{Priority: 3})
	check("a restart", Settings{7, true})
	g.Before = func(fsm.Command) error { return errLost }
	start(strings.Repeat("3", 32), Settings{Priority: 4})
	g.Before = nil
	if kept.Priority != 3 {
		t.Errorf("kept although it never took effect: %+v", kept)
	}
	start(strings.Repeat("4", 32), Settings{Priority: 4})
	check("another configuration", Settings{4, true})
	if kept.Priority != 4 {
		t.Errorf("kept: %+v", kept)
	}
}

// TestARecordIsProposedOnWhatIsCommitted: a new process has applied nothing yet, and must not mistake that for an
// operator's settings.
func TestARecordIsProposedOnWhatIsCommitted(t *testing.T) {
	s, peers := world()
	a := s.Members["a"]
	a.Priority = 7
	s.Members["a"] = a
	g := newGroup(fsm.New(), peers)
	g.CatchUp = func() { g.Set(func(now *fsm.State) { *now = *s }) }
	m := newTestManager(t, Config{Record: fsm.Member{ID: "a", Incarnation: incB[:31] + "1", EntryVersion: fsm.EntryVersion}, Cluster: g, Last: &Settings{}, Now: func() time.Time { return testNow }})
	if _, err := (&memberController{Manager: m}).Reconcile(t.Context(), fsm.New()); err != nil {
		t.Fatal(err)
	}
	if got := g.State.Members["a"]; got.Priority != 7 || got.Incarnation != incB[:31]+"1" {
		t.Errorf("%+v", got)
	}
}

// TestPermanentlyRefusedMemberExits: waiting fixes neither another member's finalizer key nor a program older than the log.
func TestPermanentlyRefusedMemberExits(t *testing.T) {
	for _, c := range []struct {
		what   string
		record fsm.Member
		hint   string // "": it continues
	}{
		{"as it should be", fsm.Member{EntryVersion: fsm.EntryVersion}, ""},
		{"too old", fsm.Member{EntryVersion: 1}, "upgrade Roundtable"},
		{"another's finalizer key", fsm.Member{EntryVersion: fsm.EntryVersion, Finalizers: []string{"PUB_BLS_b"}}, "its own finalizer key"},
	} {
		s, peers := world()
		s.Level = 2
		b := s.Members["b"]
		b.Finalizers = []string{"PUB_BLS_b"}
		s.Members["b"] = b
		var ended error
		node := newNodeos()
		node.Info.Finalizers = c.record.Finalizers
		c.record.ID, c.record.Incarnation = "a", incB[:31]+"1"
		m := newTestManager(t, Config{Record: c.record, Cluster: newGroup(s, peers), Node: node, Now: func() time.Time { return testNow }, OnFatal: func(err error) { ended = err }})
		_, err := (&memberController{Manager: m}).Reconcile(t.Context(), s)
		if (ended != nil) != (c.hint != "") || (err != nil) != (c.hint != "") || ended != nil && !strings.Contains(ended.Error(), c.hint) {
			t.Errorf("%s: ended by %v, refused with %v", c.what, ended, err)
		}
	}
}

// TestNothingIsProposedAgain: a record that the state has already is not proposed forever because of its encoding.
func TestNothingIsProposedAgain(t *testing.T) {
	s, peers := world()
	first := fsm.Cluster{Name: "c", Producers: []string{"bp"}, Slots: 4}
	s.Cluster = fsm.Cluster{}
	g := newGroup(s, peers)
	node := newNodeos()
	node.Info.Finalizers, node.Info.Version = []string{}, "v1"
	m := newTestManager(t, Config{Record: fsm.Member{ID: "a", Incarnation: incB[:31] + "1", EntryVersion: fsm.EntryVersion}, First: first, Cluster: g, Node: node, Now: func() time.Time { return testNow }})
	for range 3 {
		for _, c := range []Controller{&memberController{Manager: m}, &configController{Manager: m}} {
			now, _ := g.View()
			bytes, err := now.Marshal()
			if err != nil {
				t.Fatal(err)
			}
			read, err := fsm.Unmarshal(bytes) // as after a restart
			if err != nil {
				t.Fatal(err)
			}
			if _, err := c.Reconcile(t.Context(), read); err != nil {
				t.Fatal(err)
			}
		}
	}
	if len(g.Log) > 2 {
		t.Errorf("%d proposals: %+v", len(g.Log), g.Log)
	}
}

func mustSet(t *testing.T, g *group, c fsm.Command) error {
	t.Helper()
	_, err := g.Propose(t.Context(), c, "")
	return err
}

// TestRepeated: a handoff requested while an operation ended was proposed again; the result of that proposal counts.
func TestRepeated(t *testing.T) {
	refused := &fsm.Refusal{Rule: "x"}
	s := fsm.New()
	s.Requests = []fsm.Request{{Key: "k", Index: 4, Refusal: refused}, {Key: "k+", Index: 6}, {Key: "l", Index: 7, Refusal: refused}}
	for key, want := range map[string]struct {
		index uint64
		err   error
		ok    bool
	}{"k": {6, nil, true}, "l": {7, refused, true}, "m": {}, "": {}} {
		if r, ok := Repeated(s, key); r.Index != want.index || !errors.Is(r.Err, want.err) || ok != want.ok {
			t.Errorf("%q: %+v, %v", key, r, ok)
		}
	}
}
