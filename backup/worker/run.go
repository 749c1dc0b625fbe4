package worker

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"sync"
	"syscall"
	"time"

	"roundtable/backup"
	"roundtable/backup/record"
	"roundtable/backup/store"
	"roundtable/internal/hint"
	"roundtable/internal/stuck"
)

const (
	maxJob    = 16 << 20 // bytes; a job may list many files
	maxObject = 32 << 20 // bytes; each object is read into memory whole
)

// Run reads a job from in, runs it until it finishes or ctx is canceled, and writes its progress, results and any
// error to out.
func Run(ctx context.Context, in io.Reader, out io.Writer) error {
	w := &worker{out: json.NewEncoder(out)}
	err := w.run(ctx, in)
	if err != nil {
		if cause := context.Cause(ctx); cause != nil {
			err = fmt.Errorf("interrupted: %w", cause)
		}
		w.put(Line{Failed: failure(err)})
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.writeErr
}

type worker struct {
	mu       sync.Mutex
	out      *json.Encoder
	writeErr error

	progressMu sync.Mutex
	last       backup.Progress // without yieldingNote
	reported   time.Time
	yielding   bool
}

func (w *worker) put(l Line) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if err := w.out.Encode(l); err != nil && w.writeErr == nil {
		w.writeErr = fmt.Errorf("worker: output pipe closed: %w", err)
	}
}

func (w *worker) run(ctx context.Context, in io.Reader) error {
	text, err := io.ReadAll(io.LimitReader(in, maxJob+1))
	if err != nil {
		return fmt.Errorf("worker: read the job: %w", err)
	}
	var j Job
	if len(text) > maxJob {
		return fmt.Errorf("worker: the job is larger than %d bytes", maxJob)
	}
	if err := json.Unmarshal(text, &j); err != nil {
		// the parser's error might quote a secret
		return hint.New("worker: stdin is not a valid job", "only the manager runs this command")
	}
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(j.memoryLimit())) // the process may outlive the job
	if j.Do == DoImage && j.Source != nil && j.Folder != "" {
		return backup.Image(ctx, *j.Source, j.Folder, w.progress)
	}
	identities, recipients, err := j.Repository.keys()
	if err != nil {
		return keyFailure(err)
	}
	options := store.Options{
		Env: j.Repository.Env, Outage: j.Outage, Limits: store.NewLimits(j.Repository.Upload, j.Repository.Download), MaxObject: maxObject,
		Retry: func(r store.Retry) {
			// The delay comes first, because an operation's progress keeps only the beginning of a long text.
			w.put(Line{Say: fmt.Sprintf("retrying in %s: %s: %v", r.Pause.Round(time.Millisecond), r.What, r.Err)})
		},
	}
	if j.Record != nil { // the manager repeats these jobs, and an action may be waiting for the answer
		options.MaxObject = record.MaxSize
		options.Patience = -1
		options.Outage = -1
	}
	bucket, err := store.Open(ctx, j.storeURL(), options)
	if err != nil {
		return err
	}
	defer func() { _ = bucket.Close() }()
	if j.Record != nil {
		return w.doRecord(ctx, bucket, j)
	}
	if j.Do == DoRules { // do not open the repository: a rule may have destroyed it
		if f := bucket.Deletion(ctx, ""); f.Effect != store.DeletionUnknown || f.RulesRead {
			w.put(Line{Deletion: &f})
		}
		return nil
	}
	defer w.watchYielding(ctx, bucket.Yielding)()
	r, err := backup.Open(ctx, bucket, backup.Options{
		Identities: identities, Recipients: recipients, Create: j.Create, Parallel: j.Parallel, Cache: j.Cache, Reserve: j.Reserve, Manifests: j.Manifests,
		Log: slog.New(warnings{w}),
	})
	if err != nil {
		return err
	}
	return w.do(ctx, r, j)
}

// memoryLimit returns the Go runtime's soft memory limit in bytes. It grows with the number of parallel transfers,
// since too low a limit would make the garbage collector run constantly.
func (j Job) memoryLimit() int64 {
	const (
		minimum     = 200 << 20
		fixed       = 64 << 20 // manifests and tables
		perTransfer = 32 << 20 // a pack, a segment, and garbage
		transfers   = 8        // the default of backup.Options.Parallel
	)
	return max(j.Memory, minimum, fixed+perTransfer*int64(cmp.Or(j.Parallel, transfers)))
}

// storeURL adds create_dir to the URL so that the first backup can create the repository's folder, unless the parent
// folder is empty or missing, which suggests an unmounted disk.
func (j Job) storeURL() string {
	u, err := url.Parse(j.Repository.URL)
	if err != nil || !j.Create || u.Scheme != "file" || u.Query().Has("create_dir") {
		return j.Repository.URL
	}
	isNew, err := stuck.Try(filepath.Clean(u.Path), func() (bool, error) {
		_, err := os.Lstat(u.Path)
		neighbors, _ := os.ReadDir(filepath.Dir(filepath.Clean(u.Path)))
		return errors.Is(err, fs.ErrNotExist) && len(neighbors) > 0, nil
	})
	if err != nil || !isNew { // opening the store reports a folder that hangs
		return j.Repository.URL
	}
	u.RawQuery = strings.TrimPrefix(u.RawQuery+"&create_dir=true", "&")
	return u.String()
}

func (w *worker) do(ctx context.Context, r *backup.Repository, j Job) error {
	var info backup.Info
	var err error
	switch {
	case j.Do == DoBackup && j.Source != nil:
		info, err = r.Backup(ctx, j.ID, *j.Source, w.progress)
	case j.Do == DoReadback:
		return r.Readback(ctx, j.ID, w.progress)
	case j.Do == DoCommit:
		info, err = r.Commit(ctx, j.ID)
	case j.Do == DoFinish:
		if err = r.Readback(ctx, j.ID, w.progress); err == nil {
			info, err = r.Commit(ctx, j.ID)
		}
	case j.Do == DoRestore && j.Folder != "":
		info, err = r.Restore(ctx, j.ID, j.Folder, w.progress)
	case j.Do == DoVerify:
		return r.Verify(ctx, j.ID, w.progress)
	case j.Do == DoInfo:
		info, err = r.Info(ctx, j.ID)
	case j.Do == DoReady && j.Source != nil:
		return r.Ready(ctx, j.Source.Meta.ChainID)
	case j.Do == DoProve:
		return w.prove(ctx, r, j.IDs)
	case j.Do == DoSweep && j.Keep != nil:
		swept, err := r.Sweep(ctx, *j.Keep, w.progress)
		if err == nil {
			w.put(Line{Swept: &swept})
		}
		return err
	case j.Do == DoList && j.Names:
		ids, err := r.IDs(ctx)
		for _, id := range ids {
			w.put(Line{Info: &backup.Info{ID: id}})
		}
		return err
	case j.Do == DoList:
		list, err := r.List(ctx)
		for i := range list {
			w.put(Line{Info: &list[i]})
		}
		for _, d := range backup.Damages(err) {
			w.put(Line{Damaged: failure(d)})
		}
		return err
	default:
		return fmt.Errorf("worker: unknown kind of job: %.40q", j.Do)
	}
	if err == nil {
		w.put(Line{Info: &info})
	}
	return err
}

func (w *worker) prove(ctx context.Context, r *backup.Repository, ids []string) error {
	n := 0
	return r.Prove(ctx, ids, func(id string, i backup.Info, err error) {
		if err == nil {
			w.put(Line{Info: &i})
		} else {
			f := *failure(err)
			f.Backup = id
			w.put(Line{Damaged: &f})
		}
		n++
		w.progress(backup.Progress{Percent: 100 * n / len(ids), Text: fmt.Sprintf("checked %d of %d new backups",
			n, len(ids))})
	})
}

// warnings is a slog.Handler that forwards the warnings of package backup.
type warnings struct{ *worker }

func (warnings) Enabled(_ context.Context, l slog.Level) bool { return l >= slog.LevelWarn }
func (h warnings) WithAttrs([]slog.Attr) slog.Handler         { return h }
func (h warnings) WithGroup(string) slog.Handler              { return h }

func (h warnings) Handle(_ context.Context, r slog.Record) error {
	f := &Failure{Text: r.Message}
	r.Attrs(func(a slog.Attr) bool {
		if err, ok := a.Value.Any().(error); ok {
			*f = *failure(err)
			f.Text = r.Message + ": " + f.Text
		}
		return true
	})
	h.put(Line{Warning: f})
	return nil
}

// failure converts an error to a serializable Failure.
func failure(err error) *Failure {
	var f *Failure
	if errors.As(err, &f) {
		return f
	}
	f = &Failure{Text: err.Error(), Hint: store.Hint(err), Code: string(store.CodeOf(err))}
	if errors.Is(err, backup.ErrKey) { // its own hint, if any, is more exact than that of its code
		f.Text, f.Hint = hint.Split(err)
	}
	if d, ok := errors.AsType[*backup.Damage](err); ok {
		f.Code = CodeDamaged
		f.Objects = d.Objects
		f.Files = d.Files
		f.Backup = d.Backup
		if !errors.Is(err, backup.ErrExchanged) {
			return f
		}
		f.Code = "" // set below, together with its hint
	}
	for _, c := range codes {
		if errors.Is(err, c.err) && (f.Code == "" || f.Code == string(store.NotFound) || f.Code == string(store.Exists)) {
			f.Code = c.code
			if f.Hint == "" {
				f.Hint = c.hint
			}
			return f
		}
	}
	switch {
	case f.Code != "":
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		f.Code = string(store.NoSpace)
		f.Hint = "free up some disk space"
	case errors.Is(err, syscall.EACCES), errors.Is(err, syscall.EPERM):
		f.Code = string(store.Permission)
		f.Hint = "check the permissions of the user that runs roundtable"
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		f.Code = "ended"
	default:
		f.Code = "other"
	}
	return f
}
