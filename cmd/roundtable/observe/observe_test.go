package observe

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/node"
	"roundtable/node/nodeapi"
	"roundtable/test/kit"
)

// fake is a nodeos on a chain of three producers, which began some rounds ago and has a block in each slot but the missed ones.
type fake struct {
	began       chain.Slot
	missed      func(chain.Slot) bool
	unsupported []string // paths that it does not serve
	old         bool     // it answers as EOSIO 2
	stands      chain.Slot

	mu    sync.Mutex
	asked map[string]int
}

var schedule = []string{"alder", "mybp", "birch"}

const rounds = 4

func newFake() *fake {
	now := chain.SlotAt(time.Now().UnixMilli())
	return &fake{began: now.WindowFirst() - rounds*36, missed: func(chain.Slot) bool { return false }, asked: map[string]int{}}
}

// blocks are the slots with a block, by number from 1 on. The genesis is years older than the rest.
func (f *fake) blocks() (list []chain.Slot) {
	list = append(list, 1000)
	last := chain.SlotAt(time.Now().UnixMilli())
	if f.stands > 0 {
		last = f.stands
	}
	for s := f.began; s <= last; s++ {
		if !f.missed(s) {
			list = append(list, s)
		}
	}
	return list
}

func at(s chain.Slot) string {
	return time.UnixMilli(s.UnixMilli()).UTC().Format("2006-01-02T15:04:05.000")
}

func (f *fake) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	f.mu.Lock()
	f.asked[r.URL.Path]++
	f.mu.Unlock()
	var in struct {
		Num   int `json:"block_num"`
		Older int `json:"block_num_or_id"`
	}
	_ = json.NewDecoder(r.Body).Decode(&in)
	all := f.blocks()
	answer := func(format string, args ...any) { fmt.Fprintf(w, format, args...) }
	path := r.URL.Path
	if slices.Contains(f.unsupported, path) ||
		f.old && slices.Contains([]string{"/v1/chain/get_block_info", "/v1/chain/get_finalizer_info"}, path) {
		path = ""
	}
	switch path {
	case "/v1/chain/get_info":
		head := all[len(all)-1]
		answer(`{"server_version_string":"v1.2.2","chain_id":"ab","head_block_num":%d,"head_block_id":"%064x","head_block_time":%q,`+
			`"head_block_producer":%q,"last_irreversible_block_num":%d,"earliest_available_block_num":1}`,
			len(all), len(all), at(head), schedule[head.Owner(3)], len(all)-2)
	case "/v1/chain/get_block_info", "/v1/chain/get_block":
		n := max(in.Num, in.Older)
		s := all[n-1]
		answer(`{"block_num":%d,"id":"%064x","previous":"%064x","timestamp":%q,"producer":%q}`, n, n, n-1, at(s), schedule[s.Owner(3)])
	case "/v1/chain/get_producer_schedule":
		answer(`{"active":{"version":1,"producers":[{"producer_name":"alder"},{"producer_name":"mybp"},{"producer_name":"birch"}]},"pending":null}`)
	case "/v1/chain/get_finalizer_info":
		answer(`{}`)
	case "/v1/producer/paused":
		answer(`false`)
	case "/v1/net/connections":
		more := `"is_socket_open":true,`
		if f.old {
			more = ""
		}
		answer(`[{"peer":"a:1","connecting":false,%s"last_handshake":{"generation":1}}]`, more)
	case "/v1/db_size/get":
		answer(`{"free_bytes":50,"used_bytes":50,"size":100}`)
	default:
		w.WriteHeader(http.StatusNotFound)
	}
}

// watch observes the fake until it has answered everything.
func watch(t *testing.T, f *fake, producers ...string) *Watcher {
	t.Helper()
	srv := httptest.NewServer(f)
	t.Cleanup(srv.Close)
	address := strings.TrimPrefix(srv.URL, "http://")
	client, err := nodeapi.New(nodeapi.Config{Addr: address})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	w := New(Config{Node: address, Client: client, Producers: producers, Now: time.Now})
	done := make(chan struct{})
	go func() { defer close(done); w.Run(t.Context()) }()
	t.Cleanup(func() { <-done })
	kit.Await(t, 20*time.Second, "the watcher knows the chain", func() error {
		if err := w.Complete(); err != nil || producers != nil && w.Status().Round.Due == 0 {
			return errors.Join(err, fmt.Errorf("status %+v", w.Status()))
		}
		return nil
	})
	return w
}

func codes(s Status) (list []string) {
	for _, a := range s.Alerts {
		list = append(list, a.Code)
	}
	return list
}

func TestAHealthyNodeIsOnlyRead(t *testing.T) {
	t.Parallel()
	f := newFake()
	s := watch(t, f, "mybp").Status()
	if len(s.Alerts) > 0 || len(s.Unknown) > 0 {
		t.Errorf("got the alerts %q and the unknowns %q, want none", codes(s), s.Unknown)
	}
	if diff := cmp.Diff(new(1), s.Peers) + cmp.Diff(new(false), s.Paused); diff != "" {
		t.Errorf("peers and paused (-want +got):\n%s", diff)
	}
	if s.Round.Missed != 0 {
		t.Errorf("got %d missed slots, want 0", s.Round.Missed)
	}
	if next := s.Round.Next; next == nil || next.Producer != "mybp" {
		t.Errorf("got the next window %+v, want one of mybp", next)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for path := range f.asked {
		if !strings.HasPrefix(path, "/v1/chain/get_") && !slices.Contains([]string{"/v1/producer/paused", "/v1/net/connections", "/v1/db_size/get"}, path) {
			t.Errorf("got a request for %s, want only reads", path)
		}
	}
}

func TestMissedSlotsAreFound(t *testing.T) {
	t.Parallel()
	f := newFake()
	f.missed = func(s chain.Slot) bool { return schedule[s.Owner(3)] == "mybp" && s%12 > 8 }
	s := watch(t, f, "mybp").Status()
	if !slices.Contains(codes(s), "slots_missed") || s.Round.Missed*4 != s.Round.Due || s.Round.Windows[0].Slots != "sssssssssmmm" {
		t.Errorf("%q, %+v", codes(s), s.Round)
	}
}

func TestOnlyAnOutageIsCritical(t *testing.T) {
	t.Parallel()
	for missed, want := range map[chain.Slot][2]string{
		12: {wire.VerdictOut, wire.Critical}, 3: {wire.VerdictProducing, wire.Warning},
	} {
		f := newFake()
		f.missed = func(s chain.Slot) bool { return schedule[s.Owner(3)] == "mybp" && (s+8)%12 < missed }
		s := watch(t, f, "mybp").Status()
		if !slices.Equal(codes(s), []string{"slots_missed"}) || [2]string{s.Production.Verdict, s.Alerts[0].Severity} != want {
			t.Errorf("%d missed in each window: got %+v and %+v, want %q", missed, s.Production, s.Alerts, want)
		}
	}
}

func TestBlocksThatNobodyBuildsOnAreNoProduction(t *testing.T) {
	w := New(Config{Producers: []string{"mybp"}})
	v := &node.View{Running: true}
	for _, name := range schedule {
		v.Schedule.Producers = append(v.Schedule.Producers, nodeapi.Producer{Name: name})
	}
	var now time.Time
	for slot := chain.Slot(1200); slot < 1200+rounds*36; slot++ {
		if schedule[slot.Owner(3)] == "mybp" {
			now = time.UnixMilli(slot.UnixMilli())
			w.blocks.add(nodeapi.BlockInfo{Num: w.blocks.newestNum() + 1, Producer: "mybp", Time: nodeapi.Time{Time: now}})
		}
	}
	v.Head = chain.Block{Slot: w.blocks.lastSlot(), Num: w.blocks.newestNum()}
	w.counted.count(&w.blocks, v, w.cfg.Producers)
	s := Status{Production: w.production(v, now), Alerts: w.alerts(v, now)}
	if s.Production.Verdict != wire.VerdictUnknown || !slices.Equal(codes(s), []string{wire.AlertSlotsNotCounted}) {
		t.Errorf("got %+v and %+v, want an unknown verdict with its alert", s.Production, s.Alerts)
	}
}

func TestWhatIsSwitchedOffIsNotKnown(t *testing.T) {
	t.Parallel()
	f := newFake()
	f.unsupported = []string{"/v1/producer/paused", "/v1/net/connections", "/v1/db_size/get"}
	s := watch(t, f, "mybp").Status()
	if len(s.Alerts) > 0 || s.Peers != nil || s.Paused != nil || s.DB != nil || len(s.Unknown) != 3 || !strings.Contains(s.Unknown[0], "producer_api_plugin") {
		t.Errorf("%+v", s)
	}
}

func TestEOSIO2(t *testing.T) {
	t.Parallel()
	f := newFake()
	f.old = true
	if s := watch(t, f, "mybp").Status(); len(s.Alerts) > 0 || s.Peers == nil || *s.Peers != 1 || s.Round.Signed == 0 {
		t.Errorf("%+v", s)
	}
}

func TestAHeadThatStands(t *testing.T) {
	t.Parallel()
	f := newFake()
	f.stands = chain.SlotAt(time.Now().UnixMilli()) - 60
	if s := watch(t, f).Status(); !slices.Equal(codes(s), []string{"head_old"}) || s.Alerts[0].Since == "" {
		t.Errorf("%+v", s.Alerts)
	}
}

func TestAReplacedBlock(t *testing.T) {
	var b blocks
	add := func(num uint32, slot chain.Slot) {
		b.add(nodeapi.BlockInfo{Num: num, Time: nodeapi.Time{Time: time.UnixMilli(slot.UnixMilli())}})
	}
	for i := range 12 {
		add(uint32(i+1), 1200+chain.Slot(i))
	}
	add(11, 1211) // a fork without the block of slot 1210
	if got, known := b.count(1200, 1211); got != 11 || !known {
		t.Error(got, known)
	}
	add(40, 1260) // some were not read
	if got, known := b.count(1200, 1211); known {
		t.Error(got)
	}
}
