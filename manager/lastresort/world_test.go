package lastresort

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/chain"
	"roundtable/chain/k1"
	"roundtable/config"
	"roundtable/node/nodeapi"
)

const (
	rounds = 3
	round  = 21 * chain.WindowSlots * chain.SlotMillis * time.Millisecond
)

var chainID = strings.Repeat("ab", 32)

// world is a chain in virtual time, of 21 producers including "bp". Its fields are guarded by mu.
type world struct {
	t   *testing.T
	key *k1.PrivateKey

	mu         sync.Mutex
	blocks     []nodeapi.BlockInfo
	slot       chain.Slot // blocks is complete up to here
	schedule   []string
	version    uint32
	produces   func(producer string, slot chain.Slot) bool
	lag        int    // of finality, in blocks
	stuckAt    uint32 // if set, finality does not pass this block
	registered bool
	account    string                // the result of get_account
	executed   map[string]chain.Slot // when each transaction took effect
}

func everybody(string, chain.Slot) bool           { return true }
func nobody(string, chain.Slot) bool              { return false }
func allButUs(producer string, _ chain.Slot) bool { return producer != "bp" }

func inWorld(t *testing.T, f func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, produces: everybody, lag: 2, registered: true, executed: map[string]chain.Slot{}}
		w.key, _ = k1.Generate(rand.Reader)
		for i := range 21 {
			w.schedule = append(w.schedule, fmt.Sprintf("other%c", 'a'+i))
		}
		w.schedule[7] = "bp"
		w.account = w.accountWith(`{"account":"eosio","action":"unregprod"}`, "")
		time.Sleep(5 * round)
		f(w)
	})
}

// accountWith returns get_account with the links of the permission unreg, and further permissions.
func (w *world) accountWith(links, more string) string {
	return fmt.Sprintf(`{"account_name":"bp","permissions":[
		{"perm_name":"owner","linked_actions":[]}, {"perm_name":"active","parent":"owner","linked_actions":[]},
		{"perm_name":"unreg","parent":"active","required_auth":%s,"linked_actions":[%s]}%s]}`, w.authority(), links, more)
}

func (w *world) authority() string {
	return fmt.Sprintf(`{"threshold":1,"keys":[{"key":%q,"weight":1}]}`, w.key.Public())
}

// set runs f at the chain's present.
func (w *world) set(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for now := chain.SlotAt(time.Now().UnixMilli()); w.slot < now; {
		w.slot++
		if producer := w.schedule[w.slot.Owner(len(w.schedule))]; w.produces(producer, w.slot) {
			at := nodeapi.Time{Time: time.UnixMilli(w.slot.UnixMilli())}
			w.blocks = append(w.blocks, nodeapi.BlockInfo{Num: uint32(len(w.blocks) + 1), Time: at, Producer: producer})
		}
	}
	f()
}

func (w *world) produce(rule func(string, chain.Slot) bool) { w.set(func() { w.produces = rule }) }

// passWindows waits until n more of our windows have ended, and then until the next producer's has.
func (w *world) passWindows(n int) {
	var first chain.Slot
	w.set(func() {
		first, _ = (w.slot.WindowLast() + 1).Next(w.schedule, func(p string) bool { return p == "bp" })
	})
	time.Sleep(time.Until(time.UnixMilli((first + 2*chain.WindowSlots).UnixMilli())) + time.Duration(n-1)*round)
}

func (w *world) expectSent(want int) {
	w.t.Helper()
	synctest.Wait()
	w.set(func() {
		if len(w.executed) != want {
			w.t.Fatalf("%d transactions took effect, want %d", len(w.executed), want)
		}
	})
}

// start runs a Switch until the test ends, and lets it see one window of ours.
func (w *world) start(apis ...*fakeAPI) *Switch {
	file := filepath.Join(w.t.TempDir(), "key")
	if err := os.WriteFile(file, []byte(w.key.Export()), 0o600); err != nil {
		w.t.Fatal(err)
	}
	cfg := config.LastResort{MissedRounds: rounds, ChainID: chainID, Permission: "bp@unreg", KeyFile: file}
	for i := range apis {
		cfg.APIs = append(cfg.APIs, fmt.Sprint("https://api", i))
	}
	s := New(Config{LastResort: cfg, Now: time.Now, Log: slog.New(slog.DiscardHandler)})
	s.connect = func(url string) (chainAPI, error) { return apis[slices.Index(cfg.APIs, url)], nil }
	var wg sync.WaitGroup
	wg.Go(func() { s.Run(w.t.Context()) })
	w.t.Cleanup(wg.Wait)
	w.passWindows(1)
	return s
}

// fakeAPI serves a world. Its fields are guarded by the world's lock.
type fakeAPI struct {
	*world
	alter  func(*nodeapi.Info) error // if set, it is applied to get_info
	refuse error                     // the answer to transactions
	drops  bool                      // it accepts transactions and loses them
	sent   []nodeapi.Transaction
}

func (w *world) api() *fakeAPI { return &fakeAPI{world: w} }

func (a *fakeAPI) Close() {}

func (a *fakeAPI) Info(context.Context) (info nodeapi.Info, err error) {
	a.set(func() {
		head := a.blocks[len(a.blocks)-1]
		info = nodeapi.Info{
			ChainID: chainID, HeadNum: head.Num, HeadTime: head.Time, HeadProducer: head.Producer,
			LIBNum: head.Num - uint32(a.lag), LIBID: chainID, Earliest: 1,
		}
		if a.stuckAt != 0 {
			info.LIBNum = a.stuckAt
		}
		if a.alter != nil {
			err = a.alter(&info)
		}
	})
	return info, err
}

func (a *fakeAPI) BlockInfo(_ context.Context, num uint32) (b nodeapi.BlockInfo, err error) {
	a.set(func() { b = a.blocks[num-1] })
	return b, nil
}

func (a *fakeAPI) Schedule(context.Context) (s nodeapi.Schedules, err error) {
	a.set(func() {
		s.Active.Version = a.version
		for _, name := range a.schedule {
			s.Active.Producers = append(s.Active.Producers, nodeapi.Producer{Name: name})
		}
	})
	return s, nil
}

func (a *fakeAPI) Registration(context.Context, string) (p nodeapi.Producer, found bool, err error) {
	a.set(func() { found = a.registered })
	return p, found, nil
}

func (a *fakeAPI) Call(_ context.Context, path string, _, out any) (err error) {
	if path == "/v1/chain/get_account" {
		a.set(func() { err = json.Unmarshal([]byte(a.account), out) })
	}
	return err
}

func (a *fakeAPI) SendTransaction(_ context.Context, t nodeapi.Transaction) (_ uint32, err error) {
	a.set(func() {
		a.sent = append(a.sent, t)
		switch _, known := a.executed[t.ID]; {
		case a.refuse != nil || a.drops:
			err = a.refuse
		case known:
			err = &nodeapi.APIError{Name: "tx_duplicate"}
		default:
			a.executed[t.ID], a.registered = a.slot, false
		}
	})
	return 0, err
}
