// Package memo keeps a result until what it was built from changes, so that polling an unchanged file costs one stat.
//
// A result is shared by all callers, which must not change it. An error is never kept.
package memo

import (
	"slices"
	"sync"
)

// Value keeps one result. The zero value is ready for use, and safe for concurrent use.
type Value[K comparable, V any] struct {
	mu      sync.Mutex
	isKept  bool
	key     K
	sources []source
	value   V
}

// Get returns the last result if the key and its files are the same, or else calls build. build must pass each file or
// folder to use before it reads it.
func (m *Value[K, V]) Get(key K, build func(use func(path string)) (V, error)) (V, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.isKept && m.key == key && !slices.ContainsFunc(m.sources, source.mayHaveChanged) {
		return m.value, nil
	}
	var sources []source
	value, err := build(func(path string) { sources = append(sources, sourceAt(path)) })
	m.isKept = err == nil
	m.key = key
	m.sources = sources
	m.value = value
	return value, err
}

// Func returns a function that calls f only for another argument than the last.
func Func[K comparable, V any](f func(K) V) func(K) V {
	var last Value[K, V]
	return func(key K) V {
		value, _ := last.Get(key, func(func(string)) (V, error) { return f(key), nil })
		return value
	}
}

// maxFiles limits the results of one PerFile. A process polls far fewer files.
const maxFiles = 1024

// PerFile returns a function that calls read only for a file that is new to it, or has changed. A file that hangs
// delays no other.
func PerFile[V any](read func(path string) (V, error)) func(path string) (V, error) {
	var mu sync.Mutex
	files := map[string]*Value[string, V]{}
	valueOf := func(path string) *Value[string, V] {
		mu.Lock()
		defer mu.Unlock()
		if files[path] == nil {
			if len(files) >= maxFiles {
				clear(files)
			}
			files[path] = new(Value[string, V])
		}
		return files[path]
	}
	return func(path string) (V, error) {
		return valueOf(path).Get(path, func(use func(string)) (V, error) {
			use(path)
			return read(path)
		})
	}
}
