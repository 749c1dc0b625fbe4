package cluster

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"roundtable/fsm"
	"roundtable/internal/durable"
	"roundtable/internal/security"
	"roundtable/test/kit"
)

// memberlist's Shutdown does not wait for a running probe, which ends within a probe interval.
func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m, goleak.IgnoreAnyFunction("github.com/hashicorp/memberlist.(*Memberlist).probeNode"))
}

// ca signs certificates for tests.
type ca struct{ *security.CA }

func newCA(t testing.TB) ca {
	t.Helper()
	c, err := security.NewCA("test", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return ca{c}
}

// credentials returns a member's credentials, as a running manager has them.
func (c ca) credentials(t testing.TB, id string) Credentials {
	t.Helper()
	key, request, err := security.NewRequest(id, nil)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := c.Sign(request, id, time.Hour, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	f := security.InHome(t.TempDir())
	for file, data := range map[string][]byte{f.CA: c.Cert(), f.Cert: cert, f.Key: key} {
		if err := durable.Write(file, data); err != nil {
			t.Fatal(err)
		}
	}
	k, err := security.Open(security.Config{Files: f, Member: id})
	if err != nil {
		t.Fatal(err)
	}
	return k
}

// group is a cluster of real members on loopback, with TLS and encrypted gossip.
type group struct {
	t       testing.TB
	ca      ca
	key     []byte
	members map[string]*Cluster
	configs map[string]Config
}

func newGroup(t testing.TB, n int, changes ...func(*Config)) *group {
	t.Helper()
	t.TempDir() // the first TempDir registers the removal, which must run after the members have ended: cleanups run in reverse order
	g := &group{t: t, ca: newCA(t), key: bytes.Repeat([]byte{7}, 32), members: map[string]*Cluster{}, configs: map[string]Config{}}
	t.TempDir() // before the cleanup below, so that the members stop before their folders are removed
	t.Cleanup(func() {
		for id := range g.members {
			g.stop(id)
		}
	})
	for i := range n {
		id := fmt.Sprintf("m%d", i+1)
		cfg := g.config(id)
		cfg.Found = i == 0
		if i > 0 {
			cfg.Join = []string{g.members[fmt.Sprintf("m%d", i)].GossipAddress()} // the newest one; any member will do
		}
		for _, change := range changes {
			change(&cfg)
		}
		g.start(cfg)
	}
	g.waitVoters(n)
	return g
}

func (g *group) config(id string) Config {
	return Config{
		ID: id, Dir: g.t.TempDir(), Name: "test", Incarnation: fmt.Sprintf("%032x", time.Now().UnixNano()),
		RaftBind: "127.0.0.1:0", GossipBind: "127.0.0.1:0", TLS: g.ca.credentials(g.t, id), GossipKeys: keyring(g.key), Log: testLog(g.t, id),
		Now: time.Now,
	}
}

func testLog(_ testing.TB, id string) *slog.Logger {
	if os.Getenv("CLUSTER_LOG") == "" {
		return quiet
	}
	level := slog.LevelInfo
	if os.Getenv("CLUSTER_LOG") == "debug" {
		level = slog.LevelDebug
	}
	return slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: level})).With("me", id)
}

// openWithStandIns is Open for a member without a manager. It fills in the required options that the test left out.
func openWithStandIns(ctx context.Context, cfg Config) (*Cluster, error) {
	if cfg.Incarnation == "" {
		cfg.Incarnation = fmt.Sprintf("%032x", time.Now().UnixNano())
	}
	if cfg.Admit == nil {
		cfg.Admit = func(c fsm.Command) (fsm.Command, error) { return c, nil }
	}
	if cfg.Founded == nil {
		cfg.Founded = func() error { return nil }
	}
	if cfg.OnFatal == nil {
		cfg.OnFatal = func(err error) { panic(err) }
	}
	if cfg.Founding == nil {
		cfg.Founding = func() error { return nil }
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	cfg.Log = cmp.Or(cfg.Log, quiet)
	return Open(ctx, cfg)
}

func (g *group) start(cfg Config) *Cluster {
	g.t.Helper()
	c, err := openWithStandIns(context.Background(), cfg)
	if err != nil {
		g.t.Fatal(err)
	}
	cfg.RaftBind, cfg.GossipBind = c.RaftAddress(), c.GossipAddress()
	g.members[cfg.ID], g.configs[cfg.ID] = c, cfg
	return c
}

func (g *group) stop(id string) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	if err := g.members[id].Close(ctx); err != nil {
		g.t.Error(id, err)
	}
	delete(g.members, id)
}

// crash ends a member without a proper departure.
func (g *group) crash(id string) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if err := g.members[id].Close(ctx); err != nil {
		g.t.Error(id, err)
	}
	delete(g.members, id)
}

func eventually(t testing.TB, what string, ok func() bool) {
	t.Helper()
	kit.AwaitTrue(t, 20*time.Second, what, ok)
}

func (g *group) waitVoters(n int) {
	g.t.Helper()
	eventually(g.t, fmt.Sprintf("%d voters", n), func() bool {
		for id, c := range g.members {
			if c.filling.Load() {
				g.record(id)
				return false
			}
			voters := 0
			for _, p := range c.Raft().Peers {
				if p.Suffrage == "voter" {
					voters++
				}
			}
			if id, _ := c.Leader(); voters != n || id == "" {
				return false
			}
		}
		return true
	})
}

// record proposes a member's record, as its manager does at each start. It may fail and be retried.
func (g *group) record(id string) {
	ctx, cancel := within(200 * time.Millisecond)
	defer cancel()
	_, _ = g.members[id].Propose(ctx, fsm.PutMember{Member: fsm.Member{ID: id, Incarnation: g.configs[id].Incarnation, EntryVersion: fsm.EntryVersion}}, "")
}

func (g *group) leader() *Cluster {
	g.t.Helper()
	var leader *Cluster
	eventually(g.t, "a leader", func() bool {
		for _, c := range g.members {
			if c.IsLeader() && c.leadership.now.Load().leading {
				leader = c
				return true
			}
		}
		return false
	})
	return leader
}

func (g *group) follower() *Cluster {
	g.t.Helper()
	leader := g.leader()
	for _, c := range g.members {
		if c != leader {
			return c
		}
	}
	g.t.Fatal("no follower")
	return nil
}

func (g *group) equal() {
	g.t.Helper()
	eventually(g.t, "equal states", func() bool {
		var first []byte
		for _, c := range g.members {
			s, _ := c.View()
			b, err := s.Marshal()
			if err != nil {
				g.t.Fatal(err)
			}
			if first == nil {
				first = b
			}
			if !bytes.Equal(first, b) {
				return false
			}
		}
		return true
	})
}

func alarm(text string) fsm.Command {
	return fsm.RaiseAlarm{Name: "test", Subject: "s", Text: text}
}

func within(d time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), d)
}

func propose(t testing.TB, c *Cluster, cmd fsm.Command, key ...string) uint64 {
	t.Helper()
	ctx, cancel := within(5 * time.Second)
	defer cancel()
	index, err := c.Propose(ctx, cmd, strings.Join(key, ""))
	if err != nil {
		t.Fatal(err)
	}
	if s, _ := c.View(); s.Index < index {
		t.Fatalf("applied here: %d, proposed: %d", s.Index, index)
	}
	return index
}

func TestThreeMembers(t *testing.T) {
	g := newGroup(t, 3)
	for id, c := range g.members {
		propose(t, c, alarm("from "+id))
	}
	g.equal()

	// A refusal keeps its identity when forwarded.
	ctx, cancel := within(5 * time.Second)
	defer cancel()
	_, err := g.follower().Propose(ctx, fsm.RemoveMember{ID: "nobody"}, "")
	if !errors.Is(err, fsm.ErrMember) {
		t.Fatalf("a refused command: %v", err)
	}

	// The leader dies, and the others continue. It returns from its disk with an outdated Join.
	old := g.leader().cfg.ID
	g.crash(old)
	propose(t, g.follower(), alarm("while "+old+" is away"))
	g.start(g.configs[old])
	propose(t, g.members[old], alarm("back"))
	g.waitVoters(3)
	g.equal()
}

func TestAnyMemberCanTransferTheLeadership(t *testing.T) {
	// Raft abandons a transfer after one election timeout, and a busy machine can stall for longer than the default.
	g := newGroup(t, 3, func(c *Config) { c.Heartbeat, c.Election = 2*time.Second, 2*time.Second })
	propose(t, g.follower(), alarm("before the transfer"))
	g.equal()
	ctx, cancel := within(5 * time.Second)
	defer cancel()
	to := g.follower().cfg.ID
	for _, c := range g.members {
		if !c.IsLeader() && c.cfg.ID != to {
			if err := c.TransferLeadership(ctx, to); err != nil {
				t.Fatal(err)
			}
		}
	}
	if got := g.leader().cfg.ID; got != to {
		t.Fatalf("%s leads, not %s", got, to)
	}
}

func TestRefusedConfigurations(t *testing.T) {
	for name, tc := range map[string]struct {
		change func(*Config)
		want   string
	}{
		"no id":         {func(c *Config) { c.ID = "" }, "id"},
		"plain raft":    {func(c *Config) { c.RaftBind = "0.0.0.0:0" }, "without TLS"},
		"plain address": {func(c *Config) { c.RaftAdvertise = "10.1.2.3:7000" }, "without TLS"},
		"any interface": {func(c *Config) { c.RaftBind = ":0" }, "without TLS"},
		"plain gossip":  {func(c *Config) { c.GossipBind = "0.0.0.0:0" }, "without a key"},
		"short key":     {func(c *Config) { c.GossipKeys = [][]byte{[]byte("short")} }, "bytes"},
		"fast":          {func(c *Config) { c.Heartbeat = 50 * time.Millisecond }, "too short"},
		"no folder":     {func(c *Config) { c.Dir = "" }, "folder"},
		"bad port":      {func(c *Config) { c.RaftBind = "127.0.0.1:99999" }, "listen"},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := Config{ID: "m1", Dir: t.TempDir(), RaftBind: "127.0.0.1:0", GossipBind: "127.0.0.1:0"}
			tc.change(&cfg)
			c, err := openWithStandIns(context.Background(), cfg)
			if err == nil {
				_ = c.Close(context.Background())
				t.Fatal("opened")
			}
			var ce *ConfigError
			if !errors.As(err, &ce) || ce.Hint == "" || !strings.Contains(err.Error(), tc.want) {
				t.Fatalf("error: %v", err)
			}
		})
	}
}
