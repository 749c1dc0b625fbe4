package action

import (
	"bytes"
	"compress/zlib"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/chain/k1"
	"roundtable/fsm"
	"roundtable/internal/private"
	"roundtable/jobs/runner"
	"roundtable/node/nodeapi"
)

const blockTime = 500 * time.Millisecond

var errDown = errors.New("connection refused")

// world is a chain, one node of it and the log, in the virtual time of a synctest bubble. Blocks are made whenever
// somebody looks, so it needs no goroutine.
type world struct {
	t      *testing.T
	sender *Sender
	state  *fsm.State

	// before and after surround each call of the node or the log. An error replaces the call, or only its answer.
	before, after func(call string) error

	genesis       time.Time
	blocks        [][]string // packed transactions in hex; block n is at n-1
	pool          []string
	lag           uint32 // from the head to the last irreversible block
	behind        uint32 // further blocks that the node has not seen become irreversible
	missing       uint32 // a block that the node does not have
	prunesQuickly bool   // the node has no irreversible blocks
	deaf          bool   // no producer gets transactions
	status        string // of all receipts
	relay         func(packed []byte) (compression string, relayed []byte)
	refusals      map[string]string // by "compute", "repeat" and "send": the contract's assertion

	key, active, blockKey *k1.PrivateKey
	account               string   // the answer of get_account
	sent                  []string // all signed bytes that the node saw
	calls                 map[string]int
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newKey(t *testing.T) *k1.PrivateKey {
	t.Helper()
	key, err := k1.Generate(rand.Reader)
	must(t, err)
	return key
}

func testAction() fsm.ActionSpec {
	return fsm.ActionSpec{
		Account: "eosio", Name: "claim", Actor: "bp", Permission: "jobs", KeyFile: "jobs.key", Data: `{"owner":"bp"}`,
		NotYet: []string{"Already claimed"},
	}
}

func permissionJSON(name, parent string, key *k1.PrivateKey, links string) string {
	return fmt.Sprintf(`{"perm_name":%q,"parent":%q,"linked_actions":[%s],`+
		`"required_auth":{"threshold":1,"keys":[{"key":%q,"weight":1}],"accounts":[]}}`,
		name, parent, links, key.Public().Modern())
}

const claimLink = `{"account":"eosio","action":"claim"}`

// newWorld returns a world with the job "pay". edit may change its definition.
func newWorld(t *testing.T, edit ...func(*fsm.JobSpec)) *world {
	t.Helper()
	w := &world{
		t: t, state: fsm.New(), genesis: time.Now().Add(-time.Minute), lag: 4, status: executed,
		key: newKey(t), active: newKey(t), blockKey: newKey(t), calls: map[string]int{}, refusals: map[string]string{},
	}
	w.permit(permissionJSON("jobs", "active", w.key, claimLink))
	w.sender = New(Config{Node: w, Cluster: w, Dir: t.TempDir()})
	w.writeKeys(w.key)
	w.state.Members["m1"] = fsm.Member{ID: "m1", EntryVersion: fsm.EntryVersion}
	spec := fsm.JobSpec{
		ID: "pay", Kind: fsm.JobAction, Timeout: 600_000, Backoff: 1000, Retries: 16, Action: testAction(),
	}
	for _, f := range edit {
		f(&spec)
	}
	must(t, w.apply(fsm.PutJob{Spec: spec, File: &fsm.JobFile{Digest: "1"}}))
	return w
}

// permit sets the account's permissions besides owner and active.
func (w *world) permit(permissions ...string) {
	all := append([]string{
		permissionJSON("owner", "", newKey(w.t), ""), permissionJSON("active", "owner", w.active, ""),
	}, permissions...)
	w.account = `{"permissions":[` + strings.Join(all, ",") + `]}`
}

func (w *world) keyFile() string { return filepath.Join(w.sender.cfg.Dir, "jobs.key") }

func (w *world) writeKeys(keys ...*k1.PrivateKey) {
	var text strings.Builder
	for _, key := range keys {
		text.WriteString(key.Export() + "\n")
	}
	must(w.t, os.WriteFile(w.keyFile(), []byte(text.String()), 0o600))
}

func (w *world) apply(c fsm.Command) error {
	next, result := w.state.Apply(fsm.Entry{Index: w.state.Index + 1, At: time.Now().UnixMilli(), By: "m1", Command: c})
	w.state = next
	return result.Err
}

func (w *world) job() fsm.Job { return w.state.Jobs["pay"] }

// start starts the next attempt of a job, and a firing if it has none.
func (w *world) start(id string) runner.Attempt {
	w.t.Helper()
	on := fsm.Runner{Member: "m1"}
	if job := w.state.Jobs[id]; job.Firing != nil {
		must(w.t, w.apply(fsm.StartAttempt{ID: id, Firing: job.NextFiring(), Attempts: job.Firing.Attempts, On: on}))
	} else {
		must(w.t, w.apply(fsm.QueueJob{ID: id}))
		fire := fsm.FireJob{ID: id, Revision: job.Revision, Firing: job.NextFiring(), Queued: w.state.Index, On: &on}
		must(w.t, w.apply(fire))
	}
	return runner.Attempt{
		Job: w.state.Jobs[id], Member: "m1", Work: wire.Work{Job: id, Attempt: w.state.Index},
		Log:    func(private.Output) {},
		Report: func(wire.WorkReport) error { return nil },
	}
}

// attempt runs an attempt of "pay" and reports its result. If ctx ends, the attempt is abandoned like a dead member's.
func (w *world) attempt(ctx context.Context) runner.Result {
	w.t.Helper()
	a := w.start("pay")
	limited, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	result := w.sender.Execute(limited, a)
	if ctx.Err() != nil {
		must(w.t, w.apply(fsm.AbandonAttempt{ID: "pay", Attempt: a.Work.Attempt, Reason: "silent"}))
		return runner.Result{}
	}
	must(w.t, w.apply(fsm.ReportAttempt{
		ID: "pay", Attempt: a.Work.Attempt, Order: 1, End: result.End, Text: result.Text, Block: result.Block,
	}))
	return result
}

// want runs an attempt, and checks how it ends.
func (w *world) want(end fsm.AttemptEnd, text string) runner.Result {
	w.t.Helper()
	result := w.attempt(w.t.Context())
	if result.End != end || !strings.Contains(result.Text, text) {
		w.t.Fatalf("got %+v, want %s with %q", result, end, text)
	}
	return result
}

// wantEffects lets every transaction expire, and counts those on the chain.
func (w *world) wantEffects(want int) {
	w.t.Helper()
	time.Sleep(2 * txLifetime)
	w.produce()
	if got := len(slices.Concat(w.blocks...)); got != want {
		w.t.Errorf("the action took effect %d times, want %d", got, want)
	}
}

func (w *world) call(ctx context.Context, name string, do func() error) error {
	w.calls[name]++
	w.produce()
	if w.before != nil {
		if err := w.before(name); err != nil {
			return err
		}
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	err := do()
	if w.after != nil {
		if lost := w.after(name); lost != nil {
			return lost
		}
	}
	return err
}

func (w *world) View() (*fsm.State, <-chan struct{}) { return w.state, nil }

func (w *world) Propose(ctx context.Context, c fsm.Command, _ string) (uint64, error) {
	return 0, w.call(ctx, c.Kind(), func() error { return w.apply(c) })
}

func (w *world) head() uint32 { return uint32(len(w.blocks)) }

func (w *world) timeOf(num uint32) time.Time {
	return w.genesis.Add(time.Duration(num) * blockTime).UTC()
}

func blockID(num uint32) string { return fmt.Sprintf("%08x%08x%08x%040x", num, 0, num*7919, 0) }

func unhex(text string) []byte {
	b, _ := hex.DecodeString(text)
	return b
}

func (w *world) produce() {
	for !w.timeOf(w.head() + 1).After(time.Now()) {
		w.blocks = append(w.blocks, slices.DeleteFunc(w.pool, func(packed string) bool {
			return time.Unix(int64(binary.LittleEndian.Uint32(unhex(packed))), 0).Before(w.timeOf(w.head() + 1))
		}))
		w.pool = nil
	}
}

// fork replaces the reversible blocks by empty ones.
func (w *world) fork() { clear(w.blocks[w.head()-w.lag:]) }

func (w *world) Info(ctx context.Context) (info nodeapi.Info, err error) {
	err = w.call(ctx, "get_info", func() error {
		lib := w.head() - w.lag - w.behind
		info = nodeapi.Info{
			ChainID: blockID(0), HeadNum: w.head(), HeadTime: nodeapi.Time{Time: w.timeOf(w.head())},
			HeadID: blockID(w.head()), LIBNum: lib, LIBID: blockID(lib), LIBTime: nodeapi.Time{Time: w.timeOf(lib)},
		}
		if w.prunesQuickly {
			info.Earliest = lib
		}
		return nil
	})
	return info, err
}

func (w *world) assertion(call string) error {
	if w.refusals[call] == "" {
		return nil
	}
	return &nodeapi.APIError{Name: "eosio_assert_message_exception", Message: "assertion failure: " + w.refusals[call]}
}

func (w *world) ComputeTransaction(ctx context.Context, t nodeapi.Transaction) error {
	if len(t.Signatures) > 0 {
		w.t.Error("a dry run was signed")
	}
	return w.call(ctx, "compute", func() error {
		if bytes.Count(unhex(t.Packed), packNames("eosio", "claim")) > 1 && w.refusals["repeat"] != "" {
			return w.assertion("repeat")
		}
		return w.assertion("compute")
	})
}

func (w *world) SendTransaction(ctx context.Context, t nodeapi.Transaction) (uint32, error) {
	return 0, w.call(ctx, "send", func() error {
		committed := false
		for _, j := range w.state.Jobs {
			committed = committed || j.Firing != nil && j.Firing.Tx != nil && hex.EncodeToString(j.Firing.Tx.Packed) == t.Packed
		}
		if !committed {
			w.t.Error("bytes were sent that the log does not have")
		}
		w.sent = append(w.sent, t.Packed)
		if slices.Contains(slices.Concat(append(w.blocks, w.pool)...), t.Packed) {
			return &nodeapi.APIError{Name: "tx_duplicate"}
		}
		err := w.assertion("send")
		if err == nil && !w.deaf {
			w.pool = append(w.pool, t.Packed)
		}
		return err
	})
}

func (w *world) Call(ctx context.Context, path string, in, out any) error {
	name := strings.TrimPrefix(path, "/v1/chain/")
	return w.call(ctx, name, func() error {
		var answer string
		switch name {
		case "get_account":
			answer = w.account
		case "get_producer_schedule":
			answer = fmt.Sprintf(`{"active":{"producers":[{"block_signing_key":%q}]}}`, w.blockKey.Public())
		case "get_raw_abi":
			answer = fmt.Sprintf(`{"abi":"%s="}`, base64.StdEncoding.EncodeToString(claimABI()))
		default:
			num := blockNumber(in)
			if num == w.missing || num > w.head() || w.prunesQuickly && num <= w.head()-w.lag {
				return &nodeapi.APIError{Name: "unknown_block_exception"}
			}
			answer = w.blockJSON(num, name == "get_raw_block")
		}
		return json.Unmarshal([]byte(answer), out)
	})
}

// blockNumber returns the block that a request asks for, by its number or its id.
func blockNumber(request any) uint32 {
	if byID, ok := request.(map[string]string); ok {
		return binary.BigEndian.Uint32(unhex(byID["block_num_or_id"]))
	}
	return request.(map[string]uint32)["block_num_or_id"]
}

func (w *world) BlockInfo(_ context.Context, num uint32) (nodeapi.BlockInfo, error) {
	return nodeapi.BlockInfo{Num: num, Time: nodeapi.Time{Time: w.timeOf(num)}}, nil
}

// blockJSON returns a block, with a stranger's compressed transaction before ours.
func (w *world) blockJSON(num uint32, raw bool) string {
	var receipts []string
	add := func(packed []byte, relay func([]byte) (string, []byte)) {
		compression, relayed := "none", packed
		if relay != nil {
			compression, relayed = relay(packed)
		}
		trx := fmt.Sprintf(`{"id":"%x"}`, sha256.Sum256(packed))
		if raw {
			trx = fmt.Sprintf(`[1,{"compression":%q,"packed_trx":"%x"}]`, compression, relayed)
		}
		receipts = append(receipts, fmt.Sprintf(`{"status":%q,"trx":%s}`, w.status, trx))
	}
	add(nil, func([]byte) (string, []byte) { return "zlib", strangers })
	for _, packed := range w.blocks[num-1] {
		add(unhex(packed), w.relay)
	}
	return fmt.Sprintf(`{"timestamp":%q,"previous":%q,"transactions":[%s]}`,
		w.timeOf(num).Format("2006-01-02T15:04:05.000"), blockID(num-1), strings.Join(receipts, ","))
}

var _, strangers = compressed([]byte("somebody else's transaction"))

func compressed(packed []byte) (string, []byte) {
	var b bytes.Buffer
	z := zlib.NewWriter(&b)
	_, _ = z.Write(packed)
	_ = z.Close()
	return "zlib", b.Bytes()
}

// claimABI has the action claim(name owner, string memo$).
func claimABI() []byte {
	var p nodeapi.Packer
	p.String("eosio::abi/1.1")
	p.Raw([]byte{0, 1}) // no alias, one struct
	p.String("claim")
	p.String("")
	p.Len(2)
	for _, text := range []string{"owner", "name", "memo", "string$"} {
		p.String(text)
	}
	p.Len(1)
	p.Name("claim")
	p.String("claim")
	p.Raw(make([]byte, 5))
	packed, _ := p.Bytes()
	return packed
}
