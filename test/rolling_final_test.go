package test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/files"
)

// beforeFinalBlocks is a commit whose program cannot read entries with our last final block.
const beforeFinalBlocks = "df4db59"

// TestRollsToEntryVersion7 lets an upgraded member hold the lease, and takes all members back before it finalizes. An
// entry of version 7 would end the older programs.
func TestRollsToEntryVersion7(t *testing.T) {
	if testing.Short() {
		t.Skip("starts real processes")
	}
	old := box.BuildAt(t, built, beforeFinalBlocks) // before the parallel tests begin, as in TestRollsFromTheRelease
	syscall.Sync()
	t.Parallel()
	b, current := layOut(t, drill.Options{Savanna: true}), filepath.Join(built, "roundtable")
	for _, m := range b.Members {
		m.Program = old
	}
	b.Up()
	for _, program := range []string{current, old, current} {
		holder := b.Get(b.View().Holder())
		b.roll(program, append(b.others(holder.ID), holder))
	}
	b.finalize()
	b.AwaitHealthy()
	b.CheckSlots(false)
}

// beforeEvidence is the first release with a keeper. Its program cannot read a rollout that needs evidence.
const beforeEvidence = "21780e7"

// beforeOutages is a release whose program cannot read a confirmation of the log.
const beforeOutages = "847a791"

// beforeExpiringDoubt is a release whose program keeps every firing in doubt until it is settled.
const beforeExpiringDoubt = "45b50b1"

// beforeWholeLines is a release whose gate needs each log line and its newline in two writes.
const beforeWholeLines = "ef01500"

// beforeBlockLines is the first release with entry version 11.
const beforeBlockLines = "05a9a45"

// beforeCustomFolders is the last release with entry version 11.
const beforeCustomFolders = "7710519"

// newestRelease has entry version 12.
const newestRelease = "b54aea396"

func TestRollsFromEntryVersion11(t *testing.T) { rollByReloads(t, beforeBlockLines) }

func TestRollsFromTheNewestRelease(t *testing.T) { rollByReloads(t, newestRelease) }

func TestRollsToEntryVersion12(t *testing.T) { rollByReloads(t, beforeCustomFolders) }

func TestRollsToEntryVersion8(t *testing.T) { rollByReloads(t, beforeEvidence) }

func TestRollsToEntryVersion9(t *testing.T) { rollByReloads(t, beforeOutages) }

func TestRollsToEntryVersion10(t *testing.T) { rollByReloads(t, beforeExpiringDoubt) }

func TestRollsToEntryVersion11(t *testing.T) { rollByReloads(t, beforeWholeLines) }

// rollByReloads replaces the managers below a release's keepers, which must keep their nodes. After a rollout it takes
// all members back, which an entry of a newer version would prevent. Jobs and a reader work throughout.
func rollByReloads(t *testing.T, release string) {
	t.Helper()
	if testing.Short() {
		t.Skip("starts real processes")
	}
	old := box.BuildAt(t, built, release) // before the parallel tests begin, as in TestRollsFromTheRelease
	syscall.Sync()
	t.Parallel()
	b, current := layOut(t, drill.Options{Savanna: true, Readers: 1}), filepath.Join(built, "roundtable")
	installed := files.WriteMode(t, filepath.Join(t.TempDir(), "roundtable"), files.Read(t, old), 0o755)
	for _, m := range b.Managers() {
		m.Program = installed
	}
	// Its default has changed, which would restart the reader's node.
	box.EditConfig(t, b.Readers[0], map[string]string{`(?m)^\[reader\]`: "[reader]\nconsole = false"})
	b.addRollingJobs()
	b.Up()
	b.awaitWork()
	for i, program := range []string{current, old, current} {
		nodes := b.NodePIDs()
		box.Must(t, os.Rename(files.WriteMode(t, installed+".new", files.Read(t, program), 0o755), installed))
		for _, m := range b.Managers() {
			if code, out := command(t, "reload", "--home", m.Home); code != 0 || strings.Contains(out, "has changed") {
				t.Fatalf("reload of %s: got exit code %d and %q, want success and no change", m.ID, code, out)
			}
		}
		b.AwaitHealthy()
		if restarted := box.RestartedNodes(nodes, b.NodePIDs()); len(restarted) > 0 {
			t.Errorf("got new nodes on %v, want the reloads to keep all", restarted)
		}
		b.awaitWork()
		if i == 2 {
			b.finalize()
		}
		overlay := files.Write(t, filepath.Join(b.Dir, "overlay"), fmt.Sprintf("max-clients = %d\n", 30+i))
		if code, out := command(t, "config", "set", "--overlay", overlay, "--wait", "--home", b.Members[0].Home); code != 0 {
			t.Fatal(out)
		}
		b.AwaitHealthy()
	}
	b.awaitWork()
	b.checkBundles()
	b.checkPayments()
	b.CheckSlots(false)
}
