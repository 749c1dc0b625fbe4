package jobs

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/test/box"
)

// TestCommand runs commands under real managers: one that looks for the keys, and one whose manager is stopped.
func TestCommand(t *testing.T) {
	t.Parallel()
	c := newCluster(t, drill.Options{})
	c.put("peek.toml", fmt.Sprintf(`[command]
run = ["sh", "-c", '''
for file in "$1" ../../../config.toml; do head -c 1 "$file" >/dev/null && echo "could read $file"; done
echo 12345 >made; echo '{"items":[{"path":"made"}],"final":true}'
''', "sh", %q]
`, c.KeyFile()))
	c.put("long.toml", `backoff = "1s"
[command]
run = ["sh", "-c", "echo $$ >draft; mv draft pid; exec sleep 3600"]
`)
	c.Up()
	c.Eventually(patience, "both jobs", func(ctx context.Context) error {
		_, peek := c.API().Job(ctx, "peek")
		_, long := c.API().Job(ctx, "long")
		return errors.Join(peek, long)
	})

	c.run("job", "run", "peek")
	logs := c.run("job", "logs", "peek")
	if strings.Contains(logs, "could read") || strings.Count(logs, "Permission denied") != 2 {
		t.Errorf("the command was not kept from the manager's files:\n%s", logs)
	}
	if items, err := c.API().JobItems(t.Context(), "peek"); err != nil || len(items) != 1 || items[0].Size != 6 {
		t.Errorf("the items are %+v: %v", items, err)
	}

	c.run("job", "run", "long", "--no-wait")
	first, pid := c.sleeper(nil)
	c.Stop(first)
	if syscall.Kill(pid, 0) == nil {
		t.Error("the command has outlived its manager")
	}
	c.sleeper(first)
	job, err := c.API().Job(t.Context(), "long")
	if box.Must(t, err); job.Counts != (wire.JobCounts{}) {
		t.Errorf("a planned stop has ended the firing: %+v", job)
	}
}

// sleeper waits until a member other than not runs the job long, and returns it with the command's process id.
func (c cluster) sleeper(not *drill.Member) (member *drill.Member, pid int) {
	c.T.Helper()
	c.Eventually(patience, "the command", func(context.Context) error {
		for _, m := range c.Members {
			if text, err := os.ReadFile(filepath.Join(m.Home, "jobs", "work", "long", "pid")); err == nil && m != not {
				member = m
				pid, err = strconv.Atoi(strings.TrimSpace(string(text)))
				return err
			}
		}
		return errors.New("no member runs it")
	})
	return member, pid
}
