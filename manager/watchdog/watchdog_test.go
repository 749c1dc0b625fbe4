package watchdog

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/cluster/control/controltest"
	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/node"
	"roundtable/node/nodeapi"
)

// world is a cluster of a, whose watchdog is tested, b and c, at a moment that the test moves on.
type world struct {
	*Watchdog
	t      *testing.T
	now    time.Time
	group  *controltest.Group
	view   node.View
	up     time.Time
	spaces []node.Space
	shoots bool
	done   []string // what the watchdog did
	fail   error    // of Connect
	kept   []string // what can be removed

	disconnectErr error // returned although the peer is disconnected
}

var start = time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)

// newWorld has a holder, the schedule's producers, of which alice is ours, and heads that are up to date.
func newWorld(t *testing.T, holder string, schedule ...string) *world {
	w := &world{t: t, now: start, up: start.Add(-time.Hour)}
	w.group = controltest.NewGroup(fsm.New(), map[string]health.Peer{})
	w.group.State.Cluster = fsm.Cluster{Name: "demo", Producers: []string{"alice"}, Slots: 4}
	w.group.State.Round.Schedule = schedule
	w.group.State.Members = map[string]fsm.Member{}
	for _, id := range []string{"a", "b", "c"} {
		w.group.State.Members[id] = fsm.Member{ID: id}
	}
	w.group.State.Lease = fsm.Lease{Epoch: 1, Holder: holder}
	w.Watchdog = New(Config{
		ID: "a", Acts: func() bool { return true }, Node: w, Cluster: clusterOf{w.group}, Now: func() time.Time { return w.now },
		Log: slog.New(slog.DiscardHandler),
		Handoff: func(_ context.Context, to, when, _ string) (uint64, error) {
			return 0, w.did("handoff to " + to + " " + when)
		},
		Restart: func(_ context.Context, member string) (uint64, error) {
			return 0, w.did("restart " + member)
		},
		Reclaims: []Reclaim{func(dir string) (string, error) {
			if len(w.kept) == 0 {
				return "", nil
			}
			removed := w.kept[0]
			w.kept = w.kept[1:]
			return removed, w.did("remove " + removed + " from " + dir)
		}},
	})
	w.block("a", "b", "c")
	return w
}

func (w *world) did(what string) error {
	w.done = append(w.done, what)
	return nil
}

// block gives members' nodes a new head.
func (w *world) block(ids ...string) {
	head := chain.Block{Slot: chain.SlotAt(w.now.UnixMilli()), Num: uint32(w.now.Sub(start)/500/time.Millisecond) + 100}
	for _, id := range ids {
		if id == "a" {
			w.view.Head, w.view.HeadAt = head, w.now
		}
		w.group.Reports[id] = health.Peer{Alive: true, Seen: w.now, Report: health.Report{Node: "running", Fit: true, Head: head}}
	}
}

// pass lets time pass while b and c receive blocks, and looks every second.
func (w *world) pass(d time.Duration, each func()) {
	w.t.Helper()
	for end := w.now.Add(d); w.now.Before(end); {
		w.now = w.now.Add(time.Second)
		w.block("b", "c")
		w.watchHead(w.t.Context())
		if each != nil {
			each()
		}
		w.done = nil
	}
}

type clusterOf struct{ *controltest.Group }

func (c clusterOf) Candidates() (list []control.Candidate) {
	for _, id := range []string{"a", "b", "c"} {
		list = append(list, control.Candidate{ID: id, Fit: c.Reports[id].Report.Fit})
	}
	return list
}

func (w *world) View() *node.View { return &w.view }
func (w *world) Since() time.Time { return w.up }
func (w *world) Shooting() bool   { return w.shoots }
func (w *world) Guard() uint64    { return 128 << 20 }

// describeState describes a state database that has not filled up, and whose size and limit are unknown.
func (*world) describeState() health.LowSpace { return health.LowSpace{} }

func (w *world) Spaces() []node.Space { return w.spaces }

func (w *world) Connections(context.Context) ([]nodeapi.Connection, error) {
	peer := nodeapi.Connection{Peer: "peer:9876", Open: true}
	peer.Handshake.Generation = 1
	return []nodeapi.Connection{peer, {Peer: "dead:9876"}}, nil
}

func (w *world) Connect(_ context.Context, addr string) error {
	if w.fail != nil {
		return w.fail
	}
	return w.did("connect " + addr)
}

func (w *world) Disconnect(_ context.Context, addr string) error {
	return errors.Join(w.did("disconnect "+addr), w.disconnectErr)
}

func TestAPeerIsReconnectedAfterItsDisconnectTimedOut(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "b", "alice")
	w.disconnectErr = context.DeadlineExceeded
	w.reconnect(t.Context(), time.Minute)
	if want := []string{"disconnect peer:9876", "connect peer:9876"}; !slices.Equal(w.done, want) {
		t.Errorf("got %q, want %q", w.done, want)
	}
}

// TestSilentPeers: a standby without blocks connects its peers again after longer and longer pauses, and is restarted once.
func TestSilentPeers(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "b", "alice")
	var reconnects, restarts []int
	w.pass(5*time.Hour, func() {
		at := int(w.now.Sub(start).Seconds())
		if slices.Contains(w.done, "disconnect peer:9876") {
			reconnects = append(reconnects, at)
			if !slices.Equal(w.done, []string{"disconnect peer:9876", "connect peer:9876"}) {
				t.Errorf("%d: %q", at, w.done)
			}
		}
		if slices.Contains(w.done, "restart a") {
			restarts = append(restarts, at)
		}
	})
	if !slices.Equal(restarts, []int{60}) {
		t.Errorf("restarts after %v s", restarts)
	}
	if want := []int{5, 15, 35, 75, 155, 315, 635, 1235}; len(reconnects) < len(want) || !slices.Equal(reconnects[:len(want)], want) || len(reconnects) > 40 {
		t.Errorf("reconnects after %v s", reconnects)
	}
	if seen := w.Seen(); seen.Behind != 5*3600 || seen.Tried != len(reconnects) || !seen.Restarted {
		t.Errorf("%+v", seen)
	}
	w.block("a")
	w.watchHead(t.Context())
	if seen := w.Seen(); seen.Behind != 0 || seen.Tried != 0 || len(w.done) > 0 {
		t.Errorf("with a block: %+v, %q", seen, w.done)
	}
	w.pass(6*time.Second, func() {
		if len(w.done) > 0 {
			t.Errorf("silent again at once: %q", w.done)
		}
	})
}

// TestHolderNearItsWindow: whatever is wrong with the holder's node, nothing is done to it in or near a window, and it is never restarted.
func TestHolderNearItsWindow(t *testing.T) {
	t.Parallel()
	round := strings.Fields("alice p2 p3 p4 p5 p6 p7 p8 p9 p10 p11 p12 p13 p14 p15 p16 p17 p18 p19 p20 p21")
	for _, schedule := range [][]string{nil, {"alice"}, {"alice", "bob"}, round} {
		w := newWorld(t, "a", schedule...)
		w.spaces, w.kept = []node.Space{{Dir: "/data", Size: 1000 << 30, Free: 101 << 30, Least: 100 << 30}}, make([]string, 1000)
		for i := range w.kept {
			w.kept[i] = "old"
		}
		acted, handed := 0, 0
		w.pass(10*time.Minute, func() {
			w.watchSpace(t.Context())
			for _, what := range w.done {
				if strings.HasPrefix(what, "handoff") {
					handed++ // costs nothing
					continue
				}
				acted++
				now := chain.SlotAt(w.now.UnixMilli())
				if len(schedule) == 0 || strings.HasPrefix(what, "restart") {
					t.Errorf("%d producers: %s", len(schedule), what)
					continue
				}
				for s := now; s < now+20; s++ {
					if schedule[s.Owner(len(schedule))] == "alice" {
						t.Fatalf("%d producers: %s %d slots before ours", len(schedule), what, s-now)
					}
				}
			}
		})
		if (acted > 0) != (len(schedule) > 2) || (handed > 0) != (len(schedule) == 1 || len(schedule) == 2) {
			t.Errorf("%d producers: %d actions, %d handoffs", len(schedule), acted, handed)
		}
	}
}

// TestQuietChain: a chain that stands still as a whole is no fault of a node. It is told after half an hour.
func TestQuietChain(t *testing.T) {
	t.Parallel()
	for _, holder := range []string{"a", "b"} {
		w := newWorld(t, holder, "alice")
		for range 3600 {
			w.now = w.now.Add(time.Second)
			w.watchHead(t.Context())
			if seen := w.Seen(); len(w.done) > 0 || seen.Behind > 0 ||
				(seen.Still > 0) != (w.now.Sub(start) >= haltAlertDelay) {
				t.Fatalf("after %s: %q, %+v", w.now.Sub(start), w.done, seen)
			}
		}
	}
}

// TestBusyNode: a node that somebody works at, or that is busy itself, is left alone.
func TestBusyNode(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(w *world){
		"maintenance":        func(w *world) { w.group.State.Members["a"] = fsm.Member{ID: "a", Maintenance: true} },
		"a snapshot":         func(w *world) { w.shoots = true },
		"down":               func(w *world) { w.up = time.Time{} },
		"off":                func(w *world) { w.Acts = func() bool { return false } },
		"a busy main thread": func(w *world) { w.view.Stuck = true },
	} {
		w := newWorld(t, "b", "alice")
		change(w)
		w.pass(5*time.Minute, func() {
			if len(w.done) > 0 {
				t.Fatalf("%s: %q", name, w.done)
			}
		})
	}
}

// TestPeersComeBack: nodeos forgets a peer that is disconnected, so it is connected until that works.
func TestPeersComeBack(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "b", "alice")
	w.fail = errors.New("connection refused")
	w.pass(8*time.Second, nil)
	w.fail = nil
	w.block("a")
	w.watchHead(t.Context())
	if !slices.Equal(w.done, []string{"connect peer:9876"}) {
		t.Errorf("%q", w.done)
	}
}

// TestDiskFills: what can be removed goes first, one thing at a time, then production goes to a member that has room.
func TestDiskFills(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "a", "alice", "b", "c", "d", "e", "f")
	w.kept = []string{"snapshots", "versions"}
	tight := w.group.Reports["b"]
	tight.Report.Watch.Rooms = []health.LowSpace{{Tight: true}}
	var done []string
	first := time.Duration(0)
	free := uint64(500 << 30)
	for ; w.now.Sub(start) < 6*24*time.Hour && len(done) < 3; w.now = w.now.Add(time.Minute) {
		free -= 50 << 20 // 70 GiB a day
		w.spaces = []node.Space{{Dir: "/data", Size: 1000 << 30, Free: free, Least: 100 << 30}}
		w.group.Reports["b"] = tight
		w.watchSpace(t.Context())
		done, w.done = append(done, w.done...), nil
		if rooms := w.Seen().Rooms; len(rooms) > 0 && first == 0 {
			if first = w.now.Sub(start); rooms[0].Tight || rooms[0].Full < 5*86400 || rooms[0].Full > 6*86400 {
				t.Errorf("after %s: %+v", first, rooms)
			}
		}
	}
	if want := []string{"remove snapshots from /data", "remove versions from /data", "handoff to c safe"}; !slices.Equal(done, want) {
		t.Errorf("%q", done)
	}
	if first < time.Hour || first > 2*time.Hour {
		t.Errorf("the forecast came after %s", first)
	}
	if left := (free - 100<<30) >> 30; left < 9 || left > 10 {
		t.Errorf("it acted with %d GiB left, want a hundredth of the disk", left)
	}
}

// TestForecast: a file that comes and goes, or a single large one, is no growth.
func TestForecast(t *testing.T) {
	t.Parallel()
	const gib = 1 << 30
	day := 24 * time.Hour
	for name, tc := range map[string]struct {
		left func(minute int) uint64
		want time.Duration // 0: none
	}{
		"steady":           {func(int) uint64 { return 100 * gib }, 0},
		"growing":          {func(m int) uint64 { return 200*gib - uint64(m)*gib/36 }, 100 * time.Hour / 40 * 44},
		"snapshots rotate": {func(m int) uint64 { return 100*gib - uint64(m/120%2)*20*gib }, 0},
		"one large file":   {func(m int) uint64 { return 100*gib - uint64(min(m/200, 1))*50*gib }, 0},
		"room was made":    {func(m int) uint64 { return 100*gib + uint64(m)*gib/60 }, 0},
	} {
		var tr trend
		for m := range 6 * 60 {
			tr.add(start.Add(time.Duration(m)*time.Minute), tc.left(m))
		}
		got := tr.timeUntilFull(tc.left(359))
		if tc.want == 0 && got != 0 && got < 30*day || tc.want != 0 && (got < tc.want*9/10 || got > tc.want*11/10) {
			t.Errorf("%s: %s, want %s", name, got, tc.want)
		}
	}
}

// TestStateDatabase: the guard of nodeos counts as full.
func TestStateDatabase(t *testing.T) {
	t.Parallel()
	for left, want := range map[uint64]string{0: "tight", 5: "tight", 30: "soon", 200: ""} { // MiB of 1024
		w := newWorld(t, "a", "alice")
		w.view.DB = nodeapi.DBSize{Size: 1 << 30, Free: (128 + left) << 20}
		w.watchSpace(t.Context())
		got := ""
		for _, r := range w.Seen().Rooms {
			got = map[bool]string{true: "tight", false: "soon"}[r.Tight]
			if r.Dir != "" || r.Left != left || r.Size != 1024 {
				t.Errorf("%+v", r)
			}
		}
		if got != want || (want == "tight") != slices.Equal(w.done, []string{"handoff to b safe"}) {
			t.Errorf("%d MiB: %q, %q", left, got, w.done)
		}
	}
}

func TestAWaitingUpgradeDelaysNoRestart(t *testing.T) {
	t.Parallel()
	for step, want := range map[string]bool{fsm.StepTrigger: true, fsm.StepHandOver: false} {
		w := newWorld(t, "b", "alice")
		w.group.State.Operations = []fsm.Operation{{
			ID: 1, Kind: fsm.KindUpgrade, Outcome: fsm.Running, Steps: []fsm.Step{{Name: step}},
			Roll: &fsm.Roll{Upgrade: &fsm.Upgrade{}},
		}}
		restarted := false
		w.pass(2*time.Minute, func() { restarted = restarted || slices.Contains(w.done, "restart a") })
		if restarted != want {
			t.Errorf("at the step %q: got a restart: %t, want %t", step, restarted, want)
		}
	}
}

func TestOnlyANodeWithAPeerAheadIsStranded(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		peerHead uint32
		want     bool
	}{"no peer": {0, false}, "peers at the same block": {100, false}, "a peer ahead": {900_000, true}} {
		w := newWorld(t, "b", "alice")
		w.view.Head.Slot = chain.SlotAt(start.Add(-72 * time.Hour).UnixMilli())
		w.view.PeerHead = tc.peerHead
		w.pass(20*time.Second, nil)
		w.view.PeerHead = 0 // as during a reconnect
		w.pass(5*time.Second, nil)
		if got := w.Seen().Stranded; got != tc.want {
			t.Errorf("%s: got stranded %v, want %v", name, got, tc.want)
		}
		w.pass(peerMemory, nil)
		if w.Seen().Stranded {
			t.Errorf("%s: it is still stranded after it has lost its peers", name)
		}
	}
}
