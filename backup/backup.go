package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

// Backup stores a folder: first packs and tables, then pending/<id>. If it fails or is killed, the next call resumes
// from the packs already stored. If the backup is already pending or committed, Backup just returns its Info. A
// preliminary run (Source.Ahead) writes packs, tables and ahead/<id>, which the final run with the same ID reuses.
//
// It returns ErrSource, ErrChain, or ErrChanged if a file was modified during the backup. Other errors come from the
// store or the disk, and can be retried. report may be nil, and is never called concurrently.
func (r *Repository) Backup(ctx context.Context, id string, src Source, report func(Progress)) (Info, error) {
	if err := validID(id); err != nil {
		return Info{}, err
	}
	for _, prefix := range []string{manifestsPrefix, pendingPrefix} {
		m, err := r.unconfirmed().manifest(ctx, prefix, id)
		if err == nil && src.Fresh {
			return Info{}, m.foreignError()
		}
		if err == nil {
			newProgress(report, "stored", 0).end("stored")
			return m.info(), nil
		}
		if damage := new(Damage); prefix == pendingPrefix && errors.As(err, &damage) {
			if err := r.store.Delete(ctx, pendingPrefix+id); err != nil { // it is unusable
				return Info{}, fmt.Errorf("delete a damaged manifest: %w", err)
			}
			continue
		}
		if !errors.Is(err, ErrNotFound) {
			return Info{}, err
		}
	}
	w, err := r.newWriter(ctx, id, src)
	if err != nil {
		return Info{}, fmt.Errorf("backup %s: %w", id, err)
	}
	defer w.journal.close()
	m, err := w.run(ctx, report)
	if err != nil {
		return Info{}, fmt.Errorf("backup %s: %w", id, err)
	}
	return m.info(), nil
}

// writer is one run of Backup.
type writer struct {
	r           *Repository
	id          string
	src         Source
	sources     []*sourceFile
	bases       []*base
	resumed     *sumIndex // what earlier runs of this backup have packed
	cutBase     *sumIndex // nil unless this backup and a base are cut by content
	journal     *journal
	packer      *packer
	tables      *tableWriter
	progress    *progress
	recentAfter int64 // Unix ns: files modified after this may change without a new timestamp

	fail  func(error)
	jobs  chan job
	files chan *fileWork
	m     *manifest
}

// timestampSlack is the interval within which two writes may get the same timestamp, on file systems with coarse
// clocks.
const timestampSlack = 2 * time.Second

func (r *Repository) newWriter(ctx context.Context, id string, src Source) (*writer, error) {
	if err := r.checkRecipients(); err != nil {
		return nil, err
	}
	w := &writer{r: r, id: id, src: src, recentAfter: time.Now().Add(-timestampSlack).UnixNano()}
	var err error
	if w.sources, err = walk(src, r.log); err != nil {
		return nil, err
	}
	w.sources = slices.DeleteFunc(w.sources, func(f *sourceFile) bool {
		if !src.Ahead || f.Dir {
			return false
		}
		isLog := f.class == appendOnly || f.class == archive
		return !isLog || f.Shift.whole(f.Size) == 0
	})
	if !src.Ahead && !slices.ContainsFunc(w.sources, func(f *sourceFile) bool { return !f.Dir }) {
		return nil, fmt.Errorf("%w: no file in %s", ErrSource, src.Dir)
	}
	var chainCheck errgroup.Group
	if len(src.Bases) == 0 { // the existing backups may belong to another cluster
		chainCheck.Go(func() error { return r.checkSameChain(ctx, src.Meta.ChainID) })
	}
	present, err := r.sizes(ctx, []string{packsPrefix})
	if err := cmp.Or(err, chainCheck.Wait()); err != nil {
		return nil, err
	}
	if w.bases, err = r.bases(ctx, id, src, present); err != nil {
		return nil, err
	}
	if len(src.Bases) > 0 && len(w.bases) == 0 { // all are gone or damaged, so none has shown the chain
		if err := r.checkSameChain(ctx, src.Meta.ChainID); err != nil {
			return nil, err
		}
	}
	limitOrigins(w.bases, id)
	version := formatVersion
	if src.CutByContent {
		version = cutVersion
		if w.cutBase, err = indexCutBase(ctx, w.bases); err != nil {
			return nil, err
		}
	}
	var known map[uint32]record
	w.journal, known = r.openJournal(id)
	var highest uint32
	if w.resumed, highest, err = r.loadResumeIndex(ctx, id, present, known); err != nil {
		w.journal.close()
		return nil, err
	}
	w.packer = newPacker(r, id, highest, w.journal)
	w.tables = &tableWriter{r: r, id: id, version: version}
	return w, nil
}

// run reads, packs and stores concurrently, then writes the manifest.
func (w *writer) run(ctx context.Context, report func(Progress)) (*manifest, error) {
	var total int64
	for _, f := range w.sources {
		total += min(f.Size, f.diskBytes)
	}
	w.progress = newProgress(report, "storing", total)
	w.m = &manifest{
		Version: w.tables.version, Repository: w.r.format.id, ID: w.id, Ahead: w.src.Ahead, Meta: w.src.Meta,
		Files: []file{}, Packs: []packRef{}, Tables: []packRef{},
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	w.fail = func(err error) { cancel(err) }
	w.jobs, w.files = make(chan job, 2*w.r.parallel), make(chan *fileWork, 256)
	readBack, awaitReadback := w.readBackEarly(ctx)
	defer awaitReadback()
	w.packer.stored = func(p storedPack) {
		w.progress.add(0, p.ref.Size)
		readBack(p)
	}

	var readers, writers, collector sync.WaitGroup
	for range w.r.parallel {
		readers.Go(func() { w.read(ctx) })
	}
	for range w.r.transfers {
		writers.Go(func() { w.packer.store(ctx, w.fail) })
	}
	collector.Go(func() { w.collect(ctx) })
	if err := w.feed(ctx); err != nil {
		w.fail(err)
	}
	close(w.jobs)
	close(w.files)
	readers.Wait()
	if err := w.packer.flush(ctx); err != nil {
		w.fail(err)
	}
	close(w.packer.full)
	writers.Wait()
	collector.Wait()
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if err := w.finish(ctx); err != nil {
		return nil, err
	}
	w.progress.end("stored")
	return w.m, nil
}

// collect writes the files' entries into tables, in file order.
func (w *writer) collect(ctx context.Context) {
	w.tables.encoder = newEncoder()
	defer func() { _ = w.tables.encoder.Close() }()
	for f := range w.files {
		select {
		case <-f.done:
		case <-ctx.Done():
			continue
		}
		if ctx.Err() != nil {
			continue
		}
		f.file.First = w.tables.count
		if f.file.Dir {
			f.file.First = 0
		}
		for i, e := range f.entries {
			if !e.hole() {
				w.m.Data += f.file.sizeOf(int64(i), e)
			}
		}
		w.m.Size += f.file.Size
		w.m.Files = append(w.m.Files, f.file)
		if err := w.tables.add(ctx, f.entries); err != nil {
			w.fail(err)
		}
	}
	if ctx.Err() == nil {
		if err := w.tables.flush(ctx); err != nil {
			w.fail(err)
		}
	}
}

// finish writes the manifest. Everything that it refers to must already be stored.
func (w *writer) finish(ctx context.Context) error {
	m := w.m
	m.Packs = append(m.Packs, w.packer.all()...)
	m.Tables = append(m.Tables, w.tables.refs...)
	m.Entries = w.tables.count
	if err := m.check(); err != nil {
		return err
	}
	body, err := m.encode()
	if err != nil {
		return err
	}
	var sealed bytes.Buffer
	object, err := w.r.keys.seal(body, &sealed)
	if err != nil {
		return err
	}
	m.objectSum = sumOf(object)
	m.bytes = int64(len(object))
	if m.Ahead {
		if err := w.r.store.Delete(ctx, aheadPrefix+w.id); err != nil {
			return fmt.Errorf("delete an older manifest: %w", err)
		}
		err = w.r.store.Put(ctx, aheadPrefix+w.id, object)
	} else {
		err = w.r.store.Put(ctx, pendingPrefix+w.id, object)
	}
	// Another writer has finished the same backup, or our Put succeeded although it reported an error.
	if errors.Is(err, ErrExists) {
		prefix := pendingPrefix
		if m.Ahead {
			prefix = aheadPrefix
		}
		if w.m, err = w.r.manifest(ctx, prefix, w.id); err == nil && !m.Ahead {
			err = w.r.checkSameContent(ctx, m, w.m)
		}
	}
	if err != nil {
		return fmt.Errorf("write the manifest: %w", err)
	}
	return nil
}

// foreignError returns the error for a manifest that we did not write.
func (m *manifest) foreignError() error {
	return &Damage{Backup: m.ID, Objects: []string{m.name}, Err: ErrExchanged}
}

// checkSameContent returns ErrExchanged unless an existing manifest describes the same content as the one just built.
// Their segments may be in different packs.
func (r *Repository) checkSameContent(ctx context.Context, built, existing *manifest) error {
	if !slices.EqualFunc(built.Files, existing.Files, func(a, b file) bool {
		return a.Path == b.Path && a.Dir == b.Dir && a.Size == b.Size && a.count() == b.count()
	}) {
		return existing.foreignError()
	}
	for i := range built.Tables { // equal files imply an equal number of tables
		a, err := r.table(ctx, built, i)
		if err != nil {
			return err
		}
		b, err := r.table(ctx, existing, i)
		if err != nil {
			return err
		}
		if !slices.EqualFunc(a, b, func(a, b entry) bool { return a.sum == b.sum }) {
			return existing.foreignError()
		}
	}
	return nil
}
