package archive

import (
	"context"
	"iter"
	"sync"

	"roundtable/backup"
)

// These limits bound the parallel transfers of consecutive files. They saturate a 1 Gbit/s link with a 100 ms round
// trip.
const (
	parallelTransfers = 16
	transferBytes     = 128 << 20
	minTransfer       = transferBytes / parallelTransfers
)

// transferWeight is a file's share of transferBytes.
func transferWeight(size int64) int64 { return min(max(size, minTransfer), transferBytes) }

// Prefetcher downloads the files that its caller will ask for next. It is not safe for concurrent use.
type Prefetcher struct {
	get     func(ctx context.Context, name string) ([]byte, error)
	started map[string]*prefetch
	running sync.WaitGroup
}

// prefetch is one download. data and err are set when done is closed.
type prefetch struct {
	data   []byte
	err    error
	done   chan struct{}
	cancel context.CancelFunc
}

// NewPrefetcher returns a Prefetcher for a store's Get. It must be closed.
func NewPrefetcher(get func(ctx context.Context, name string) ([]byte, error)) *Prefetcher {
	return &Prefetcher{get: get}
}

// Get returns a file and starts downloading the upcoming ones. It cancels all other downloads.
func (p *Prefetcher) Get(ctx context.Context, file backup.Object, upcoming iter.Seq[backup.Object]) ([]byte, error) {
	if err := ctx.Err(); err != nil { // a finished download would hide the error
		return nil, err
	}
	wanted := p.take(ctx, file.Name)
	ahead := map[string]*prefetch{}
	total := transferWeight(file.Size)
	for next := range upcoming {
		total += transferWeight(next.Size)
		if total > transferBytes {
			break
		}
		ahead[next.Name] = p.take(ctx, next.Name)
	}
	p.abandon()
	p.started = ahead
	<-wanted.done
	return wanted.data, wanted.err
}

// take removes and returns a started download, or starts a new one.
func (p *Prefetcher) take(ctx context.Context, name string) *prefetch {
	if f := p.started[name]; f != nil {
		delete(p.started, name)
		return f
	}
	ctx, cancel := context.WithCancel(ctx)
	f := &prefetch{done: make(chan struct{}), cancel: cancel}
	p.running.Go(func() {
		defer cancel()
		f.data, f.err = p.get(ctx, name)
		close(f.done)
	})
	return f
}

func (p *Prefetcher) abandon() {
	for _, f := range p.started {
		f.cancel()
	}
}

// Close cancels the downloads and waits for them.
func (p *Prefetcher) Close() {
	p.abandon()
	p.running.Wait()
}
