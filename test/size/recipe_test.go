package size

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/config"
	"roundtable/drill/standin"
	"roundtable/internal/fsutil"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// recipe returns the manual's line for nodeos.ini.
func recipe(t *testing.T) (option string, blocks int) {
	t.Helper()
	m := regexp.MustCompile("<!-- tested: save-disk-space -->\n```ini\n(\\S+) = (\\d+)\n```\n").
		FindStringSubmatch(kit.ReadFile(t, "../../docs/operate.md"))
	if m == nil {
		t.Fatal("got no recipe from operate.md, want one line for nodeos.ini")
	}
	blocks, err := strconv.Atoi(m[2])
	box.Must(t, err)
	return m[1], blocks
}

func TestTheRecipeKeepsTheBlocksSinceTheLastSnapshot(t *testing.T) {
	_, blocks := recipe(t)
	if between := 2 * int(config.Default().SnapshotInterval(standin.Mainnet.Write).Seconds()); blocks <= between {
		t.Errorf("got %d blocks, want more than the %d between two snapshots", blocks, between)
	}
}

// TestTheRecipeFreesSpace puts the blocks on a disk of their own. Its chain is minutes old, so the recipe's number of
// blocks is scaled down.
func TestTheRecipeFreesSpace(t *testing.T) {
	const disk, grown, scale = 64 << 20, 10 << 20, 20_000
	if os.Geteuid() != 0 {
		t.Skip("only root can mount a disk")
	}
	option, blocks := recipe(t)
	line := fmt.Sprintf("%s = %d\n", option, blocks/scale)
	for name, way := range map[string]struct {
		before string
		apply  func(c *cluster, line string)
	}{
		"by a rollout":        {"", (*cluster).rollOut},
		"on a full disk":      {"", (*cluster).applyOnAFullDisk},
		"in place of strides": {"blocks-log-stride = 20\nmax-retained-block-files = 1\n", (*cluster).replaceStrides},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 1, way.before)
			box.Mount(t, c.data.Blocks, disk)
			c.start()
			c.growLogUntil("a long log", func() error {
				if used := c.blockSpace(); used < grown {
					return fmt.Errorf("got %d bytes, want %d", used, grown)
				}
				return nil
			})
			time.Sleep(time.Duration(blocks/scale) * time.Second) // until the large blocks are old enough to go
			before, loads := c.blockSpace(), len(c.loads())
			way.apply(c, line)
			after := c.blockSpace()
			t.Logf("the blocks took %d KiB, and now take %d KiB", before>>10, after>>10)
			if after > before/4 {
				t.Errorf("got %d bytes, want at most a quarter of %d", after, before)
			}
			if got := c.loads()[loads:]; len(got) > 0 {
				t.Errorf("got rebuilds from the blocks %v, want none", got)
			}
		})
	}
}

// blockSpace returns how many bytes are in use on the disk of the blocks.
func (c *cluster) blockSpace() uint64 {
	disk, err := fsutil.SpaceOf(c.data.Blocks)
	box.Must(c.T, err)
	return disk.Total - disk.Available
}

func (c *cluster) rollOut(line string) {
	kit.WriteFile(c.T, iniOf(c.standby), c.settings+line)
	c.Eventually(patience, "a pruned log", func(context.Context) error {
		has, err := c.data.Holds()
		if err == nil && !has.Pruned {
			return fmt.Errorf("got %+v", has)
		}
		return err
	})
	c.awaitStandby()
}

func (c *cluster) replaceStrides(line string) {
	c.rollOut(line)
	strides, err := filepath.Glob(filepath.Join(c.data.Blocks, "blocks-*"))
	box.Must(c.T, err)
	for _, path := range append(strides, filepath.Join(c.data.Blocks, "archive")) {
		box.Must(c.T, os.RemoveAll(path))
	}
	c.run("restart --wait --queue 2m " + c.standby.ID)
	c.awaitStandby()
}

func (c *cluster) applyOnAFullDisk(line string) {
	disk, err := fsutil.SpaceOf(c.data.Blocks)
	box.Must(c.T, err)
	other := kit.WriteFile(c.T, filepath.Join(c.data.Blocks, "other"), make([]byte, disk.Available-disk.Total/12))
	c.Eventually(patience, "a node that waits for room, and an alert with the recipe", func(context.Context) error {
		o := c.View()
		waits := func(m wire.Member) bool { return strings.Contains(m.Reason, "the disk is full") }
		names := func(a wire.Alert) bool {
			return a.Code == wire.AlertDiskFull && strings.HasSuffix(a.Link, "operate.md#save-disk-space")
		}
		if !slices.ContainsFunc(o.Members, waits) || !slices.ContainsFunc(o.Alerts, names) {
			return fmt.Errorf("got the alerts %+v", o.Alerts)
		}
		return nil
	})
	kit.WriteFile(c.T, iniOf(c.standby), c.settings+line)
	c.Stop(c.standby)
	box.Must(c.T, c.StartMember(c.standby))
	c.awaitStandby()
	box.Must(c.T, os.Remove(other))
}
