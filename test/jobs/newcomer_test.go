package jobs

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// TestNewcomer follows the manual's first section: start the sandbox, add a job, and kill the member that ran it.
func TestNewcomer(t *testing.T) {
	if testing.Short() {
		t.Skip("starts real processes")
	}
	t.Parallel()
	needPrograms(t, "pgrep")
	box.WatchStalls(t)
	home, err := os.MkdirTemp("", "rtj-") // a short path, because it contains sockets
	box.Must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(home) })
	shell := terminal{t, home, append(os.Environ(), "HOME="+home, "PATH="+built+":"+os.Getenv("PATH"))}
	began := time.Now()

	output := shell.leave(excerpt(t, "start the sandbox"))
	box.Eventually(t, patience, "the sandbox's greeting", func(context.Context) error {
		if text := kit.ReadFile(t, output); !strings.Contains(text, "^C ends it") {
			return errors.New(text)
		}
		return nil
	})
	up, connect := time.Since(began), excerpt(t, "connect")
	t.Log(shell.enter(connect + excerpt(t, "add a job")))
	out := shell.enter(connect + excerpt(t, "kill its member") + `echo "$member"`)
	t.Log(out)
	words := strings.Fields(out)
	killed, typed := words[len(words)-1], time.Since(began)

	var servers []string
	for _, id := range []string{"m1", "m2", "m3"} {
		servers = append(servers, "unix://"+filepath.Join(home, "rt-jobs", id, "api.sock"))
	}
	api, err := client.New(client.Config{Servers: servers})
	box.Must(t, err)
	if greeting := kit.ReadFile(t, output); !strings.Contains(greeting, killed+" exited: signal: killed") {
		t.Fatalf("%s was not killed:\n%s", killed, greeting)
	}
	var before uint64
	box.Eventually(t, patience, "a success after the kill", func(ctx context.Context) error {
		job, err := api.Job(ctx, "pay")
		if err != nil {
			return err
		}
		if before == 0 && len(job.Results) > 0 {
			before = job.Results[0].Firing
		}
		survived := func(r wire.JobResult) bool { return r.Firing > before && r.Outcome == fsm.JobDone }
		if !slices.ContainsFunc(job.Results, survived) || job.Counts.Failed > 0 {
			return fmt.Errorf("the job is %+v", job)
		}
		return nil
	})
	t.Logf("the sandbox was up after %v, and the last command ended after %v", up.Round(time.Second),
		typed.Round(time.Second))

	// The greeting suggests a job, too.
	for line := range strings.Lines(kit.ReadFile(t, output)) {
		if strings.HasPrefix(line, "  roundtable job add ") {
			shell.enter(connect + line)
			return
		}
	}
	t.Error("the greeting does not say how to add a job")
}
