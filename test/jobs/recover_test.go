package jobs

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/node/nodeapi"
	"roundtable/test/box"
)

// tip is what a follower pays.
const tip = 1

// Others keep the chain going, and final, while our members are down.
var otherProducers = drill.Options{Producers: 4, Savanna: true}

func TestARecoveryPaysNothingAgain(t *testing.T) {
	t.Parallel()
	c := newCluster(t, otherProducers)
	c.Up()
	c.recoverFromAStaleSurvivor()
}

// addFollower adds a job with the same action and permission as the one that it follows. Its command has it pay alice
// a tip, so that her balance counts the payments of both jobs.
func (c cluster) addFollower(name, followed string) {
	c.T.Helper()
	action, _, _ := strings.Cut(fmt.Sprintf(transferJob, c.Producer), "data =")
	data := fmt.Sprintf(`[%q, "alice", "0.0001 SYS", ""]`, c.Producer)
	c.addFile(name, fmt.Sprintf("follows = %q\n%s[command]\nrun = ['echo', '%s']\n", followed, action, data))
}

func (c cluster) addFile(name, text string) {
	c.T.Helper()
	c.put(name+".toml", text)
	c.until(name, "its file on all members", func(j wire.Job) bool { return len(j.Members) == len(c.Members) })
}

func (c cluster) recoverFromAStaleSurvivor() {
	c.T.Helper()
	survivor := c.Get("m3")
	c.addFollower("then", "once")
	c.addFile("once", fmt.Sprintf("at_block = %d\n", c.Head()+40)+fmt.Sprintf(transferJob, c.Producer))
	before := c.balance("alice")
	c.Stop(survivor)
	paidIn := map[string]uint32{}
	for _, name := range []string{"once", "then"} {
		c.until(name, "the payment", func(j wire.Job) bool {
			if j.Counts.Done == 1 {
				paidIn[name] = j.Results[0].Block
			}
			return j.Counts.Done == 1
		})
	}
	for _, id := range []string{"m1", "m2"} {
		box.Must(c.T, c.KillMember(c.T.Context(), c.Get(id)))
	}
	out := c.run("recover", "--home", survivor.Home, "--lost", "m1,m2", "--confirm-off", "m1,m2", "--clock-checked")
	if !strings.Contains(out, "may have sent the actions of these jobs: once, then.") {
		c.T.Errorf("recover does not list the job:\n%s", out)
	}
	box.Must(c.T, c.StartMember(survivor))
	for _, name := range []string{"once", "then"} {
		c.settleByTheManual(name, paidIn[name])
	}
	c.expectBalance("alice", before+token+tip)
}

// settleByTheManual waits for the question about a job, and answers it by what the chain has in the span that is shown.
func (c cluster) settleByTheManual(name string, paidIn uint32) {
	c.T.Helper()
	var span wire.JobSpan
	c.until(name, "its question", func(j wire.Job) bool {
		if j.Firing != nil && j.Firing.Doubt != "" {
			span = j.Firing.Span
		}
		return span.To != 0
	})
	c.T.Log(c.run("job", "show", name))
	if status := c.run("status", "--output", "json"); !strings.Contains(status, wire.AlertJobInDoubt) {
		c.T.Errorf("status has no alert %s:\n%s", wire.AlertJobInDoubt, status)
	}
	var payment nodeapi.BlockInfo
	box.Must(c.T, c.ask(c.T.Context(), "get_block_info", map[string]uint32{"block_num": paidIn}, &payment))
	if paidIn < span.From || paidIn > span.To ||
		payment.Time.Before(box.ParseTime(c.T, span.Since)) || payment.Time.After(box.ParseTime(c.T, span.Until)) {
		c.T.Fatalf("the span of %s is %+v, want it to include block %d of %s", name, span, paidIn, payment.Time)
	}
	c.run("job", "settle", name, "--done", "--yes")
	c.until(name, "its end", func(j wire.Job) bool { return j.Counts.Done == 1 })
}

func TestRestartsPutNoJobInDoubt(t *testing.T) {
	t.Parallel()
	c := newCluster(t, drill.Options{})
	c.Up()
	startTransfers(c).restartManagers(4)
}

func TestLookalikeJobsOnTheSystemContract(t *testing.T) {
	x := startTransfers(realCluster(t, ""))
	x.send("eosio.token", "transfer", "eosio", fmt.Sprintf(`["eosio",%q,"1000.0000 SYS",""]`, x.Producer))
	x.restartManagers(20)
	x.recoverFromAStaleSurvivor()
}

// restartManagers crashes and reloads managers in turn, while a job and its follower pay with the same action.
func (x *transfers) restartManagers(times int) {
	x.T.Helper()
	x.addFollower("tip", "pay")
	for i := range times {
		x.Eventually(patience, "a whole cluster", x.Settle)
		x.request()
		x.request()
		x.awaitOpen(1) // both jobs are firing now
		m := x.Members[i%len(x.Members)]
		if i%2 == 0 {
			box.Must(x.T, x.KillManager(m))
			box.Must(x.T, x.StartMember(m))
		} else {
			reload := exec.CommandContext(x.T.Context(), filepath.Join(built, "roundtable"), "reload", "--home", m.Home)
			if out, err := reload.CombinedOutput(); err != nil {
				x.T.Fatalf("reload: %v\n%s", err, out)
			}
		}
		x.until("tip", "its payments, without a question", func(j wire.Job) bool {
			return int(j.Counts.Done) == x.requested
		})
	}
	x.expectBalance("alice", int64(x.requested)*(token+tip))
}
