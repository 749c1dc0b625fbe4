package follow

import (
	"context"
	"log/slog"
	"time"

	"github.com/fsnotify/fsnotify"

	"roundtable/internal/logkey"
)

const (
	slowPollInterval = time.Second           // in case inotify misses a change, as on a network file system
	fastPollInterval = 10 * time.Millisecond // without inotify
)

// watcher waits for writes in a folder. Package watch is too slow: it waits until a file stops changing.
type watcher struct {
	inotify *fsnotify.Watcher // nil if inotify is unavailable
	log     *slog.Logger
}

func watchFolder(folder Folder, log *slog.Logger) *watcher {
	inotify, err := fsnotify.NewWatcher()
	if err == nil {
		if err = inotify.Add(string(folder)); err == nil {
			return &watcher{inotify, log}
		}
		_ = inotify.Close()
	}
	log.Warn("inotify is not available: polling the deep-mind log instead", logkey.Err, err,
		"hint", "raise the sysctl fs.inotify.max_user_instances")
	return &watcher{}
}

// wait returns when the folder may have changed, or with ctx's error.
func (w *watcher) wait(ctx context.Context) error {
	var events <-chan fsnotify.Event
	var overflows <-chan error
	poll := fastPollInterval
	if w.inotify != nil {
		events = w.inotify.Events
		overflows = w.inotify.Errors
		poll = slowPollInterval
	}
	select {
	case <-events:
	case err := <-overflows:
		w.log.Debug("inotify has dropped events", logkey.Err, err)
	case <-time.After(poll):
	case <-ctx.Done():
	}
	return ctx.Err()
}

func (w *watcher) close() {
	if w.inotify != nil {
		_ = w.inotify.Close()
	}
}
