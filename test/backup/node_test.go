package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/fsm"
	"roundtable/internal/child"
	"roundtable/test/box"
	"roundtable/test/setup"
)

// comesUp restores a backup into a folder without the managers, starts a node on it, and waits until it has the head of the members' nodes.
// The node never produces.
func (b *sandbox) comesUp(r wire.Backup) {
	b.T.Helper()
	dir := b.scratch(r.ID)
	args := []string{"--data-dir", dir}
	if r.Kind == fsm.CopiesSnapshot {
		file := ""
		if err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
			if err == nil && !e.IsDir() && strings.HasSuffix(path, ".bin") {
				file = path
			}
			return err
		}); err != nil || file == "" {
			b.T.Fatalf("%s has no snapshot: %v", r.ID, err)
		}
		args = []string{"--data-dir", filepath.Join(b.T.TempDir(), "data"), "--snapshot", file}
	}
	if _, err := os.Stat(filepath.Join(dir, "finalizers")); err == nil {
		b.T.Errorf("finalizers/ is in backup %s", r.ID)
	}
	url := box.FreeAddress(b.T)
	args = append(args, "--config-dir", filepath.Join(b.T.TempDir(), "config"), "--http-server-address", url, "--p2p-listen-endpoint", box.FreeAddress(b.T),
		"--p2p-max-nodes-per-host", "50", "--agent-name", "scratch", "--sim-schedule", strings.Join(b.Schedule(), ","), "--sim-state-mb", "4",
		"--plugin", "eosio::chain_api_plugin", "--plugin", "eosio::net_plugin")
	for _, m := range b.Members {
		args = append(args, "--p2p-peer-address", m.P2P())
	}
	var log strings.Builder
	c := exec.Command(filepath.Join(built, "simnodeos"), args...)
	c.Stderr = &log
	process, err := child.Start(c, child.Options{DeathSignal: syscall.SIGKILL})
	box.Must(b.T, err)
	ended := process.Done()
	defer func() {
		process.Kill()
		<-ended
	}()
	b.Eventually(30*time.Second, "the node on "+r.ID+" ("+r.Kind+") has the head", func(ctx context.Context) error {
		select {
		case <-ended:
			b.T.Fatalf("the node on %s (%s) has ended: %v\n%s", r.ID, r.Kind, c.ProcessState, log.String())
		default:
		}
		own, err := box.NodeInfo(ctx, url)
		if err != nil {
			return err
		}
		others, err := box.NodeInfo(ctx, b.standby().NodeHTTP())
		if err == nil && own.HeadNum+2 < others.HeadNum {
			err = fmt.Errorf("it is at block %d, the others at %d", own.HeadNum, others.HeadNum)
		}
		return err
	})
}

// contents lists a folder's files with their inodes, so that a replaced file with the same bytes counts as different.
func (b *sandbox) contents(dir string) map[string]uint64 {
	b.T.Helper()
	files := map[string]uint64{}
	if err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) { // deleted by the running node
			return nil
		}
		if err != nil {
			return err
		}
		info, err := e.Info()
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if stat, ok := info.Sys().(*syscall.Stat_t); ok && err == nil {
			files[path] = stat.Ino
		}
		return err
	}); err != nil {
		b.T.Fatal(err)
	}
	return files
}

// dataFiles is contents for all folders of a member's node.
func (b *sandbox) dataFiles(m *drill.Member) map[string]uint64 {
	b.T.Helper()
	all := map[string]uint64{}
	for _, dir := range setup.FoldersOf(m.Home).All() {
		maps.Copy(all, b.contents(dir))
	}
	return all
}
