package jobs

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/fsm"
	"roundtable/test/box"
	"roundtable/test/kit"
	"roundtable/test/setup"
)

// patience limits every wait for a job. Stalls of the machine do not count.
const patience = 90 * time.Second

// cluster is a sandbox whose members share one folder of job files.
type cluster struct{ *box.Box }

// newCluster lays out a cluster. Up starts it.
func newCluster(t *testing.T, o drill.Options) cluster {
	t.Helper()
	return cluster{box.New(t, built, o)}
}

// in returns the cluster for a subtest.
func (c cluster) in(t *testing.T) cluster { return cluster{c.ForSubtest(t)} }

// put writes a file into the jobs folder, so that no member sees half of it, and returns its path.
func (c cluster) put(name, text string) string {
	c.T.Helper()
	draft, file := filepath.Join(c.Dir, "draft"), filepath.Join(c.JobsDir(), name)
	kit.WriteFile(c.T, draft, setup.AsSaved(file, text))
	box.Must(c.T, os.Rename(draft, file))
	return file
}

// env returns an environment in which the command roundtable is on the path and asks this cluster.
func (c cluster) env() []string {
	c.T.Helper()
	var servers []string
	for _, m := range c.Members {
		servers = append(servers, m.API)
	}
	env := append(os.Environ(), "PATH="+built+":"+os.Getenv("PATH"), "ROUNDTABLE_SERVER="+strings.Join(servers, ","))
	if c.CA() == nil {
		return env
	}
	token := filepath.Join(c.Dir, "admin.token")
	kit.WriteFile(c.T, token, c.Token(fsm.RoleAdmin))
	return append(env, "ROUNDTABLE_CA="+c.Members[0].Files().CA, "ROUNDTABLE_TOKEN_FILE="+token)
}

// try runs the command roundtable, and returns what it printed on stdout. An error includes all of its output.
func (c cluster) try(ctx context.Context, args ...string) (string, error) {
	c.T.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, filepath.Join(built, "roundtable"), args...)
	cmd.Dir, cmd.Env, cmd.Stderr = c.Dir, c.env(), &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("roundtable %s: %w\n%s%s", strings.Join(args, " "), err, out, &stderr)
	}
	return string(out), err
}

// run is try for a command that must succeed.
func (c cluster) run(args ...string) string {
	c.T.Helper()
	ctx, cancel := context.WithTimeout(c.T.Context(), 2*patience)
	defer cancel()
	out, err := c.try(ctx, args...)
	box.Must(c.T, err)
	return out
}
