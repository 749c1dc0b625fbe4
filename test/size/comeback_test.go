package size

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/internal/clock"
	"roundtable/node"
	"roundtable/test/box"
	"roundtable/test/kit"
)

func TestAStandbyComesBack(t *testing.T) {
	c, snapshot := startLarge(t)
	url := serveSnapshot(t, snapshot)
	c.step("kill -9", func(c *cluster) {
		c.prunePast(snapshot)
		c.expectRebuild(snapshot, func() {
			box.Must(c.T, c.KillNode(c.T.Context(), c.standby))
			c.expectPercentage()
		})
	})
	c.step("a truncated download", func(c *cluster) {
		defer c.expectSameNodes()()
		if out, err := c.try("backup restore --yes --wait --snapshot " + url + "/half"); err == nil ||
			!strings.Contains(out, "cut off") {
			c.T.Errorf("got %q and the error %v, want a failure that says \"cut off\"", out, err)
		}
		c.expectNoStaging()
	})
	c.step("an interrupted restore", func(c *cluster) {
		defer c.expectSameNodes()()
		c.run("backup restore --yes --snapshot " + url + "/stalled")
		c.Eventually(patience, "a download in restore/", func(context.Context) error {
			if len(c.staged()) == 0 {
				return errors.New("the folder is empty")
			}
			return nil
		})
		id := c.View().Operations[0].ID
		c.AwaitNewManager(c.standby, func() error { return syscall.Kill(c.standby.PID(), syscall.SIGKILL) })
		c.Eventually(time.Minute, "a new manager that knows the restore", func(ctx context.Context) error {
			o, err := box.OverviewOf(ctx, c.standby)
			if err == nil && (o.Leader == "" || len(o.Operations) == 0 || o.Operations[0].ID != id) {
				return fmt.Errorf("got the leader %q and the operations %+v", o.Leader, o.Operations)
			}
			return err
		})
		c.run("operations cancel " + id)
		c.AwaitOperation(id, patience)
		c.expectNoStaging()
	})
	c.step("a restore from a URL", func(c *cluster) {
		c.prunePast(snapshot)
		c.expectRebuild(snapshot, func() { c.run("backup restore --yes --wait --snapshot " + url + "/latest") })
	})
	c.step("a practice restore", func(c *cluster) {
		c.run("backup create --kind snapshot --yes --wait --member " + c.standby.ID)
		newest := c.newestSnapshot()
		if newest.Num <= snapshot.Num {
			c.T.Fatalf("got block %d as the newest local snapshot, want the backup's", newest.Num)
		}
		c.awaitStandby()
		c.expectRebuild(newest, func() { c.run("backup restore latest --yes --wait --member " + c.standby.ID) })
	})
	c.step("blocks and state are deleted", func(c *cluster) {
		c.expectRebuild(c.newestSnapshot(), func() {
			box.Must(c.T, c.StopManager(c.T.Context(), c.standby))
			box.Must(c.T, errors.Join(os.RemoveAll(c.data.Blocks), os.RemoveAll(c.data.State), c.StartMember(c.standby)))
		})
	})
}

// A log that is not pruned does not declare its blocks expendable.
func TestAPracticeRestoreWithAPlainLog(t *testing.T) {
	c := newCluster(t, 1, "")
	c.start()
	c.run("backup create --kind snapshot --yes --wait --member " + c.standby.ID)
	c.awaitStandby()
	c.expectRebuild(c.newestSnapshot(), func() { c.run("backup restore latest --yes --wait --member " + c.standby.ID) })
}

// An append to a full disk leaves a position in the index, and half a block in place of the count (fact 72).
func TestATornPrunedLogIsRepairedWithoutARebuild(t *testing.T) {
	c := newCluster(t, 1, shortLog)
	c.start()
	c.prunePast(node.SnapshotFile{Num: c.Head()})
	c.Stop(c.standby)
	log, index := filepath.Join(c.data.Blocks, "blocks.log"), filepath.Join(c.data.Blocks, "blocks.index")
	blocks, loads := kit.ReadFile(t, log), len(c.loads())
	end := len(blocks) - 4
	kit.WriteFile(t, log, blocks[:end]+"half a block")
	kit.WriteFile(t, index, appendWords([]byte(kit.ReadFile(t, index)), uint64(end)))
	box.Must(t, c.StartMember(c.standby))
	c.awaitStandby()
	if got := c.loads()[loads:]; len(got) > 0 {
		t.Errorf("got rebuilds from the blocks %v, want none", got)
	}
	c.checkBlockIDs()
}

// serveSnapshot serves a snapshot at /latest, and its first half at /half. At /stalled, the second half never comes.
func serveSnapshot(t *testing.T, snapshot node.SnapshotFile) (url string) {
	file, err := os.Open(snapshot.Path)
	box.Must(t, err)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		size := snapshot.Size
		if r.URL.Path != "/latest" {
			size /= 2
		}
		content := io.NewSectionReader(file, 0, size)
		if r.URL.Path != "/stalled" {
			http.ServeContent(w, r, "", time.Time{}, content)
			return
		}
		_, _ = io.Copy(w, content) // the client is killed
		<-r.Context().Done()
	}))
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
		box.Must(t, file.Close())
	})
	return server.URL
}

// checkBlockIDs compares what the manager reads from a pruned log with what the chain has.
func (c *cluster) checkBlockIDs() {
	client := c.clientOf(c.holder.NodeHTTP())
	c.Eventually(time.Minute, "the ids of the first and the last block", func(ctx context.Context) error { // the log moves
		has, err := c.data.Holds()
		for _, num := range []uint32{has.Last, has.First} {
			got := c.data.BlockID(num)
			if want, err := client.BlockInfo(ctx, num); err != nil || got != want.ID {
				return errors.Join(err, fmt.Errorf("block %d: got %q, want %q", num, got, want.ID))
			}
		}
		return err
	})
}

var snapshotLoaded = regexp.MustCompile(`Snapshot loaded, head: (\d+)`)

// loads returns the block of each snapshot that the standby's nodeos has loaded.
func (c *cluster) loads() (blocks []string) {
	for _, m := range snapshotLoaded.FindAllStringSubmatch(kit.ReadFile(c.T, filepath.Join(c.standby.Home, "manager.log")), -1) {
		blocks = append(blocks, m[1])
	}
	return blocks
}

// expectLoad returns a check that the standby has since loaded one snapshot, once.
func (c *cluster) expectLoad(snapshot node.SnapshotFile) (check func()) {
	before := len(c.loads())
	return func() {
		if got := c.loads()[before:]; !slices.Equal(got, []string{fmt.Sprint(snapshot.Num)}) {
			c.T.Errorf("got loads of the blocks %v, want one of block %d", got, snapshot.Num)
		}
	}
}

// expectRebuild checks that the standby comes back from a snapshot after an event, and leaves nothing to tidy up.
func (c *cluster) expectRebuild(from node.SnapshotFile, event func()) {
	c.T.Helper()
	defer c.expectLoad(from)()
	began := time.Now()
	event()
	c.awaitStandby()
	c.T.Logf("the standby was fit after %s", time.Since(began).Round(time.Second))
	c.expectNoStaging()
	c.expectNoWarning()
}

// expectPercentage waits for nodeos' progress in status. That appears only after 10 s, and a fast machine loads 2 GiB
// sooner, so the node is frozen for most of the wait. A small state would still be loaded before any is shown.
func (c *cluster) expectPercentage() {
	if *stateMiB < 2048 {
		return
	}
	progress := regexp.MustCompile(`\b\d\d? % of the snapshot loaded`)
	c.Eventually(patience, "the progress in status", func(ctx context.Context) error {
		out, _ := c.try("status") // whatever its verdict
		if progress.MatchString(strings.Join(strings.Fields(out), " ")) {
			return nil
		}
		return errors.Join(fmt.Errorf("got\n%swant %q", out, progress), c.freezeStandby(ctx, 2*time.Second))
	})
}

// freezeStandby stops the standby's nodeos for a while. It fails between two starts of nodeos.
func (c *cluster) freezeStandby(ctx context.Context, d time.Duration) error {
	err := c.Freeze(c.standby, drill.Node)
	if err == nil {
		err = clock.Sleep(ctx, d)
	}
	return errors.Join(err, c.Thaw(c.standby, drill.Node))
}

func (c *cluster) expectSameNodes() (check func()) {
	before := c.NodePIDs()
	return func() {
		c.awaitStandby()
		if got := box.RestartedNodes(before, c.NodePIDs()); len(got) > 0 {
			c.T.Errorf("got restarts of the nodes of %v, want none", got)
		}
	}
}

func (c *cluster) staged() []string {
	paths, err := filepath.Glob(filepath.Join(c.data.Data, "restore", "*"))
	box.Must(c.T, err)
	return paths
}

func (c *cluster) expectNoStaging() {
	c.T.Helper()
	c.Eventually(time.Minute, "an empty restore/", func(context.Context) error {
		if got := c.staged(); len(got) > 0 {
			return fmt.Errorf("got %v", got)
		}
		return nil
	})
}

// expectNoWarning waits until no warning has been shown for longer than a member takes to notice one. It ignores the
// missed slots and elections that come from loading a state on the holder's machine.
func (c *cluster) expectNoWarning() {
	c.T.Helper()
	const quiet = 12 * time.Second
	since, last := time.Now(), wire.Alert{}
	c.Eventually(2*time.Minute, "no warning", func(context.Context) error {
		for _, a := range c.View().Alerts {
			if a.Severity != wire.Info && a.Code != wire.AlertSlotsMissed && a.Code != wire.AlertLeaderFlapping {
				since, last = time.Now(), a
			}
		}
		if time.Since(since) < quiet {
			return fmt.Errorf("got %s: %s", last.Code, last.Text)
		}
		return nil
	})
}
