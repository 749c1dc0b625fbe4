package jobs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/test/box"
)

// The steps at which a sender can be held: before and after the commit and the send, and before the final report.
const (
	stepSigned    = "job signed"
	stepCommitted = "job committed"
	stepSent      = "job sent"
	stepFound     = "job found"
)

// victims says whose managers are killed while the sender is held.
type victims string

const (
	theSender       victims = "the sender"
	theLeader       victims = "the leader" // never the sender
	senderAndLeader victims = "the sender and the leader"
)

const transferJob = `
holder = true
retries = 16
backoff = "1s"

[action]
account = "eosio.token"
name = "transfer"
permission = "%[1]s@jobs"
key_file = "jobs.key"
data = { from = "%[1]s", to = "alice", quantity = "1.0000 SYS", memo = "" }
`

// transfers drives a job that pays alice one token per firing. All its transactions have the same action.
type transfers struct {
	cluster
	requested int
}

func TestTransfersTakeEffectOnceThroughKills(t *testing.T) {
	t.Attr("ci", "safety")
	t.Parallel()
	c := newCluster(t, drill.Options{})
	c.Up()
	x := startTransfers(c)
	x.interrupt(stepCommitted, theSender)
	x.interrupt(stepSent, senderAndLeader)
	x.runUpTo(x.requested + 2)
	x.checkBalance()
}

// TestTransfersWithoutABlockLog needs the members to read the blocks ahead: the next sender's node has long dropped them.
func TestTransfersWithoutABlockLog(t *testing.T) {
	t.Parallel()
	c := newCluster(t, otherProducers)
	c.AddNodeArgs(func(*drill.Member) []string { // the stand-in's way to keep no block
		return []string{"--blocks-log-stride", "1", "--max-retained-block-files", "0"}
	})
	c.Up()
	x := startTransfers(c)
	x.interrupt(stepSent, theSender)
	x.runUpTo(3)
	x.checkBalance()
}

// TestTransfersOnTheSystemContract kills a victim at each step, lets one transaction expire, and ends with a recovery.
func TestTransfersOnTheSystemContract(t *testing.T) {
	for name, c := range map[string]struct {
		option  string
		victims []victims
		total   int
	}{
		"with a block log":    {"", []victims{theSender, theLeader, senderAndLeader}, 60},
		"without a block log": {"--block-log-retain-blocks=0", []victims{theSender}, 20},
	} {
		t.Run(name, func(t *testing.T) {
			x := startTransfers(realCluster(t, c.option))
			x.send("eosio.token", "transfer", "eosio", fmt.Sprintf(`["eosio",%q,"1000.0000 SYS",""]`, x.Producer))
			for !x.outlastTransaction() {
				if x.requested == 2 {
					t.Fatal("no transaction has expired")
				}
			}
			steps := []string{stepSigned, stepCommitted, stepSent, stepFound}
			rounds := len(steps) * len(c.victims)
			for i := range rounds {
				x.interrupt(steps[i%len(steps)], c.victims[i/len(steps)])
				x.runUpTo((i + 1) * c.total / rounds)
			}
			x.checkBalance()
			x.recoverFromAStaleSurvivor()
		})
	}
}

func startTransfers(c cluster) *transfers {
	c.T.Helper()
	x := &transfers{cluster: c}
	c.put("pay.toml", fmt.Sprintf(transferJob, c.Producer))
	x.await("the job on all members", func(j wire.Job) bool { return len(j.Members) == len(c.Members) })
	return x
}

// await returns the job once it is as wanted. A firing that does not succeed ends the test.
func (x *transfers) await(what string, wanted func(wire.Job) bool) (job wire.Job) {
	x.T.Helper()
	x.Eventually(patience, what, func(ctx context.Context) (err error) {
		if job, err = x.API().Job(ctx, "pay"); err != nil || job.Counts.Failed+job.Counts.Skipped > 0 || wanted(job) {
			return err
		}
		return fmt.Errorf("%+v; waits: %q; firing: %+v", job.Counts, job.Waits, job.Firing)
	})
	if job.Counts.Failed+job.Counts.Skipped > 0 {
		x.T.Fatalf("a firing did not succeed: %+v", job.Results)
	}
	return job
}

// awaitOpen waits until at most so many requested firings have not ended.
func (x *transfers) awaitOpen(most int) wire.Job {
	x.T.Helper()
	done := x.requested - most
	return x.await(fmt.Sprintf("transfer %d", done), func(j wire.Job) bool { return int(j.Counts.Done) >= done })
}

func (x *transfers) request() {
	x.T.Helper()
	x.requested++
	key := client.IdempotencyKey(fmt.Sprintf("transfer-%d", x.requested))
	x.Eventually(patience, "a request for a firing", func(ctx context.Context) error {
		_, err := x.API().RunJob(ctx, "pay", 0, key)
		return err
	})
}

// runUpTo requests firings, a few at a time, until so many are done.
func (x *transfers) runUpTo(count int) {
	x.T.Helper()
	for x.requested < count {
		x.awaitOpen(2)
		x.request()
	}
	x.awaitOpen(0)
}

// holdNext requests a firing, and returns its sender once that waits at a step.
func (x *transfers) holdNext(step string) (sender *drill.Member) {
	x.T.Helper()
	x.HoldAll(step)
	x.request()
	x.Eventually(patience, "a sender at "+step, func(context.Context) error {
		i := slices.IndexFunc(x.Members, func(m *drill.Member) bool { return m.Held(step) })
		if i < 0 {
			return errors.New("nobody is held")
		}
		sender = x.Members[i]
		return nil
	})
	return sender
}

// interrupt runs one firing, kills managers at a step of it, and starts them again.
func (x *transfers) interrupt(step string, who victims) {
	x.T.Helper()
	x.Eventually(patience, "a whole cluster", x.Settle)
	sender := x.holdNext(step)
	leader := x.Get(x.View().Leader)
	for leader == sender && who != theSender {
		x.TransferLeadership(sender, "")
		leader = x.Get(x.View().Leader)
	}
	killed := map[victims][]*drill.Member{
		theSender: {sender}, theLeader: {leader}, senderAndLeader: {sender, leader},
	}[who]
	for _, m := range killed {
		box.Must(x.T, x.KillManager(m))
	}
	x.HoldAll("")
	for _, m := range killed {
		box.Must(x.T, x.StartMember(m))
	}
	result := x.awaitOpen(0).Results[0]
	x.T.Logf("transfer %d: killed %s at %q (sender %s, leader %s); attempt %d on %s found it in block %d after %d ms",
		x.requested, who, step, sender.ID, leader.ID, result.Attempts, result.Runner, result.Block, result.Took)
	if who != theLeader && result.Attempts < 2 {
		x.T.Errorf("the kill did not interrupt the attempt: %+v", result)
	}
}

// outlastTransaction holds a sender until its committed transaction has expired, so that the action is signed again.
// It reports whether that happened: after a stall of the machine, another member may have sent it in time.
func (x *transfers) outlastTransaction() bool {
	x.T.Helper()
	x.holdNext(stepCommitted)
	firing := x.await("a transaction", func(j wire.Job) bool {
		return j.Firing != nil && j.Firing.Expires != ""
	}).Firing
	expires, err := time.Parse(time.RFC3339, firing.Expires)
	box.Must(x.T, err)
	time.Sleep(time.Until(expires) + time.Second)
	x.HoldAll("")
	result := x.awaitOpen(0).Results[0]
	x.T.Logf("transfer %d: held %.8s past its expiry; %.8s is in block %d",
		x.requested, firing.Transaction, result.Message, result.Block)
	return result.Message != firing.Transaction
}

// checkBalance compares the balance of alice with the number of firings.
func (x *transfers) checkBalance() {
	x.T.Helper()
	x.Eventually(patience, "a whole cluster", x.Settle)
	job := x.awaitOpen(0)
	if int(job.Counts.Done) != x.requested {
		x.T.Errorf("%d firings are recorded, want %d", job.Counts.Done, x.requested)
	}
	x.expectBalance("alice", int64(x.requested)*token)
}
