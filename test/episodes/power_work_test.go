package episodes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/fsm"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// A work is something that a cluster has accepted and is doing.
type work struct {
	name    string
	takes   time.Duration                  // roughly, on the stand-in
	host    *drill.Member                  // where it happens; nil: ask the cluster
	isDone  func(ctx context.Context) bool // whether the cluster reports that
	outcome func() string                  // waits for the end of the work, and checks it
}

// kindsOfWork returns a function that starts each kind.
func (c *powerCluster) kindsOfWork() []func() work {
	kinds := []func() work{c.rollout, c.upgrade, c.restore, c.backupOf(fsm.CopiesSnapshot), c.backupOf(fsm.CopiesData), c.job}
	if len(c.Readers) > 0 {
		kinds = append(kinds, c.reading, c.reading)
	}
	return kinds
}

// prepareWork adds a job, and makes a backup to restore.
func (c *powerCluster) prepareWork() {
	t := c.T
	job := "every = \"24h\"\n[command]\nrun = [\"sleep\", \"1\"]\n"
	if paysTokens() {
		payer := c.Producer
		if realNodeos != "" {
			payer = "eosio"
			box.Must(t, c.DeployToken(t.Context(), contracts))
		}
		job = fmt.Sprintf(`every = "24h"
[action]
account = "eosio.token"
name = "transfer"
permission = "%s@jobs"
key_file = "jobs.key"
data = { from = %[1]q, to = "alice", quantity = "0.0001 SYS", memo = "" }
`, payer)
	}
	kit.WriteFile(t, filepath.Join(c.JobsDir(), "pay.toml"), job)
	c.Eventually(powerPatience, "the job", func(ctx context.Context) error {
		_, err := c.API().Job(ctx, "pay")
		return err
	})
	c.record(c.RunOperation(box.Backup(wire.BackupRequest{Kind: fsm.CopiesSnapshot, Queue: "2m"}), powerPatience))
	c.power.Sync() // a lone producer's chain must keep the contract
}

// paysTokens reports whether the chain has a token contract. Otherwise the job is a command.
func paysTokens() bool { return realNodeos == "" || contracts != "" }

// cutDuring cuts the power at a random moment of a work, or as soon as that is reported as done.
func (c *powerCluster) cutDuring(w work) {
	ctx := c.T.Context()
	began := time.Now()
	delay := c.upTo(w.takes * 3 / 2)
	if c.random.IntN(4) == 0 {
		delay = powerPatience
	}
	if c.random.IntN(3) == 0 {
		c.power.Sync() // Linux may write its cache at any time
	}
	choice, anyHost := c.random.IntN(5), c.started[c.random.IntN(len(c.started))]
	moment := "during"
	for time.Since(began) < delay {
		if w.isDone(ctx) {
			moment = "just after"
			break
		}
		time.Sleep(min(100*time.Millisecond, delay-time.Since(began)))
	}
	var victim *drill.Member // two times in five, all hosts
	switch choice {
	case 0, 1:
		victim = c.hostOf(w)
	case 2:
		victim = anyHost
	}
	checkReader := c.watchReader()
	c.boot(c.cut(fmt.Sprintf("%s %s, after %v", moment, w.name, time.Since(began).Round(time.Millisecond)), victim))
	if victim == nil {
		c.verifyBackups()
	}
	result := w.outcome()
	c.checkReports()
	checkReader()
	c.checkSafety()
	c.survived(result)
}

// hostOf returns the member that is at work, or else the lease holder, or else the founder.
func (c *powerCluster) hostOf(w work) *drill.Member {
	if w.host != nil {
		return w.host
	}
	o, err := c.Overview(c.T.Context())
	box.Must(c.T, err)
	for _, operation := range o.Operations {
		for _, step := range operation.Steps {
			for _, part := range step.Parts {
				if part.Ended == "" {
					return c.Get(part.Member)
				}
			}
		}
	}
	if o.Holder() != "" {
		return c.Get(o.Holder())
	}
	return c.Members[0]
}

// record notes an operation that is reported as done.
func (c *powerCluster) record(o wire.Operation) {
	c.operations[o.ID] = o.Kind
	if o.Kind == fsm.KindUpgrade {
		c.version = o.Tag
	}
	if o.Kind == fsm.KindBackup && !slices.Contains(c.backups, o.Backup) {
		c.backups = append(c.backups, o.Backup)
		c.unverified = append(c.unverified, o.Backup)
	}
}

// operation starts an operation. If mayFail is set, a cut may end it with a failure that it reports.
func (c *powerCluster) operation(name string, takes time.Duration, r box.Request, mayFail bool) work {
	id := c.StartOperation(r)
	isDone := func(ctx context.Context) bool {
		o, err := c.API().Operation(ctx, id)
		if err == nil && o.Ended != "" && o.Outcome != "done" {
			c.T.Fatalf("%s is %s before the cut: %s", name, o.Outcome, box.OperationText(o))
		}
		if o.Outcome == "done" {
			c.record(o)
		}
		return o.Outcome == "done"
	}
	outcome := func() string {
		o := c.AwaitOperation(id, powerPatience)
		if o.Outcome == "done" {
			c.record(o)
			return "done"
		}
		if !mayFail {
			c.T.Fatalf("%s is %s, want done: %s", name, o.Outcome, box.OperationText(o))
		}
		return fmt.Sprintf("%s: %s", o.Outcome, o.Reason)
	}
	return work{name: name, takes: takes, isDone: isDone, outcome: outcome}
}

func (c *powerCluster) backupOf(kind string) func() work {
	return func() work {
		request := box.Backup(wire.BackupRequest{Kind: kind, Queue: "2m"})
		return c.operation("a "+kind+" backup", 2*time.Second, request, true)
	}
}

func (c *powerCluster) restore() work {
	m := c.Other(c.View().Holder())
	id := c.backups[c.random.IntN(len(c.backups))]
	w := c.operation("a restore", 3*time.Second, box.Restore(id, wire.RestoreRequest{Member: m.ID, Queue: "2m"}), true)
	w.host = m
	return w
}

func (c *powerCluster) upgrade() work {
	versions, err := filepath.Glob(filepath.Join(c.Members[0].Home, "versions", "v*"))
	box.Must(c.T, err)
	tag := filepath.Base(versions[1])
	if tag == c.version {
		tag = filepath.Base(versions[0])
	}
	return c.operation("an upgrade", 15*time.Second, box.Upgrade(wire.UpgradeRequest{Tag: tag, Queue: "2m"}), false)
}

func (c *powerCluster) rollout() work {
	c.overlay = fmt.Sprintf("sync-fetch-span = %d\n", 100+c.cuts)
	box.Call(c.T, c.API().UpdateSettings, wire.ConfigPatch{Overlay: &c.overlay})
	check := func(ctx context.Context) error {
		s, err := c.API().Settings(ctx)
		if err != nil || s.Overlay != c.overlay || s.Pending || len(s.Waiting) > 0 {
			return errors.Join(err, fmt.Errorf("got the settings %+v, want %q on all nodes", s, c.overlay))
		}
		return nil
	}
	return work{
		name: "a rollout", takes: 15 * time.Second,
		isDone: func(ctx context.Context) bool { return check(ctx) == nil },
		outcome: func() string {
			c.Eventually(powerPatience, "the end of the rollout", check)
			c.awaitSound()
			return "done"
		},
	}
}

func (c *powerCluster) job() work {
	run, err := c.API().RunJob(c.T.Context(), "pay", 0)
	box.Must(c.T, err)
	var result wire.JobResult
	await := func(ctx context.Context) error {
		job, err := c.API().Job(ctx, "pay")
		i := slices.IndexFunc(job.Results, func(r wire.JobResult) bool { return r.Request == run.Request })
		if i < 0 {
			return errors.Join(err, fmt.Errorf("it has no result; its open firing is %+v", job.Firing))
		}
		result = job.Results[i]
		c.payments = max(c.payments, job.Counts.Done)
		return nil
	}
	return work{
		name: "a job", takes: 3 * time.Second,
		isDone: func(ctx context.Context) bool { return await(ctx) == nil },
		outcome: func() string {
			c.Eventually(powerPatience, "the end of the job's run", await)
			if paysTokens() && result.Outcome != fsm.JobDone {
				c.T.Fatalf("got the result %+v, want a payment", result)
			}
			return string(result.Outcome)
		},
	}
}

// checkPayments checks that each run that was reported as done is still counted, and has paid exactly once.
func (c *powerCluster) checkPayments(ctx context.Context) error {
	job, err := c.API().Job(ctx, "pay")
	if err != nil || job.Counts.Done != c.payments {
		return errors.Join(err, fmt.Errorf("the job counts %d runs as done, want %d", job.Counts.Done, c.payments))
	}
	if !paysTokens() {
		return nil
	}
	query := strings.NewReader(`{"code":"eosio.token","account":"alice"}`)
	m := c.Members[0]
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, m.NodeHTTP()+"/v1/chain/get_currency_balance", query)
	box.Must(c.T, err)
	response, err := m.Client().Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	var assets []string
	if err := json.NewDecoder(response.Body).Decode(&assets); err != nil {
		return fmt.Errorf("the payee's balance: %s: %w", response.Status, err)
	}
	digits := strings.NewReplacer(".", "", " SYS", "").Replace("0" + strings.Join(assets, ""))
	if got, err := strconv.ParseUint(digits, 10, 64); err != nil || got != c.payments {
		return errors.Join(err, fmt.Errorf("the payee got %d payments, want %d", got, c.payments))
	}
	return nil
}

// reading is the reader's work, which is done whenever it has stored another bundle. watchReader checks it.
func (c *powerCluster) reading() work {
	m := c.Readers[0]
	before, err := m.APIClient().Reader(c.T.Context())
	box.Must(c.T, err)
	return work{
		name: "the reader's bundle", takes: 6 * time.Second, host: m,
		isDone: func(ctx context.Context) bool {
			now, err := m.APIClient().Reader(ctx)
			return err == nil && now.LastUploaded > before.LastUploaded
		},
		outcome: func() string { return "it reads on" },
	}
}

// watchReader notes what the reader reports now. It returns a check that the reader has kept that, and has caught up.
func (c *powerCluster) watchReader() (check func()) {
	if len(c.Readers) == 0 {
		return func() {}
	}
	m := c.Readers[0]
	before, err := m.APIClient().Reader(c.T.Context())
	box.Must(c.T, err)
	const bundleSize = 100
	bundles := map[string]string{}
	for first := before.First / bundleSize * bundleSize; first+bundleSize-1 <= before.LastUploaded; first += bundleSize {
		path := filepath.Join(m.Home, "reader", "store", "merged-blocks", fmt.Sprintf("%010d.dbin.zst", first))
		bundles[path] = kit.ReadFile(c.T, path)
	}
	return func() {
		head := c.Head()
		c.Eventually(powerPatience, "the reader's return", func(ctx context.Context) error {
			now, err := m.APIClient().Reader(ctx)
			isWhole := len(now.Gaps) == 0 && len(now.Conflicts) == 0 && (before.First == 0 || now.First <= before.First)
			hasCaughtUp := now.State == wire.ReaderRunning && now.Head >= head && now.LastUploaded >= before.LastUploaded
			if err != nil || !isWhole || !hasCaughtUp {
				return errors.Join(err, fmt.Errorf("got %+v, want all blocks from %d to %d", now, before.First, head))
			}
			return nil
		})
		for path, want := range bundles {
			if got, err := os.ReadFile(path); err != nil || string(got) != want {
				c.T.Fatalf("%s: got %d bytes and error %v, want the %d that were uploaded", path, len(got), err, len(want))
			}
		}
	}
}
