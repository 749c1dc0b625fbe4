package relays

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/drill/stall"
	"roundtable/test/box"
	"roundtable/test/kit"
)

func (r *relay) expectAnswers(want int, requests ...request) {
	r.t.Helper()
	for _, request := range requests {
		if got := request.send(r.public).status; got != want {
			r.t.Errorf("%s of %s: got %d, want %d", request.path, r.id, got, want)
		}
	}
}

func (r *relay) expectRefusal(line, want string) {
	r.t.Helper()
	if out, err := try(r.t.Context(), r.home, strings.Fields(line)...); err == nil || !strings.Contains(out, want) {
		r.t.Errorf("%s: got %q, want a failure that says %q", line, out, want)
	}
}

func TestRelaysServeAHaltedChain(t *testing.T) {
	t.Parallel()
	c := startChain(t)
	m1 := c.addRelay("m1", nil, "", "")
	m1.awaitHealth("synced")
	m2 := c.addRelay("m2", m1, "", "")
	m1.awaitStatus(`serving +m1, m2`)
	c.halt()
	m1.awaitStatus("clients get old data from m1, m2")
	m1.expectRefusal("healthcheck --role synced", "no recent block")
	m1.command("restart --rolling --wait")
	for _, m := range []*relay{m1, m2} {
		m.command("reload")
		m.expectAnswers(http.StatusOK, getHealth, getInfo, getAccount, getOldBlock)
	}
	c.resume()
	m1.awaitHealth("synced")
}

func TestAShortLogDoesNotCoverForAnArchive(t *testing.T) {
	t.Parallel()
	c := startChain(t)
	archive := c.addRelay("archive", nil, "", "")
	archive.awaitHealth("synced")
	short := c.addRelay("short", archive, c.snapshot(), "")
	archive.awaitStatus(`(?s)cannot spare archive\b.*serving +archive, short|serving +archive, short.*cannot spare archive\b`)
	archive.expectRefusal("restart archive", "no other node offers the blocks from 1 on")
	repository := fmt.Sprintf("[backup.repositories.main]\nurl = \"file://%s\"\n", kit.Mkdir(t, c.dir, "backups"))
	box.EditConfig(t, &drill.Member{Home: archive.home}, map[string]string{`\z`: repository})
	archive.command("reload")
	archive.awaitStatus("serving +archive, short")
	archive.expectRefusal("plan add nightly --every 1d --member archive", "--accept-downtime")

	stop := keepAsking(t.Context(), short.public, 50*time.Millisecond, getAccount)
	short.command("restart short --wait")
	if got := countStatuses(stop()); len(got) != 1 || got[http.StatusOK] == 0 {
		t.Errorf("got the statuses %v while the archive covered, want only 200", got)
	}
	stop = keepAsking(t.Context(), archive.public, 50*time.Millisecond, getOldBlock)
	archive.command("restart archive --yes --wait")
	answers := stop()
	wrong := func(a answer) bool { return a.status != http.StatusOK && !a.failed() }
	if got := countStatuses(answers); got[http.StatusServiceUnavailable] == 0 || slices.ContainsFunc(answers, wrong) {
		t.Errorf("got the statuses %v while the archive restarted, want 200 and 503", got)
	}
}

func TestAReloadOfTheOnlyRelayIsBrief(t *testing.T) {
	t.Parallel()
	m := startChain(t).addRelay("m1", nil, "", "")
	m.awaitHealth("synced")
	pid, stop := m.nodePID(), keepAsking(t.Context(), m.public, 20*time.Millisecond, getAccount, getHealth)
	m.command("reload")
	m.awaitHealth("synced")
	answers := stop()
	failed := slices.DeleteFunc(slices.Clone(answers), func(a answer) bool { return a.status == http.StatusOK })
	slices.SortFunc(failed, func(a, b answer) int { return a.sent.Compare(b.sent) })
	if got := countStatuses(answers); got[0] != len(failed) || m.nodePID() != pid {
		t.Errorf("got the statuses %v and pid %d, want 200 or no connection, and pid %d", got, m.nodePID(), pid)
	}
	if len(failed) > 0 {
		closed := stall.Period{From: failed[0].sent, To: failed[len(failed)-1].sent}
		t.Logf("the port was closed for %s", closed.To.Sub(closed.From))
		box.ErrorIfSlow(t, closed, time.Second, "the time for which the port was closed")
	}
}

func TestARelayServesWithADamagedRaftLog(t *testing.T) {
	t.Parallel()
	m := startChain(t).addRelay("m1", nil, "", "")
	m.awaitHealth("synced")
	m.stop()
	log := filepath.Join(m.home, "raft", "raft.db")
	sound := kit.ReadFile(t, log)
	damaged := strings.Repeat("\x00", 8192) + sound[8192:]
	kit.WriteFile(t, log, damaged)
	m.start()
	m.awaitHealth("synced")
	m.expectAnswers(http.StatusOK, getHealth, getAccount)
	m.awaitStatus("stays out of the cluster")
	if kit.ReadFile(t, log) != damaged {
		t.Error("the damaged file was changed")
	}
	pid := m.nodePID()
	kit.WriteFile(t, log, sound)
	m.command("reload")
	m.awaitHealth("leader")
	if got := m.nodePID(); got != pid {
		t.Errorf("got the node's pid %d after the repair, want %d", got, pid)
	}
}

func TestTwoRelaysRecoverFromADamagedLogWithoutAnOutage(t *testing.T) {
	t.Parallel()
	c := startChain(t)
	sound := c.addRelay("m1", nil, "", "")
	sound.awaitHealth("synced")
	damaged := c.addRelay("m2", sound, "", "")
	sound.awaitStatus("serving +m1, m2")
	damaged.stop()
	raft := filepath.Join(damaged.home, "raft")
	kit.WriteFile(t, filepath.Join(raft, "raft.db"), strings.Repeat("\x00", 32768))
	damaged.start()
	damaged.awaitHealth("synced")

	stop := keepAsking(t.Context(), damaged.public, 50*time.Millisecond, getAccount)
	sound.stop()
	sound.command("recover --lost m2 --confirm-off m2 --clock-checked")
	sound.start()
	sound.awaitHealth("synced")
	if got := countStatuses(stop()); len(got) != 1 || got[http.StatusOK] == 0 {
		t.Errorf("got the statuses %v from m2 during the recovery, want only 200", got)
	}
	box.Must(t, os.Rename(raft, raft+".damaged"))
	damaged.command("reload")
	sound.awaitStatus("serving +m1, m2")
}

func TestARelayThatCannotCatchUpIsNotSynced(t *testing.T) {
	t.Parallel()
	c := startChain(t)
	snapshot := c.snapshot()
	c.peer = box.FreeAddress(t)
	time.Sleep(7 * time.Second) // until the snapshot's block is no recent one
	m := c.addRelay("m1", nil, snapshot, "")
	m.awaitStatus("no node serves.*newest block is from")
	stop := keepAsking(t.Context(), m.public, 100*time.Millisecond, getHealth)
	time.Sleep(25 * time.Second) // longer than any rule waits for blocks
	if got := countStatuses(stop()); got[http.StatusOK] > 0 {
		t.Errorf("got the statuses %v from the health check, want only 503", got)
	}
	m.expectAnswers(http.StatusOK, getAccount)
}

// TestARealIrreversibleNode uses a chain whose finality is minutes behind, as it is on a main net before Savanna.
func TestARealIrreversibleNode(t *testing.T) {
	if realNodeos == "" {
		t.Skip("needs ROUNDTABLE_TEST_NODEOS")
	}
	t.Parallel()
	b := box.New(t, built, drill.Options{Nodeos: realNodeos, Managers: 1, Producers: 4})
	b.Up()
	c := &plainChain{t: t, dir: b.Dir, genesis: filepath.Join(b.Dir, "genesis.json"), peer: b.Rest().P2P()}
	final := c.addRelay("final", nil, "", "read-mode = irreversible\n")
	final.awaitHealth("synced")
	c.addRelay("head", final, "", "")
	final.awaitStatus(`serving +final, head`)
	stop := keepAsking(t.Context(), final.public, 100*time.Millisecond, getHealth)
	time.Sleep(15 * time.Second) // finality advances every 6 s
	if got := countStatuses(stop()); len(got) != 1 || got[http.StatusOK] == 0 {
		t.Errorf("got the statuses %v from the health check, want only 200", got)
	}
	final.expectRefusal("restart final", "read-mode = irreversible")
	final.command("restart final --yes --wait")
	final.awaitHealth("synced")
	if log := kit.ReadFile(t, filepath.Join(final.home, "manager.log")); strings.Contains(log, "receives no blocks") {
		t.Error("the watchdog took the node for one without blocks")
	}
}

func TestCleosWaitsForFinalityOnARealNode(t *testing.T) {
	cleos := filepath.Join(filepath.Dir(realNodeos), "cleos")
	if realNodeos == "" || !kit.Exists(t, cleos) {
		t.Skip("needs ROUNDTABLE_TEST_NODEOS, with cleos beside it")
	}
	t.Parallel()
	c := startChain(t)
	m := c.addRelay("m1", nil, "", "transaction-retry-max-storage-size-gb = 1\n")
	m.awaitHealth("synced")
	packed, err := json.Marshal(c.signLargeABI())
	box.Must(t, err)
	signed, err := exec.CommandContext(t.Context(), cleos, "convert", "unpack_transaction",
		kit.WriteFile(t, filepath.Join(c.dir, "packed.json"), packed)).Output()
	box.Must(t, err)
	const finality = 70 * time.Second // longer than the limit for other requests
	c.halt()
	defer time.AfterFunc(finality, c.resume).Stop()
	began := time.Now()
	out, err := exec.CommandContext(t.Context(), cleos, "--url", "http://"+m.public, "--no-auto-keosd", "push", "transaction",
		"--skip-sign", "--retry-irreversible=true", kit.WriteFile(t, filepath.Join(c.dir, "trx.json"), signed)).CombinedOutput()
	if err != nil || time.Since(began) < finality {
		t.Errorf("got %v after %s, want success after %s:\n%.2000s", err, time.Since(began), finality, out)
	}
}

func TestAFrozenNodeIsDown(t *testing.T) {
	t.Parallel()
	m := startChain(t).addRelay("m1", nil, "", "")
	m.awaitHealth("synced")
	box.Must(t, syscall.Kill(m.nodePID(), syscall.SIGSTOP))
	m.awaitStatus("no node serves")
	m.expectAnswers(http.StatusServiceUnavailable, getHealth)
	box.Must(t, syscall.Kill(m.nodePID(), syscall.SIGCONT))
	m.awaitHealth("synced")
}

func TestRelaysThatReloadTogetherStayReady(t *testing.T) {
	t.Parallel()
	c := startChain(t)
	m1 := c.addRelay("m1", nil, "", "")
	m1.awaitHealth("synced")
	m2 := c.addRelay("m2", m1, "", "")
	m1.awaitStatus(`serving +m1, m2`)
	var reloads sync.WaitGroup
	defer reloads.Wait()
	for _, m := range []*relay{m1, m2} {
		reloads.Go(func() {
			if _, err := try(t.Context(), m.home, "reload"); err != nil {
				t.Error(err)
			}
		})
	}
	var without stall.Period // the longest time in which neither was ready
	for began, seen := time.Now(), time.Now(); time.Since(began) < 10*time.Second; time.Sleep(100 * time.Millisecond) {
		ready := func(m *relay) bool {
			_, err := try(t.Context(), m.home, "healthcheck", "--role", "ready")
			return err == nil
		}
		if ready(m1) || ready(m2) {
			seen = time.Now()
		} else if time.Since(seen) > without.To.Sub(without.From) {
			without = box.Since(seen)
		}
	}
	if !without.From.IsZero() {
		box.ErrorIfSlow(t, without, 3*time.Second, "the time in which neither relay was ready")
	}
}
