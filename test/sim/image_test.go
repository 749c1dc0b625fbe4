package sim_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/cluster"
)

// image is a copy of a host's disk.
type image struct {
	raft string // the folder with the copy
	head *block // of its node
}

// withFolders gives every member real files, of which images can be taken.
func withFolders(t *testing.T) func(*world) {
	dir, err := os.MkdirTemp("/dev/shm", "roundtable-sim") // a sync costs nothing there
	if err != nil {
		dir = t.TempDir()
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return func(w *world) {
		for _, m := range w.members {
			m.config.Dir, m.config.Stores = filepath.Join(dir, m.id, "raft"), cluster.Stores{}
		}
	}
}

// takeImages copies the disks of hosts at one moment. For stopped images, it stops the hosts and starts them again.
func (w *world) takeImages(stopped bool, hosts ...*member) error {
	if stopped {
		for _, m := range hosts {
			if err := w.stop(m); err != nil { // the last ones have no majority to release the lease
				w.note("%s stops: %v", m.id, err)
			}
		}
	}
	synctest.Wait() // no write is under way
	for _, m := range hosts {
		w.note("image of %s, stopped: %v", m.id, stopped)
		m.image = image{m.config.Dir + ".image", m.node.top()}
		if err := replaceFolder(m.image.raft, m.config.Dir); err != nil {
			return err
		}
	}
	if stopped {
		return w.startAll(hosts...)
	}
	return nil
}

// putBack cuts the power of hosts and replaces their disks with the images. They start again after a while.
func (w *world) putBack(downtime time.Duration, hosts ...*member) error {
	w.wentBack.Store(true)
	err := w.killAll(hosts...)
	for _, m := range hosts {
		w.note("%s is put back", m.id)
		err = errors.Join(err, replaceFolder(m.config.Dir, m.image.raft))
		m.node.mu.Lock()
		m.node.head, m.node.incoming = m.image.head, nil
		m.node.mu.Unlock()
	}
	return errors.Join(err, w.pass(downtime), w.startAll(hosts...))
}

func replaceFolder(dir, with string) error {
	return errors.Join(os.RemoveAll(dir), os.CopyFS(dir, os.DirFS(with)))
}

// setAside returns the members that keep a copy of a lost history.
func (w *world) setAside() (ids []string) {
	for _, m := range w.members {
		if copies, _ := filepath.Glob(m.config.Dir + ".diverged-*/raft.db"); len(copies) > 0 {
			ids = append(ids, m.id)
		}
	}
	return ids
}
