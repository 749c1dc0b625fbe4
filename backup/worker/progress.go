package worker

import (
	"context"
	"sync"
	"time"

	"roundtable/backup"
	"roundtable/internal/clock"
)

const (
	reportInterval = 200 * time.Millisecond // minimum interval between progress reports
	yieldingNote   = " (slowed down on a busy link)"
)

// progress sends progress reports at a limited rate.
func (w *worker) progress(p backup.Progress) {
	w.progressMu.Lock()
	defer w.progressMu.Unlock()
	pause := reportInterval
	if p.Percent == w.last.Percent && p.Text == w.last.Text {
		pause *= 5
	}
	if p.Percent == 100 || time.Since(w.reported) >= pause {
		w.last = p
		w.sendProgress()
	}
}

// sendProgress sends w.last. The caller holds progressMu.
func (w *worker) sendProgress() {
	p := w.last
	if w.yielding && p.Percent < 100 {
		p.Text += yieldingNote
	}
	w.reported = time.Now()
	w.put(Line{Progress: &p})
}

// watchYielding resends the last report whenever transfers start or stop yielding to other traffic, until stop is
// called. Regular reports come only after each complete pack, which can take minutes on a congested link.
func (w *worker) watchYielding(ctx context.Context, yielding func() bool) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for clock.Sleep(ctx, time.Second) == nil {
			w.setYielding(yielding())
		}
	})
	return func() { cancel(); watcher.Wait() }
}

func (w *worker) setYielding(yielding bool) {
	w.progressMu.Lock()
	defer w.progressMu.Unlock()
	changed := yielding != w.yielding
	w.yielding = yielding
	if changed && !w.reported.IsZero() && w.last.Percent < 100 {
		w.sendProgress()
	}
}
