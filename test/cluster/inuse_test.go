package cluster

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/internal/proc"
	"roundtable/test/box"
)

// TestManagerWaitsForItsData starts a manager while a nodeos that it did not start uses its data: the member votes and says what it waits for, and
// its node starts right after the end of that process.
func TestManagerWaitsForItsData(t *testing.T) {
	t.Parallel()
	b := start(t, drill.Options{Producers: 3})
	m := b.Other(b.View().Holder())
	box.Must(t, b.StopManager(t.Context(), m))
	dir := filepath.Join(m.Home, "node")
	args := append(b.OutsideArgs(t.TempDir()), "--config-dir", filepath.Join(dir, "config"), "--data-dir", filepath.Join(dir, "data"), "--pause-on-startup")
	other := exec.Command(filepath.Join(built, "simnodeos"), args...)
	box.Must(t, other.Start())
	ended := make(chan error, 1)
	go func() { ended <- other.Wait() }()
	t.Cleanup(func() { _ = other.Process.Kill() })
	box.Eventually(t, 20*time.Second, "a nodeos that has opened its files", func(context.Context) error {
		open, err := proc.Default.Files(other.Process.Pid)
		if err != nil {
			return err
		}
		for _, file := range open {
			if filepath.Base(file.Target) == "blocks.log" {
				return nil
			}
		}
		return fmt.Errorf("its open files are %v", open)
	})
	box.Must(t, b.StartMember(m))
	want := fmt.Sprintf("the node is waiting to be started again: its data is in use by nodeos, pid %d", other.Process.Pid)
	box.Eventually(t, 20*time.Second, "a member that votes and waits", func(ctx context.Context) error {
		v, err := b.Other(m.ID).APIClient().Member(ctx, m.ID)
		if err != nil {
			return err
		}
		if v.Reason != want || v.Suffrage != "voter" || !v.Alive {
			return fmt.Errorf("%+v", v)
		}
		return nil
	})
	box.Must(t, other.Process.Signal(syscall.SIGTERM))
	if err := <-ended; err != nil {
		t.Errorf("the other nodeos: %v", err)
	}
	gone := time.Now()
	b.Eventually(10*time.Second, "its node", func(context.Context) error {
		_, err := b.NodePID(m)
		return err
	})
	took := box.Ran(gone)
	t.Logf("its node was started %s after the end of the other one", took.Round(time.Millisecond))
	box.ErrorIfSlow(t, box.Since(gone), time.Second, "the start of its node") // 200 ms on an idle machine
	b.AwaitHealthy()
}
