package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"roundtable/api/client"
	"roundtable/drill"
	"roundtable/drill/stall"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// TestRollsFromTheNewestRelease reloads one manager at a time, from the release to this build, back, and forward again.
// That may cost no slot and cause no message, while jobs and a reader work. Going back fails if this build has written
// anything that the release cannot read. An outage must be reported whichever of the two programs sends first.
func TestRollsFromTheNewestRelease(t *testing.T) {
	t.Attr("ci", "releases")
	if testing.Short() {
		t.Skip("starts real processes")
	}
	old := box.BuildAt(t, built, box.NewestRelease) // before the parallel tests begin: the compiler would stall them
	syscall.Sync()                                  // otherwise the disk writes it while the cluster runs
	t.Parallel()
	current := filepath.Join(built, "roundtable")
	b := layOut(t, drill.Options{Savanna: true, Secure: true, Readers: 1})
	for _, m := range b.Managers() {
		m.Program = kit.WriteFileMode(t, filepath.Join(t.TempDir(), "roundtable"), kit.ReadFile(t, old), 0o755)
		box.EditConfig(t, m, map[string]string{`(?m)^\[raft\]$`: "[raft]\nsnapshot_threshold = 64"})
	}
	// The two programs have different defaults for this key, which would restart the reader's node.
	box.EditConfig(t, b.Readers[0], map[string]string{`(?m)^\[reader\]`: "[reader]\nconsole = false"})
	c := b.addChat()
	b.addRollingJobs()
	b.Up()
	b.awaitWork()
	firstSender := b.Get("m1")

	b.reloadInto(current, b.Managers()...)
	b.rollOut("max-clients = 30")
	b.awaitNewSnapshot(firstSender)
	b.reloadInto(old, b.Managers()...)
	b.rollOut("max-clients = 31")

	b.reloadInto(current, firstSender)
	for _, id := range []string{"m2", "m1", "m3"} { // production moves between the programs, in both directions
		if b.View().Holder() != id {
			b.HandOver(b.Get(id), id)
		}
		b.AwaitHealthy()
	}
	b.checkBundles()
	b.checkPayments()
	b.CheckSlots(false)
	c.checkSilent(t)

	b.playReportedOutage(c)
	b.reloadInto(current, append(b.others(firstSender.ID), b.Readers...)...)
	b.reloadInto(old, firstSender)
	b.playReportedOutage(c)

	b.First = drill.SlotNow()
	b.reloadInto(current, firstSender)
	b.finalize()
	cli{t, b.Dir}.want(0, "job enable pay --home "+firstSender.Home, "")
	b.rollOut("max-clients = 32")
	b.checkBundles()
	b.checkPayments()
	b.CheckSlots(false)
}

// reloadInto replaces the members' programs, one after another. Their keepers must keep the nodes.
func (b *sandbox) reloadInto(program string, members ...*drill.Member) {
	b.T.Helper()
	nodes := b.NodePIDs()
	for _, m := range members {
		next := kit.WriteFileMode(b.T, m.Program+".new", kit.ReadFile(b.T, program), 0o755)
		box.Must(b.T, os.Rename(next, m.Program))
		if code, out := command(b.T, "reload", "--home", m.Home); code != 0 || strings.Contains(out, "has changed") {
			b.T.Fatalf("reload of %s: got exit code %d and %q, want success and no change", m.ID, code, out)
		}
		b.checkAllStayAlive(m)
	}
	b.AwaitHealthy()
	if restarted := box.RestartedNodes(nodes, b.NodePIDs()); len(restarted) > 0 {
		b.T.Errorf("got new nodes on %v, want the reloads to keep all", restarted)
	}
}

// checkAllStayAlive waits until all members have heard of a reloaded one. After that, nobody may count as dead.
func (b *sandbox) checkAllStayAlive(reloaded *drill.Member) {
	b.T.Helper()
	b.Eventually(5*time.Second, "all members hear each other", b.checkAllAlive)
	for end := time.Now().Add(8 * time.Second); time.Now().Before(end); time.Sleep(250 * time.Millisecond) {
		if err := b.checkAllAlive(b.T.Context()); err != nil {
			now := []stall.Period{stall.At(time.Now())}
			box.ErrorUnlessStalledAt(b.T, now, "after the reload of %s: %v", reloaded.ID, err)
		}
	}
}

func (b *sandbox) checkAllAlive(ctx context.Context) error {
	for _, viewer := range b.Members {
		members, err := viewer.APIClient().Members(ctx)
		if err != nil {
			return err
		}
		for _, m := range members {
			if !m.Alive {
				return fmt.Errorf("%s takes %s for dead, want it alive", viewer.ID, m.ID)
			}
		}
	}
	return nil
}

// rollOut restarts every node with a new overlay. The jobs and the reader must work before and after.
func (b *sandbox) rollOut(line string) {
	b.T.Helper()
	b.awaitWork()
	overlay := kit.WriteFile(b.T, filepath.Join(b.Dir, "overlay"), line+"\n")
	if code, out := command(b.T, "config", "set", "--overlay", overlay, "--wait", "--home", b.Members[0].Home); code != 0 {
		b.T.Fatal(out)
	}
	b.AwaitHealthy()
	b.awaitWork()
}

// awaitNewSnapshot waits until a member has written one more raft snapshot.
func (b *sandbox) awaitNewSnapshot(m *drill.Member) {
	b.T.Helper()
	pattern := filepath.Join(m.Home, "raft", "snapshots", "*[0-9]", "meta.json") // an unfinished one ends in .tmp
	before, err := filepath.Glob(pattern)
	box.Must(b.T, err)
	b.Eventually(3*time.Minute, "a new raft snapshot of "+m.ID, func(context.Context) error {
		now, err := filepath.Glob(pattern)
		if err == nil && slices.Equal(now, before) {
			err = fmt.Errorf("there are only %q", now)
		}
		return err
	})
}

// finalize finalizes the upgrade, once the asked member has heard that all run the current program.
func (b *sandbox) finalize() {
	b.T.Helper()
	cl := b.Members[0].APIClient()
	b.Eventually(time.Minute, "all members are ready to finalize", func(ctx context.Context) error {
		v, err := cl.ClusterVersion(ctx)
		if err == nil && !v.Ready {
			err = fmt.Errorf("%+v", v)
		}
		return err
	})
	for _, changes := range []bool{true, false} {
		began := time.Now()
		v, err := cl.FinalizeUpgrade(b.T.Context())
		if errors.Is(err, client.ErrUnknownOutcome) { // the leader stepped down, which only a stall may cause
			box.ErrorUnlessStalledAt(b.T, []stall.Period{box.Since(began)}, "finalizing: got %v, want a result", err)
			b.Eventually(time.Minute, "the next leader finalizes", func(ctx context.Context) error {
				v, err := cl.FinalizeUpgrade(ctx)
				if err == nil && !v.Version.Finalized {
					err = fmt.Errorf("got %+v, want the upgrade finalized", v.Version)
				}
				return err
			})
		} else if err != nil || v.Changed != changes || !v.Version.Finalized {
			b.T.Fatalf("finalizing should change something: %v; the answer is %+v, %v", changes, v, err)
		}
	}
	if alarms := b.Logged(time.Time{}, "has a different history|went back in time"); len(alarms) > 0 {
		b.T.Errorf("got alarms about hosts that were put back at %v, want none among mixed releases", alarms)
	}
}

// others returns all members but one.
func (b *sandbox) others(id string) (list []*drill.Member) {
	for _, m := range b.Members {
		if m.ID != id {
			list = append(list, m)
		}
	}
	return list
}
