package jobs

import (
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/fsm"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// TestRecipes runs the manual's recipes on one cluster with TLS and tokens. Only addresses and paths are replaced.
func TestRecipes(t *testing.T) {
	t.Parallel()
	c := newCluster(t, drill.Options{Secure: true})
	c.run("backup", "keygen", c.backupKey())
	for _, m := range c.Members {
		const section = "[backup.repositories.default]\n"
		box.EditConfig(t, m, map[string]string{
			`\[backup\.repositories\.default\]\n`: fmt.Sprintf("%sencryption_key_file = %q\n", section, c.backupKey()),
		})
	}
	worker := c.buildWorker()
	c.Up()

	// This one comes first, while the chain is short.
	t.Run("follow the chain", func(t *testing.T) { c.in(t).followChain(worker) })
	c.runActionRecipes()
	t.Run("query transfers", func(t *testing.T) { c.in(t).queryTransfers(worker) })
	t.Run("feed an oracle", func(t *testing.T) { c.in(t).feedOracle() })
	t.Run("publish a snapshot", func(t *testing.T) { c.in(t).publishSnapshot() })
	c.CheckSlots(false)
}

// TestRecipesOnTheSystemContract runs the recipes whose contracts a real chain has.
func TestRecipesOnTheSystemContract(t *testing.T) {
	c := realCluster(t, "")
	// The rewards of a few minutes are less than the recipes spend.
	c.send("eosio.token", "transfer", "eosio", fmt.Sprintf(`["eosio",%q,"20.0000 SYS",""]`, c.Producer))
	c.runActionRecipes()
}

func (c cluster) runActionRecipes() {
	c.T.Run("claim, then transfer", func(t *testing.T) { c.in(t).claimRewards() })
	c.T.Run("refresh a vote", func(t *testing.T) { c.in(t).refreshVote() })
	c.T.Run("two actions", func(t *testing.T) { c.in(t).payAndVote() })
	c.T.Run("power up", func(t *testing.T) { c.in(t).powerUp() })
}

func (c cluster) backupKey() string { return filepath.Join(c.Dir, "backup.key") }

func (c cluster) terminal() terminal { return terminal{c.T, c.T.TempDir(), c.env()} }

// until returns a job once it is as wanted.
func (c cluster) until(id, what string, wanted func(wire.Job) bool) (job wire.Job) {
	c.T.Helper()
	c.Eventually(patience, id+": "+what, func(ctx context.Context) (err error) {
		if job, err = c.API().Job(ctx, id); err != nil || wanted(job) {
			return err
		}
		text, err := json.Marshal(job)
		logs, _ := c.try(ctx, "job", "logs", id)
		return errors.Join(err, fmt.Errorf("the job is %s\n%s", text, logs))
	})
	return job
}

// install puts a job file of the manual into the jobs folder, and waits until every member has it.
func (c cluster) install(id string, places ...string) {
	c.T.Helper()
	c.put(id+".toml", excerpt(c.T, id+".toml", places...))
	c.until(id, "its file on all members", func(j wire.Job) bool { return len(j.Members) == len(c.Members) })
}

// installScript puts a script of docs/examples into the jobs folder.
func (c cluster) installScript(name string, places ...string) {
	c.T.Helper()
	kit.WriteFileMode(c.T, filepath.Join(c.JobsDir(), name), example(c.T, name, places...), 0o755)
}

// expectOnChain checks that the block of an action's result has its transaction.
func (c cluster) expectOnChain(id string) {
	c.T.Helper()
	done := func(r wire.JobResult) bool { return r.Outcome == fsm.JobDone }
	job := c.until(id, "a success", func(j wire.Job) bool { return slices.ContainsFunc(j.Results, done) })
	result := job.Results[slices.IndexFunc(job.Results, done)]
	c.Eventually(patience, "the transaction of "+id, func(ctx context.Context) error {
		block, err := c.block(ctx, result.Block)
		if err == nil && (len(result.Message) != 64 || !strings.Contains(block, result.Message)) {
			err = fmt.Errorf("%q is not in %s", result.Message, block)
		}
		return err
	})
}

// block returns a node's answer to get_block.
func (c cluster) block(ctx context.Context, num uint32) (string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.Running().NodeHTTP()+"/v1/chain/get_block",
		strings.NewReader(fmt.Sprintf(`{"block_num_or_id":%d}`, num)))
	if err != nil {
		return "", err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return string(text), err
}

func (c cluster) claimRewards() {
	needPrograms(c.T, "curl", "jq")
	c.installScript("sweep.sh")
	c.install("sweep")
	shell, before := c.terminal(), c.balance(c.Producer)
	kit.WriteFile(c.T, filepath.Join(shell.dir, "claim.toml"), excerpt(c.T, "claim.toml"))
	shell.enter(excerpt(c.T, "add claim"))
	c.expectOnChain("claim")
	c.expectOnChain("sweep")
	c.expectBalance(c.Producer, 10*token)
	if swept := c.balance("alice"); swept <= max(before-10*token, 0) {
		c.T.Errorf("alice got %d, so none of the rewards: the producer had %d before its claim", swept, before)
	}
	if out := c.run("job", "run", "sweep"); !strings.Contains(out, "found nothing to do") {
		c.T.Errorf("a second sweep: %s", out)
	}

	c.run("job", "run", "claim", "--no-wait")
	job := c.until("claim", "the refusal of a second claim", func(j wire.Job) bool {
		return j.Firing != nil && strings.Contains(j.Firing.Message, "already claimed")
	})
	if job.Counts.Done != 1 || job.Counts.Failed != 0 {
		c.T.Errorf("after an early claim, the job has the counts %+v", job.Counts)
	}
}

func (c cluster) refreshVote() {
	shell := c.terminal()
	kit.WriteFile(c.T, filepath.Join(shell.dir, "vote.toml"), excerpt(c.T, "vote.toml"))
	shell.enter(excerpt(c.T, "add vote"))
	c.expectOnChain("vote")
}

func (c cluster) payAndVote() {
	file, before := filepath.Join(c.T.TempDir(), "both.toml"), c.balance("alice")
	kit.WriteFile(c.T, file, excerpt(c.T, "both.toml"))
	c.run("job", "add", file)
	c.run("job", "run", "both")
	c.expectBalance("alice", before+3*token)

	kit.WriteFile(c.T, file, excerpt(c.T, "both.toml", `"3.0000 SYS"`, `"999999999.0000 SYS"`))
	if out := c.run("job", "add", file); !strings.Contains(out, "overdrawn") {
		c.T.Errorf("no warning about the dry run: %s", out)
	}
	kit.WriteFile(c.T, file, excerpt(c.T, "both.toml", `voter = "mybp"`, `voter = "alice"`))
	_, err := c.try(c.T.Context(), "job", "add", file)
	if err == nil || !strings.Contains(err.Error(), "authority of alice") {
		c.T.Errorf("a vote for another account: %v", err)
	}
}

func (c cluster) powerUp() {
	needPrograms(c.T, "curl", "jq")
	c.installScript("powerup.sh")
	before := c.cpuTime("alice")
	c.install("powerup", `"5000"`, strconv.Quote(fmt.Sprint(2*before)))
	first, second := c.run("job", "run", "powerup"), c.run("job", "run", "powerup")
	if !strings.Contains(first, "is done") || !strings.Contains(second, "found nothing to do") {
		c.T.Errorf("alice had %d us, and now has %d:\n%s%s", before, c.cpuTime("alice"), first, second)
	}
}

func (c cluster) feedOracle() {
	needPrograms(c.T, "curl", "jq")
	var asked atomic.Int32
	prices := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if asked.Add(1) == 1 { // the retry must make up for it
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		fmt.Fprint(w, `{"price": "0.7312"}`)
	}))
	defer prices.Close()
	c.installScript("price.sh")
	c.install("oracle", "https://prices.example.com", prices.URL)
	c.run("job", "run", "oracle")
	c.expectOnChain("oracle")
	c.run("job", "disable", "oracle")

	const want = `{"owner":"mybp","quotes":[{"pair":"eosusd","value":7312}]}`
	got := c.terminal().enter(fmt.Sprintf("PRICES=%s %s/price.sh", prices.URL, c.JobsDir()))
	if strings.TrimSpace(got) != want {
		c.T.Errorf("price.sh prints %s, want %s", got, want)
	}
}

// buildWorker builds the manual's worker in Go, and returns its folder.
func (c cluster) buildWorker() string {
	shell := c.terminal()
	kit.WriteFile(c.T, filepath.Join(shell.dir, "main.go"), example(c.T, "worker/main.go"))
	checkout, err := filepath.Abs(root)
	box.Must(c.T, err)
	shell.enter(excerpt(c.T, "build the Go worker", "$HOME/roundtable", checkout))
	return shell.dir
}

func (c cluster) followChain(dir string) {
	t := c.T
	needPrograms(t, "curl", "jq", "sqlite3")
	shell := terminal{t, dir, c.env()}
	kit.WriteFile(t, filepath.Join(shell.dir, "blocks.toml"), excerpt(t, "blocks.toml"))
	kit.WriteFileMode(t, filepath.Join(shell.dir, "worker.sh"), example(t, "worker.sh"), 0o755)
	kit.WriteFile(t, filepath.Join(shell.dir, "ca.pem"), kit.ReadFile(t, c.Members[0].Files().CA))
	shell.enter(excerpt(t, "add blocks"))
	settings := c.workerSettings()

	// The workers take turns at one job and one database.
	var job wire.Job
	for _, w := range []struct{ name, block string }{{"sh1", "start worker.sh"}, {"go1", "start the Go worker"}} {
		shell.leave(settings + excerpt(t, w.block))
		job = c.until("blocks", "work done by "+w.name, func(j wire.Job) bool {
			return slices.ContainsFunc(j.Results, func(r wire.JobResult) bool {
				return r.Runner == w.name && r.Outcome == fsm.JobDone
			})
		})
	}
	query := func(sql string) string {
		return strings.TrimSpace(shell.enter(fmt.Sprintf("sqlite3 -cmd '.timeout 60000' blocks.db %q", sql)))
	}
	expectAll := func() {
		t.Helper()
		got := query(fmt.Sprintf("SELECT count(*) FROM blocks WHERE num <= %d AND producer = 'mybp'", job.Cursor))
		if want := strconv.Itoa(int(job.Cursor) - 1); got != want {
			t.Errorf("the database has %s of the %s blocks from 2 to the cursor", got, want)
		}
	}
	expectAll()
	for _, num := range []uint32{2, job.Cursor} {
		block, err := c.block(t.Context(), num)
		box.Must(t, err)
		id := query(fmt.Sprintf("SELECT id FROM blocks WHERE num = %d", num))
		if !strings.Contains(block, `"id":"`+id+`"`) {
			t.Errorf("the database has the id %q for %s", id, block)
		}
	}

	query("DELETE FROM blocks WHERE num BETWEEN 3 AND 4")
	c.until("blocks", "block 5", func(j wire.Job) bool { return j.Cursor >= 5 })
	shell.enter(excerpt(t, "redo blocks"))
	expectAll()
	c.run("job", "disable", "blocks")
	c.until("blocks", "its last firing", func(j wire.Job) bool { return j.Firing == nil })
}

func (c cluster) workerSettings() string {
	return excerpt(c.T, "settings of a worker", "https://bp1.example.org:9080", c.Members[0].API,
		"https://bp2.example.org:9080", c.Members[1].API, "https://bp3.example.org:9080", c.Members[2].API,
		"http://127.0.0.1:8888", c.Members[0].NodeHTTP())
}

// queryTransfers continues followChain with only the worker in Go, and finds the transfer of payAndVote.
func (c cluster) queryTransfers(dir string) {
	needPrograms(c.T, "curl", "jq", "sqlite3")
	shell := terminal{c.T, dir, c.env()}
	shell.leave(c.workerSettings() + excerpt(c.T, "start the Go worker"))
	c.run("job", "enable", "blocks")
	c.Eventually(patience, "the transfer is indexed", func(context.Context) error {
		const want = `"from":"mybp","to":"alice","quantity":"3.0000 SYS"`
		if got := shell.enter(excerpt(c.T, "query transfers")); strings.Count(got, want) != 1 {
			return fmt.Errorf("got %q, want one row with %s", got, want)
		}
		return nil
	})
	c.run("job", "disable", "blocks")
}

func (c cluster) publishSnapshot() {
	t := c.T
	needPrograms(t, "jq", "gzip")
	public, key := t.TempDir(), filepath.Join(t.TempDir(), "backup.key")
	kit.WriteFile(t, key, kit.ReadFile(t, c.backupKey()))
	program := filepath.Join(built, "roundtable")
	c.installScript("publish.sh", "/usr/bin/roundtable", program)
	c.installScript("unpublish.sh")
	places := []string{
		"/srv/snapshots", public, "/mnt/backups", c.Repository(), "/etc/roundtable/backup.key", key,
		`read = [`, fmt.Sprintf("read = [%q, ", program), // it is not below /usr here
	}
	c.install("publish", places...)
	c.terminal().enter(excerpt(t, "make a backup"))
	c.until("publish", "a success", func(j wire.Job) bool { return j.Counts.Done == 1 })

	var backups []wire.Backup
	box.Must(t, json.Unmarshal([]byte(c.run("backup", "list", "--output", "json")), &backups))
	file := filepath.Join(public, fmt.Sprintf("snapshot-%d.bin.gz", backups[0].Head))
	packed := kit.ReadFile(t, file)
	unpacked, err := gzip.NewReader(strings.NewReader(packed))
	box.Must(t, err)
	if size, err := io.Copy(io.Discard, unpacked); err != nil || size != backups[0].Size {
		t.Errorf("the snapshot has %d bytes of %d: %v", size, backups[0].Size, err)
	}
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o644 {
		t.Errorf("a web server could not read the file: %v, %v", info, err)
	}
	items, err := c.API().JobItems(t.Context(), "publish")
	box.Must(t, err)
	if len(items) != 1 || items[0].Place != file || items[0].To != backups[0].Head ||
		items[0].Size != uint64(len(packed)) {
		t.Errorf("the items are %+v, want %s with %d bytes", items, file, len(packed))
	}

	// The next snapshot expires at once, and so does the published one.
	c.install("publish", append(places, `keep = "7d"`, `keep = "1s"`)...)
	c.until("publish", "its new definition", func(j wire.Job) bool { return j.Definition.Keep == "1s" })
	c.terminal().enter(excerpt(t, "make a backup"))
	c.until("publish", "the removals", func(j wire.Job) bool { return j.Counts.Done == 2 && j.Items == 0 })
	if left, err := filepath.Glob(filepath.Join(public, "*")); err != nil || len(left) > 0 {
		t.Errorf("the folder has %v (%v), want nothing", left, err)
	}
}
