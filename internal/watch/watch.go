// Package watch detects changes to files: written in place, replaced by a rename (as editors do) or a retargeted
// symlink (as in a Kubernetes ConfigMap), or removed and recreated. It also works on file systems without
// notifications.
//
// It owns no file, keeps none open, and does not interpret a change: the receiver reads the file. It is a leaf package.
// Read this file first, then trail.go.
package watch

import (
	"context"
	"crypto/sha256"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/fsnotify/fsnotify"

	"roundtable/internal/clock"
	"roundtable/internal/fsutil"
	"roundtable/internal/memo"
	"roundtable/internal/textfile"
)

const (
	debounceDelay = 20 * time.Millisecond // coalesces bursts of events, for one file or several
	pollInterval  = 5 * time.Second       // for network file systems and mounts without notifications
)

// Files watches paths and sends the changed ones, spelled as given. The first message arrives at once and lists them
// all, because earlier changes are unknown. Later messages list the files that have changed, appeared or disappeared;
// rewriting the same content is not a change. Changes accumulate until the message is received. A receiver that finds a
// file half written should wait for the next message, or read the file again a moment later.
//
// The channel is closed when ctx is done and the watch has stopped.
func Files(ctx context.Context, log *slog.Logger, paths ...string) <-chan []string {
	notifier, err := fsnotify.NewWatcher()
	if err != nil {
		log.Warn("file changes will be noticed a few seconds late", "err", err)
		notifier = nil
	}
	return start(ctx, log, notifier, pollInterval, paths)
}

// start implements Files. notifier may be nil.
func start(
	ctx context.Context, log *slog.Logger, notifier *fsnotify.Watcher, interval time.Duration, paths []string,
) <-chan []string {
	w := &watcher{
		log: log, notifier: notifier, interval: interval, paths: paths,
		fingerprints: map[string]string{}, out: make(chan []string),
	}
	go w.run(ctx)
	return w.out
}

// watcher is used by a single goroutine.
type watcher struct {
	log          *slog.Logger
	notifier     *fsnotify.Watcher // nil if notifications are unavailable
	interval     time.Duration
	paths        []string
	fingerprints map[string]string // last fingerprint of each path
	names        []string          // symlinks and files that the paths currently resolve through
	failure      string            // last error from watching a folder; "" if none
	out          chan []string
}

func (w *watcher) run(ctx context.Context) {
	defer close(w.out)
	var events <-chan fsnotify.Event
	var failures <-chan error
	if w.notifier != nil {
		defer func() { _ = w.notifier.Close() }()
		events = w.notifier.Events
		failures = w.notifier.Errors
	}
	poll := time.NewTimer(clock.NextTick(w.interval))
	defer poll.Stop()
	var debounced <-chan time.Time
	w.updateWatches()
	w.changed()
	waiting := slices.Clone(w.paths)
	for {
		var out chan<- []string
		if len(waiting) > 0 {
			out = w.out
		}
		select {
		case <-ctx.Done():
			return
		case out <- waiting:
			waiting = nil
			continue
		case e := <-events:
			if w.isRelevant(e.Name) {
				debounced = time.After(debounceDelay)
			}
			continue
		case err := <-failures: // an event may have been lost, so rescan
			w.log.Debug("watching files", "err", err)
			debounced = time.After(debounceDelay)
			continue
		case <-debounced:
		case <-poll.C:
			poll.Reset(clock.NextTick(w.interval))
		}
		w.updateWatches()
		for _, path := range w.changed() {
			if !slices.Contains(waiting, path) {
				waiting = append(waiting, path)
			}
		}
	}
}

func (w *watcher) changed() []string {
	var list []string
	for _, path := range w.paths {
		if now := fingerprint(path); w.fingerprints[path] != now {
			w.fingerprints[path] = now
			list = append(list, path)
		}
	}
	return list
}

// fingerprint returns a hash of a file's content, or why it cannot be read.
func fingerprint(path string) string {
	hash, err := hashOf(path)
	if err != nil {
		return "error: " + withoutPath(err).Error()
	}
	return hash
}

var hashOf = memo.PerFile(func(path string) (string, error) {
	info, err := os.Stat(path) // stat first: opening a pipe would block
	if err != nil || !info.Mode().IsRegular() {
		return "not a file", err
	}
	content, err := textfile.ReadBytes(path)
	hash := sha256.Sum256(content)
	return string(hash[:]), err
})

func withoutPath(err error) error {
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno
	}
	return err
}

// updateWatches watches exactly the folders on which the paths currently depend.
func (w *watcher) updateWatches() {
	if w.notifier == nil {
		return
	}
	for range fsutil.MaxLinks { // repeat if a symlink was retargeted before its folder was watched
		names := trails(w.paths)
		if slices.Equal(names, w.names) && w.watchFolders() {
			return
		}
		w.names = names
		w.watchFolders()
	}
}

// watchFolders watches the folders that contain w.names. It returns false if one has disappeared.
func (w *watcher) watchFolders() bool {
	var folders []string
	failure := ""
	allExist := true
	for _, name := range w.names {
		dir := filepath.Dir(name)
		if slices.Contains(folders, dir) {
			continue
		}
		folders = append(folders, dir)
		switch err := w.notifier.Add(dir); { // even if already watched: the folder may have been replaced
		case errors.Is(err, os.ErrNotExist):
			allExist = false
		case err != nil:
			failure = dir + ": " + err.Error()
		}
	}
	for _, dir := range w.notifier.WatchList() {
		if !slices.Contains(folders, dir) {
			_ = w.notifier.Remove(dir) // it may be gone
		}
	}
	if failure != "" && failure != w.failure {
		w.log.Warn("file changes will be noticed a few seconds late", "err", failure)
	}
	w.failure = failure
	return allExist
}

// isRelevant reports whether an event is about one of w.names, or its parent folder.
func (w *watcher) isRelevant(event string) bool {
	event = filepath.Clean(event) // events in the root folder begin with two slashes
	return slices.ContainsFunc(w.names, func(name string) bool { return name == event || filepath.Dir(name) == event })
}
