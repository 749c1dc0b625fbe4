// Package backuptest provides stores for testing code that uses package backup: an in-memory one that fails on demand,
// and a plain folder. StoreSuite tests any implementation of backup.Store.
package backuptest

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"iter"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"roundtable/backup"
)

// ErrKilled is returned by a Memory once its KillAfter limit is reached.
var ErrKilled = errors.New("the store is gone")

// Memory is an in-memory store. The zero value is empty and ready to use. It is safe for concurrent use.
type Memory struct {
	mu      sync.Mutex
	objects map[string]object
	now     time.Time
	left    int  // operations left before it fails
	killing bool // KillAfter is in effect
	lost    bool // the first failing operation still takes effect
	hook    func(operation, name string) error
	counts  map[string]int
}

type object struct {
	body     []byte
	modified time.Time
}

// KillAfter allows n more operations; later ones fail with ErrKilled. If lost is true, the first failing operation
// still takes effect, as if its response had been lost. A negative n removes the limit.
func (m *Memory) KillAfter(n int, lost bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.left = n
	m.killing = n >= 0
	m.lost = lost
}

// Hook sets a function to call before each operation: put, get, list or delete. The hook may block, or return an error
// to fail the operation.
func (m *Memory) Hook(hook func(operation, name string) error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.hook = hook
}

// SetNow sets the modification time of objects written from now on. The zero Time selects the real clock.
func (m *Memory) SetNow(now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.now = now
}

// Counts returns the number of operations of each kind.
func (m *Memory) Counts() map[string]int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.counts)
}

// Names returns the sorted names of all objects.
func (m *Memory) Names() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Sorted(maps.Keys(m.objects))
}

// Body returns an object's content, or nil if it does not exist.
func (m *Memory) Body(name string) []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.objects[name].body)
}

// Set replaces an object, or deletes it if body is nil, bypassing the rules of a store.
func (m *Memory) Set(name string, body []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if body == nil {
		delete(m.objects, name)
		return
	}
	m.set(name, body)
}

// Clone returns a store with the same objects and no faults.
func (m *Memory) Clone() *Memory {
	m.mu.Lock()
	defer m.mu.Unlock()
	return &Memory{objects: maps.Clone(m.objects), now: m.now}
}

func (m *Memory) set(name string, body []byte) {
	if m.objects == nil {
		m.objects = map[string]object{}
	}
	at := m.now
	if at.IsZero() {
		at = time.Now()
	}
	m.objects[name] = object{slices.Clone(body), at}
}

// begin counts an operation, and reports whether it should take effect.
func (m *Memory) begin(ctx context.Context, operation, name string) (proceed bool, err error) {
	m.mu.Lock()
	hook := m.hook
	m.mu.Unlock()
	if hook != nil {
		if err := hook(operation, name); err != nil {
			return false, err
		}
	}
	if ctx.Err() != nil {
		return false, ctx.Err()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.counts == nil {
		m.counts = map[string]int{}
	}
	m.counts[operation]++
	if !m.killing {
		return true, nil
	}
	m.left--
	switch {
	case m.left >= 0:
		return true, nil
	case m.left == -1 && m.lost:
		return true, ErrKilled
	}
	return false, ErrKilled
}

// Put writes an object, or returns backup.ErrExists.
func (m *Memory) Put(ctx context.Context, name string, body []byte) error {
	proceed, err := m.begin(ctx, "put", name)
	if !proceed {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, ok := m.objects[name]; ok {
		return errors.Join(backup.ErrExists, err)
	}
	m.set(name, body)
	return err
}

// Get reads an object, or returns backup.ErrNotFound.
func (m *Memory) Get(ctx context.Context, name string) ([]byte, error) {
	if _, err := m.begin(ctx, "get", name); err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	o, ok := m.objects[name]
	if !ok {
		return nil, backup.ErrNotFound
	}
	return slices.Clone(o.body), nil
}

// Stream opens an object for reading, as a cloud store does.
func (m *Memory) Stream(ctx context.Context, name string) (io.ReadCloser, error) {
	body, err := m.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	return io.NopCloser(bytes.NewReader(body)), nil
}

// List yields the objects that exist when the iteration starts.
func (m *Memory) List(ctx context.Context, prefix string) iter.Seq2[backup.Object, error] {
	return func(yield func(backup.Object, error) bool) {
		if _, err := m.begin(ctx, "list", prefix); err != nil {
			yield(backup.Object{}, err)
			return
		}
		m.mu.Lock()
		var all []backup.Object
		for name, o := range m.objects {
			if strings.HasPrefix(name, prefix) {
				all = append(all, backup.Object{Name: name, Size: int64(len(o.body)), Modified: o.modified})
			}
		}
		m.mu.Unlock()
		for _, o := range all {
			if !yield(o, nil) {
				return
			}
		}
	}
}

// Delete removes an object.
func (m *Memory) Delete(ctx context.Context, name string) error {
	proceed, err := m.begin(ctx, "delete", name)
	if !proceed {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.objects, name)
	return err
}

// Folder is a store that keeps each object in a file of the same name, without syncing. It is safe for concurrent use.
type Folder string

// Put writes an object, or returns backup.ErrExists.
func (f Folder) Put(_ context.Context, name string, body []byte) error {
	path := filepath.Join(string(f), filepath.FromSlash(name))
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	o, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return backup.ErrExists
	}
	if err != nil {
		return err
	}
	_, err = o.Write(body)
	return errors.Join(err, o.Close())
}

// Get reads an object, or returns backup.ErrNotFound.
func (f Folder) Get(_ context.Context, name string) ([]byte, error) {
	body, err := os.ReadFile(filepath.Join(string(f), filepath.FromSlash(name)))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, backup.ErrNotFound
	}
	return body, err
}

// Stream returns errors.ErrUnsupported, as a file:// store does.
func (Folder) Stream(context.Context, string) (io.ReadCloser, error) {
	return nil, errors.ErrUnsupported
}

// List yields the objects whose names start with prefix.
func (f Folder) List(_ context.Context, prefix string) iter.Seq2[backup.Object, error] {
	return func(yield func(backup.Object, error) bool) {
		stopped := errors.New("stopped")
		err := filepath.WalkDir(string(f), func(path string, d fs.DirEntry, err error) error {
			if errors.Is(err, fs.ErrNotExist) {
				return nil // deleted meanwhile, or nothing was ever written
			}
			if err != nil || d.IsDir() {
				return err
			}
			name, err := filepath.Rel(string(f), path)
			if err != nil || !strings.HasPrefix(filepath.ToSlash(name), prefix) {
				return err
			}
			info, err := d.Info()
			if err != nil {
				return err
			}
			if !yield(backup.Object{Name: filepath.ToSlash(name), Size: info.Size(), Modified: info.ModTime()}, nil) {
				return stopped
			}
			return nil
		})
		if err != nil && !errors.Is(err, stopped) {
			yield(backup.Object{}, err)
		}
	}
}

// Delete removes an object.
func (f Folder) Delete(_ context.Context, name string) error {
	err := os.Remove(filepath.Join(string(f), filepath.FromSlash(name)))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
