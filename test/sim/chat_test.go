package sim_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"roundtable/api/status"
	"roundtable/cluster/health"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/manager"
	"roundtable/manager/announce"
)

// chat receives the notifications of the first member, which is the one that sends them for a healthy cluster.
type chat struct {
	file   string
	status *status.Evaluator
	stop   context.CancelFunc
	ended  chan error
}

// openChat runs the product's announcer with default settings and a hook in a folder.
func (w *world) openChat(dir string) (*chat, error) {
	m, conf := w.members[0], config.Default()
	conf.Cluster.Name, conf.Notify.OnEvent = "sim", filepath.Join(dir, "chat")
	conf.Backup.Repositories = map[string]config.Repository{repository: {}}
	c := &chat{file: conf.Notify.OnEvent + ".txt", ended: make(chan error, 1)}
	snapshots := status.Rule{Check: func(s *status.Snapshot, to *status.Alerts) {
		for _, o := range w.members {
			if o.slow == nil { // only a node with a profile takes snapshots
				continue
			}
			manager.SnapshotAlerts{
				ID: o.id, Snapshots: slowVault{slow: o.slow}.LocalSnapshots(), Waits: o.operations.SnapshotReason(),
				Backup: conf.Backup,
			}.Check(s, to)
		}
	}}
	const hook = "#!/bin/sh\necho \"$ROUNDTABLE_TITLE\" >>\"$0.txt\"\n"
	latest := m.snapshot()
	observe := func() *status.Snapshot {
		if m.up() {
			latest = m.snapshot()
		}
		return latest
	}
	var err error
	c.status, err = status.NewEvaluator(observe, status.BackupRule(), snapshots)
	err = errors.Join(err, os.WriteFile(conf.Notify.OnEvent, []byte(hook), 0o700), os.WriteFile(c.file, nil, 0o600))
	if err != nil {
		return nil, err
	}
	announcer := announce.New(announce.Config{
		Self: m.id, File: filepath.Join(dir, "notified.json"), Now: m.clock.Now,
		Removed: func() bool { return false }, Log: slog.New(slog.DiscardHandler),
		Peers:    func() map[string]health.Peer { return latest.Peers },
		Settings: func() *config.Config { return conf },
		State:    func() *fsm.State { return latest.State },
		Leader:   func() string { return latest.Leader },
	})
	var ctx context.Context
	ctx, c.stop = context.WithCancel(w.nodes)
	go func() {
		err := announcer.Run(ctx, c.status.Alerts)
		if failed := announcer.Counts()["failed"]; failed > 0 {
			err = fmt.Errorf("the chat's hook failed %d times", failed)
		}
		c.ended <- err
	}()
	return c, nil
}

// close adds the titles of the messages and the present alerts to a result.
func (c *chat) close(r *dayResult) error {
	c.stop()
	sendErr := <-c.ended
	text, err := os.ReadFile(c.file)
	r.notifications, r.alerts = slices.Collect(strings.Lines(string(text))), c.status.Alerts()
	return errors.Join(sendErr, err)
}
