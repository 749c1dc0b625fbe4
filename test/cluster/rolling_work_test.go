package cluster

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/node/nodeapi"
	"roundtable/test/box"
	"roundtable/test/kit"
)

const (
	rollingPatience = 2 * time.Minute

	rollingSchedule = "every = \"2s\"\ncatch_up = true\nretries = 16\nbackoff = \"1s\"\n"
	rollingCommand  = `[command]
run = ["echo", '{"final":true}']
`
	rollingAction = `[action]
account = "eosio.token"
name = "transfer"
permission = "%[1]s@jobs"
key_file = "jobs.key"
data = { from = "%[1]s", to = "alice", quantity = "1.0000 SYS", memo = "" }
`
)

func (b *sandbox) addRollingJobs() {
	kit.WriteFile(b.T, filepath.Join(b.JobsDir(), "tick.toml"), rollingSchedule+rollingCommand)
	kit.WriteFile(b.T, filepath.Join(b.JobsDir(), "pay.toml"), rollingSchedule+fmt.Sprintf(rollingAction, b.Producer))
}

// awaitWork waits until both jobs have fired again, and the reader has the head block.
func (b *sandbox) awaitWork() {
	b.T.Helper()
	for _, id := range []string{"tick", "pay"} {
		before := b.awaitJob(id, func(wire.Job) bool { return true }).Counts.Done
		b.awaitJob(id, func(j wire.Job) bool { return j.Counts.Done > before })
	}
	box.Must(b.T, b.SettleReaders(b.T.Context()))
}

// awaitJob returns a job once it is as wanted. A failed firing ends the test.
func (b *sandbox) awaitJob(id string, wanted func(wire.Job) bool) (j wire.Job) {
	b.T.Helper()
	b.Eventually(rollingPatience, "the job "+id, func(ctx context.Context) (err error) {
		if j, err = b.API().Job(ctx, id); err == nil && !wanted(j) {
			err = fmt.Errorf("%+v; waits: %q; firing: %+v", j.Counts, j.Waits, j.Firing)
		}
		return err
	})
	if j.Counts.Failed > 0 {
		b.T.Fatalf("a firing of %s failed: %+v", id, j.Results)
	}
	return j
}

// checkBundles waits until the reader's store has the present head, and checks that it is one chain from the start.
func (b *sandbox) checkBundles() {
	b.T.Helper()
	head := b.Head()
	var r wire.Reader
	b.Eventually(rollingPatience, "the next bundle", func(ctx context.Context) (err error) {
		if r, err = b.Readers[0].APIClient().Reader(ctx); err == nil && r.LastUploaded < head {
			err = fmt.Errorf("%+v", r)
		}
		return err
	})
	if len(r.Gaps) > 0 || len(r.Conflicts) > 0 || r.Restarts > 0 {
		b.T.Errorf("the reader: %+v", r)
	}
	b.T.Log(cli{b.T, b.Dir}.want(0, fmt.Sprintf("reader check %s --start-block 2 --stop-block %d", r.Store, head), ""))
}

// checkPayments ends the job pay, and compares its firings with the payee's balance on the chain.
func (b *sandbox) checkPayments() {
	b.T.Helper()
	cli{b.T, b.Dir}.want(0, "job disable pay --home "+b.Running().Home, "")
	counts := b.awaitJob("pay", func(j wire.Job) bool { return j.Disabled && j.Firing == nil }).Counts
	box.AwaitSlot(drill.SlotNow() + 4) // for a transaction that is under way
	api, err := nodeapi.New(nodeapi.Config{Addr: strings.TrimPrefix(b.Running().NodeHTTP(), "http://")})
	box.Must(b.T, err)
	defer api.Close()
	var balance []string
	query := map[string]string{"code": "eosio.token", "account": "alice"}
	box.Must(b.T, api.Call(b.T.Context(), "/v1/chain/get_currency_balance", query, &balance))
	b.T.Logf("the firings are %+v, and alice has %s", counts, balance)
	if want := fmt.Sprintf("%d.0000 SYS", counts.Done); !slices.Equal(balance, []string{want}) {
		b.T.Errorf("alice has %s, want %s", balance, want)
	}
}
