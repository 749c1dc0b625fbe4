package gate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"

	"roundtable/chain/k1"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
)

// Signer signs with local or remote keys. The gate calls it only for recorded slots, verifies each signature, and never
// calls it concurrently.
type Signer interface {
	// Keys returns the public keys it can sign with, EOS... or PUB_K1_.... The list may grow.
	Keys() []string
	// Sign signs a digest with one of Keys and returns SIG_K1_.... It returns when ctx ends.
	Sign(ctx context.Context, digest [32]byte, key string) (string, error)
}

// Errors returned by signers.
var (
	ErrKeyFile    = errors.New("key file")
	ErrUnknownKey = errors.New("the signer does not hold this key")
)

// FileSigner keeps the private keys of a key file in memory.
type FileSigner struct {
	names []string
	keys  map[string]*k1.PrivateKey
}

// NewFileSigner creates a signer with the keys of a key file (ReadKeys).
func NewFileSigner(path string) (*FileSigner, error) {
	keys, err := ReadKeys(path)
	if err != nil {
		return nil, err
	}
	s := &FileSigner{keys: map[string]*k1.PrivateKey{}}
	for _, key := range keys {
		name := key.Public().String()
		if s.keys[name] == nil {
			s.names = append(s.names, name)
		}
		s.keys[name] = key
	}
	return s, nil
}

// ReadKeys reads a key file in the format of ParseKeys. The file must belong to the manager's user or root, and
// pass fsutil.CheckPrivate.
func ReadKeys(path string) ([]*k1.PrivateKey, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // opening a pipe would block
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrKeyFile, err)
	}
	defer func() { _ = f.Close() }()
	info, err := f.Stat() // stat the open file, since the path may have changed
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrKeyFile, err)
	}
	if err := checkKeyFile(path, info); err != nil {
		return nil, err
	}
	text := make([]byte, info.Size())
	defer clear(text)
	if _, err := io.ReadFull(f, text); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrKeyFile, err)
	}
	keys, err := ParseKeys(text)
	if err != nil {
		return nil, fmt.Errorf("%w %s: %w", ErrKeyFile, path, err)
	}
	return keys, nil
}

func checkKeyFile(path string, info fs.FileInfo) error {
	if !info.Mode().IsRegular() || info.Size() > 64<<10 {
		return fmt.Errorf("%w %s: not a regular file of at most 64 KiB", ErrKeyFile, path)
	}
	if fsutil.CheckPrivate(path, info) != nil {
		return fmt.Errorf("%w %s: mode %04o lets others read or change it; run: chmod 600 %s",
			ErrKeyFile, path, info.Mode().Perm(), hint.Quote(path))
	}
	if st, ok := info.Sys().(*syscall.Stat_t); ok && st.Uid != 0 && int(st.Uid) != os.Geteuid() {
		return fmt.Errorf("%w %s: it belongs to user %d, not to this process's user %d; run: chown %d %s",
			ErrKeyFile, path, st.Uid, os.Geteuid(), os.Geteuid(), hint.Quote(path))
	}
	return nil
}

// Keys returns the public keys (EOS...) in file order.
func (s *FileSigner) Keys() []string { return append([]string(nil), s.names...) }

// Sign takes about 0.1 ms and ignores ctx.
func (s *FileSigner) Sign(_ context.Context, digest [32]byte, key string) (string, error) {
	k := s.keys[key]
	if k == nil {
		return "", fmt.Errorf("%w: %s", ErrUnknownKey, key)
	}
	return k.Sign(digest).String(), nil
}
