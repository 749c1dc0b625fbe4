package local

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"sync/atomic"

	"roundtable/chain/k1"
	"roundtable/internal/durable"
	"roundtable/internal/logkey"
	"roundtable/internal/memo"
	"roundtable/node/gate"
)

// keyFile is a signer that tracks changes to signer.key_file. An added key is loaded immediately. A removed key is
// retained until the chain shows that it is not needed, with a copy beside the file in case the manager restarts.
//
// One goroutine calls reload; all other methods are safe for concurrent use.
type keyFile struct {
	path     string
	copyPath string // file with the retained keys
	log      *slog.Logger
	ring     atomic.Pointer[keyRing]

	copied     []string // public keys in the copy
	unreadable bool     // the last reload could not read the file
	inFile     memo.Value[string, []*k1.PrivateKey]
}

// keyRing is the state of a keyFile. It is immutable once published.
type keyRing struct {
	private  map[string]*k1.PrivateKey // by public key
	held     []string                  // public keys: those in the file, then the retained ones
	retained []string
	problem  string
}

// openKeyFile reads the key file, and the keys that this member's previous process retained.
func openKeyFile(path, member string, log *slog.Logger) (*keyFile, error) {
	f := &keyFile{path: path, copyPath: path + ".retained-" + member, log: log}
	keys, err := gate.ReadKeys(path)
	if err != nil {
		return nil, err
	}
	retained, err := gate.ReadKeys(f.copyPath)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	before := new(keyRing).next(retained, nil)
	f.copied = before.held
	f.ring.Store(before.next(keys, anyKey))
	return f, nil
}

// anyKey keeps every key, for use while the chain's keys are unknown.
func anyKey(string) bool { return true }

// next returns a new ring with the file's keys, plus those from r that are still needed.
func (r *keyRing) next(file []*k1.PrivateKey, needed func(public string) bool) *keyRing {
	next := &keyRing{private: map[string]*k1.PrivateKey{}}
	for _, key := range file {
		if public := key.Public().String(); next.private[public] == nil {
			next.private[public], next.held = key, append(next.held, public)
		}
	}
	for _, public := range r.held {
		if next.private[public] == nil && needed(public) {
			next.private[public], next.held = r.private[public], append(next.held, public)
			next.retained = append(next.retained, public)
		}
	}
	return next
}

// reload rereads the file, and calls needed for each key that is no longer in it. If the file is unusable, the keys
// stay unchanged.
func (f *keyFile) reload(needed func(public string) bool) {
	before := f.ring.Load()
	keys, err := f.inFile.Get(f.path, func(use func(string)) ([]*k1.PrivateKey, error) {
		use(f.path)
		use(filepath.Dir(f.path)) // its mode also decides who may read the file
		return gate.ReadKeys(f.path)
	})
	if err != nil && !f.unreadable { // an editor may be in the middle of writing it
		f.unreadable = true
		return
	}
	f.unreadable = err != nil
	next := *before
	if err == nil {
		next = *before.next(keys, needed)
		err = f.saveCopy(&next)
	}
	if err != nil {
		next.problem = err.Error()
	}
	f.ring.Store(&next)

	if !slices.Equal(next.held, before.held) {
		f.log.Info("the signer's keys", "keys", next.held)
	}
	if len(next.retained) > 0 && !slices.Equal(next.retained, before.retained) {
		f.log.Warn("keys removed from the key file stay in use until the chain no longer needs them", "keys", next.retained)
	}
	if err != nil && next.problem != before.problem {
		f.log.Warn("problem with the key file; the keys in memory stay in use", logkey.Err, err)
	}
}

// saveCopy writes the retained keys to disk, or deletes the copy if there are none.
func (f *keyFile) saveCopy(r *keyRing) error {
	if slices.Equal(r.retained, f.copied) {
		return nil
	}
	if len(r.retained) == 0 {
		if err := durable.Remove(f.copyPath); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("cannot delete the copy of a removed key: %w", err)
		}
		f.copied = nil
		return nil
	}
	text := []byte("# Removed from the key file but the chain may still need them. Deleted once it no longer does.\n")
	for _, public := range r.retained {
		text = append(text, r.private[public].Export()+"\n"...)
	}
	defer clear(text)
	if err := durable.Write(f.copyPath, text); err != nil {
		return fmt.Errorf("a restart would lose the removed key, so put it back in the key file: %w", err)
	}
	f.copied = r.retained
	return nil
}

// Keys implements gate.Signer.
func (f *keyFile) Keys() []string { return slices.Clone(f.ring.Load().held) }

// Sign implements gate.Signer.
func (f *keyFile) Sign(_ context.Context, digest [32]byte, public string) (string, error) {
	key := f.ring.Load().private[public]
	if key == nil {
		return "", fmt.Errorf("%w: %s", gate.ErrUnknownKey, public)
	}
	return key.Sign(digest).String(), nil
}
