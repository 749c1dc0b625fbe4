package episodes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/test/box"
)

// Two jobs pay alice, and her balance counts both: "pay" regularly sends 0.0001 SYS, and "bonus" sends 1 SYS once.

const payEvery = 10 * time.Second

// transferJob returns the file of a job that pays alice.
func (c *cluster) transferJob(schedule, quantity string) string {
	payer := c.Producer
	if realNodeos != "" {
		payer = "eosio"
	}
	return fmt.Sprintf(`%s
[action]
account = "eosio.token"
name = "transfer"
permission = "%s@jobs"
key_file = "jobs.key"
data = { from = %[2]q, to = "alice", quantity = "%s SYS", memo = "" }
`, schedule, payer, quantity)
}

// received returns how often each job has paid, according to the chain.
func (c *cluster) received() (pays, bonuses uint64, err error) {
	var assets []string
	err = c.askChain("get_currency_balance", `{"code":"eosio.token","account":"alice"}`, &assets)
	units, _ := strconv.ParseUint(strings.NewReplacer(".", "", " SYS", "").Replace(strings.Join(assets, "")), 10, 64)
	return units % 10_000, units / 10_000, err
}

// addBonus adds a transfer that falls due once, no sooner than after the given time. An episode can have one.
func (e *episode) addBonus(s step) {
	wait := seconds(s.args[1])
	at := time.Now().Add(wait + time.Minute).UTC()
	schedule := fmt.Sprintf(`cron = "%d %d * * *"`, at.Minute(), at.Hour())
	if s.args[0] == "block" {
		schedule = fmt.Sprint("at_block = ", e.head()+uint32(2*wait.Seconds()))
	}
	file := filepath.Join(e.Dir, "bonus.toml")
	e.must(os.WriteFile(file, []byte(e.transferJob(schedule+"\ncatch_up = true", "1.0000")), 0o600))
	e.bonuses.Add(1)
	e.hasBonus.Store(true)
	e.command(step{manner: "must"}, e.nodes[0], "job add "+file, nil)
}

// awaitBonus waits until the chain has this episode's bonus, if there is one.
func (e *episode) awaitBonus() {
	if !e.within(2*patience, func() bool {
		_, got, _ := e.received() // 0 after an error
		return got >= e.bonuses.Load()
	}) {
		e.complain("transfers: the bonus was not paid")
	}
}

// checkTransfers compares the payee's balance with the jobs' counts, between two firings. It reports whether it had to
// settle a firing, as an operator must when the log or the blocks that could tell its outcome are gone.
func (e *episode) checkTransfers() (settled bool) {
	settle := func(job wire.Job, done bool) {
		asks := func(a wire.Alert) bool { return e.asksToSettle(a) && concernsOpenFiring(a, job) }
		if slices.ContainsFunc(e.view.Load().Alerts, asks) {
			answer := map[bool]string{true: " --done", false: " --not-done"}[done]
			e.run(e.hosts[0], commandLimit, "job settle --yes "+job.ID+answer) // on the host that the job is read from
			settled = true
		}
	}
	await := func(name string, check func(job wire.Job, pays, bonuses uint64) error) {
		if _, err := box.Await(e.T.Context(), e.T, 2*patience, "the job "+name, func(ctx context.Context) error {
			job, err1 := e.hosts[0].APIClient().Job(ctx, name)
			pays, bonuses, err2 := e.received()
			if err := errors.Join(err1, err2); err != nil {
				return err
			}
			return check(job, pays, bonuses)
		}); err != nil {
			e.complain("transfers: %v", err)
		}
	}
	if e.hasBonus.Load() {
		await("bonus", func(job wire.Job, _, got uint64) error {
			want := e.bonuses.Load()
			if settle(job, got >= want); got > want {
				e.complain("paid twice: alice got %d bonuses, want %d", got, want)
			} else if got < want || job.Counts.Done != 1 || job.Firing != nil {
				return fmt.Errorf("alice got %d of %d bonuses; the job counts %+v, with the open firing %+v",
					got, want, job.Counts, job.Firing)
			}
			return nil
		})
		e.command(step{manner: "must"}, nil, "job rm --yes bonus", nil)
	}
	var mayForget uint64 // the firings of a lost history: watchPayments judges those
	if e.mayHaveLostHistory() {
		mayForget = uint64(time.Duration(e.lostTime.Load())/payEvery) + 2
	}
	await("pay", func(job wire.Job, got, _ uint64) error {
		want := job.Counts.Done + e.forgotten
		if settle(job, got > want); got == 0 || got < want || got > want+mayForget || job.Firing != nil {
			return fmt.Errorf("alice got %d, want %d to %d; the job counts %+v, with the open firing %+v",
				got, want, want+mayForget, job.Counts, job.Firing)
		}
		e.forgotten += got - want
		return nil
	})
	return settled
}

func (c *cluster) asksToSettle(a wire.Alert) bool {
	lacksBlocks := (c.shape.has(noBlockLog) || c.shape.has(mainNet)) && strings.Contains(a.Text, "lacks block")
	return a.Code == wire.AlertJobStuck && lacksBlocks ||
		a.Code == wire.AlertJobInDoubt && (lacksBlocks || c.mayHaveLostHistory())
}

// concernsOpenFiring reports whether an alert is about the job's open firing. The last status may still have the alert
// of one that was just settled.
func concernsOpenFiring(a wire.Alert, job wire.Job) bool {
	f := job.Firing
	mentions := func(s string) bool { return s != "" && strings.Contains(a.Text, s) }
	return f != nil && mentions("job settle "+job.ID) && (mentions(f.Doubt) || mentions(f.Transaction))
}

// watchPayments returns a function that looks at the job "pay" on every host. It complains if two transactions took
// effect for one due time, which no count shows if a history with one of them was lost.
func (c *cluster) watchPayments() (look func()) {
	dueOf, paidBy := map[string]string{}, map[string]string{} // by transaction, and by due time
	return func() {
		for _, h := range c.hosts {
			ctx, cancel := context.WithTimeout(c.T.Context(), 300*time.Millisecond)
			job, _ := h.APIClient().Job(ctx, "pay") // the host may be down
			cancel()
			if f := job.Firing; f != nil && f.Transaction != "" {
				dueOf[f.Transaction] = f.Due
			}
			for _, r := range job.Results {
				due, seen := dueOf[r.Message]
				if !seen || r.Outcome != fsm.JobDone {
					continue
				}
				if first, paid := paidBy[due]; !paid {
					c.story.Printf("    paid for %s: %.8s", due, r.Message)
					paidBy[due] = r.Message
				} else if first != r.Message {
					c.complain("paid twice: %s and %s were both due at %s", first, r.Message, due)
				}
				delete(dueOf, r.Message)
			}
		}
	}
}
