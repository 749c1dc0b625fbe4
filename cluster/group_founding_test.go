package cluster

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestPlanFound: a member founds a group only if it hears all others and none of them is in one.
func TestPlanFound(t *testing.T) {
	now := time.Unix(1000, 0)
	heard := func(change func(*Node)) Node {
		n := Node{Alive: true, Seen: now}
		change(&n)
		return n
	}
	fresh := heard(func(*Node) {})
	for _, c := range []struct {
		name    string
		unheard []string
		m1, m3  Node
		want    foundingAction
		why     string
	}{
		{"all are heard", nil, fresh, fresh, foundNow, "m1, m3"},
		{"an address is silent", []string{"m4:9060"}, fresh, fresh, keepWaiting, "m4:9060"},
		{"one has a group", nil, fresh, heard(func(n *Node) { n.Group = "g/m3" }), giveUp, "m3 is in the group g/m3"},
		{"one has a group, and another is silent", []string{"m1:9060"}, fresh, heard(func(n *Node) { n.Group = "g/m3" }), giveUp, "m3 is in the group g/m3"},
		{"one had a group, and is gone", nil, fresh, Node{Group: "g/m3"}, giveUp, "m3 is in the group g/m3"},
		{"one is gone", nil, fresh, heard(func(n *Node) { n.Alive = false }), keepWaiting, "m3 is silent"},
		{"one said nothing of late", nil, fresh, heard(func(n *Node) { n.Seen = now.Add(-maxReportAge) }), keepWaiting,
			"m3 is silent"},
		{"one said nothing yet", nil, Node{Alive: true}, fresh, keepWaiting, "m1 is silent"},
		{"two may, and this one comes first", nil, fresh, heard(func(n *Node) { n.Founds = true }), foundNow, "m1, m3"},
		{"two may, and the other one comes first", nil, heard(func(n *Node) { n.Founds = true }), fresh, keepWaiting,
			"m1 may also found the cluster"},
	} {
		got, why := planFound("m2", c.unheard, map[string]Node{"m1": c.m1, "m3": c.m3}, now)
		if got != c.want || !strings.Contains(why, c.why) {
			t.Errorf("%s: %v, %q", c.name, got, why)
		}
	}
}

// TestFoundingOnce: a member without any state founds a group only with a permission, which is then revoked. Remains of a
// raft folder are no permission.
func TestFoundingOnce(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "raft")
	founded := 0
	cfg := Config{ID: "m1", Dir: dir, Incarnation: incarnation(1), RaftBind: "127.0.0.1:0", GossipBind: "127.0.0.1:0", Founded: func() error { founded++; return nil }}
	refused := func(when string) {
		t.Helper()
		var refusal *ConfigError
		if err := MayStart(dir, false, nil); !errors.As(err, &refusal) || !strings.Contains(refusal.Hint, "manager.join") {
			t.Fatalf("%s: %v", when, err)
		}
		if c, err := openWithStandIns(t.Context(), cfg); !errors.As(err, &refusal) {
			t.Fatalf("%s: opened %v: %v", when, c, err)
		}
	}
	opened := func(when string) string {
		t.Helper()
		if err := MayStart(dir, cfg.Found, nil); err != nil {
			t.Fatalf("%s: %v", when, err)
		}
		c, err := openWithStandIns(t.Context(), cfg)
		if err != nil {
			t.Fatalf("%s: %v", when, err)
		}
		eventually(t, when+": it leads", c.IsLeader)
		group := c.streams.groupID()
		if err := c.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		return group
	}
	refused("without a permission")
	cfg.Found = true
	group := opened("with it")
	if founded != 1 || !strings.HasSuffix(group, "/m1") {
		t.Fatalf("founded %d times, %q", founded, group)
	}
	if again := opened("again, with a permission that was left"); again != group || founded != 2 {
		t.Errorf("%q then %q, taken away %d times", group, again, founded)
	}
	cfg.Found = false
	if again := opened("again, without"); again != group || founded != 2 {
		t.Errorf("%q then %q, taken away %d times", group, again, founded)
	}
}

// TestFoundingInterrupted stops a founding after each of its writes. The next start continues it, with and without
// addresses to join, but not without the permission.
func TestFoundingInterrupted(t *testing.T) {
	const group = "00112233aabbccdd/m1"
	for name, writes := range map[string]func(Stores) error{
		"the group's id": func(s Stores) error { return s.Stable.Set(groupKey, []byte(group)) },
		"the group's id, with raft running": func(s Stores) error {
			return errors.Join(s.Stable.Set(fillingKey, []byte("x")), s.Stable.Set(groupKey, []byte(group)))
		},
		"raft's term": func(s Stores) error {
			return errors.Join(s.Stable.Set(groupKey, []byte(group)), s.Stable.SetUint64(currentTermKey, 1))
		},
	} {
		for _, join := range [][]string{nil, {"127.0.0.1:1"}} {
			stores := MemoryStores()
			if err := writes(stores); err != nil {
				t.Fatal(err)
			}
			founded := 0
			c, err := openWithStandIns(t.Context(), Config{
				ID: "m1", Stores: stores, Join: join, RaftBind: "127.0.0.1:0", GossipBind: "127.0.0.1:0",
				Found: true, Founded: func() error { founded++; return nil },
			})
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			eventually(t, name+": it leads", c.IsLeader)
			if got := c.streams.groupID(); got != group || founded != 1 {
				t.Errorf("%s: group %q, founded %d times", name, got, founded)
			}
			if err := c.Close(context.Background()); err != nil {
				t.Error(err)
			}
			if c, err = openWithStandIns(t.Context(), Config{ID: "m1", Stores: stores, Join: join, RaftBind: "127.0.0.1:0", GossipBind: "127.0.0.1:0"}); err != nil {
				t.Fatalf("%s: again: %v", name, err)
			}
			eventually(t, name+": it leads again", c.IsLeader)
			if err := c.Close(context.Background()); err != nil {
				t.Error(err)
			}
		}
	}
	h := storedState{empty: true, group: group}
	if !h.foundingInterrupted("m1") || h.foundingInterrupted("m2") {
		t.Error("whose founding it was")
	}
	if h.group = recoveredGroup(group, "m1"); h.foundingInterrupted("m1") {
		t.Error("a recovery is taken for a founding")
	}
	if h = (storedState{group: group}); h.foundingInterrupted("m1") {
		t.Error("a group with entries is founded again")
	}
}

// TestAJoiningFounderDoesNotFoundItsGroupAgain: a founder that lost its disk has its permission again. Its old group
// contacts it, and it stops before the permission is revoked. The next start is no interrupted founding.
func TestAJoiningFounderDoesNotFoundItsGroupAgain(t *testing.T) {
	const group = "00112233aabbccdd/m1"
	cfg := Config{
		ID: "m1", Stores: MemoryStores(), Join: []string{"127.0.0.1:1"}, RaftBind: "127.0.0.1:0", GossipBind: "127.0.0.1:0",
		Found: true, Founded: func() error { return errors.New("the process has stopped") },
	}
	c, err := openWithStandIns(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	refusal := c.streams.check(hello{kindRaft, "m2", "m1", group}, nil)
	if err := c.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	cfg.Founded = nil
	c, err = openWithStandIns(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	if got := c.voters(); len(got) != 0 {
		t.Errorf("got the voters %v in group %q (first contact: %v), want none", got, c.streams.groupID(), refusal)
	}
	if err := c.streams.check(hello{kindRaft, "m2", "m1", group}, nil); err != nil {
		t.Errorf("got %v, want it to join once the permission can be revoked", err)
	}
	if err := c.Close(t.Context()); err != nil {
		t.Error(err)
	}
}
