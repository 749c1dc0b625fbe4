package local

import (
	"crypto/rand"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"roundtable/chain/k1"
)

func newKey(t *testing.T) *k1.PrivateKey {
	t.Helper()
	key, err := k1.Generate(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// keyFileRig is a key file with its signer.
type keyFileRig struct {
	*keyFile
	t    *testing.T
	file string
}

func newKeyFileRig(t *testing.T, keys ...*k1.PrivateKey) *keyFileRig {
	t.Helper()
	r := &keyFileRig{t: t, file: filepath.Join(t.TempDir(), "keys")}
	r.write(keys...)
	r.restart()
	return r
}

func (r *keyFileRig) write(keys ...*k1.PrivateKey) {
	r.t.Helper()
	text := ""
	for _, key := range keys {
		text += key.Export() + "\n"
	}
	if err := os.WriteFile(r.file, []byte(text), 0o600); err != nil {
		r.t.Fatal(err)
	}
}

func (r *keyFileRig) restart() {
	r.t.Helper()
	var err error
	if r.keyFile, err = openKeyFile(r.file, "m1", slog.New(slog.DiscardHandler)); err != nil {
		r.t.Fatal(err)
	}
}

func (r *keyFileRig) signsWith(keys ...*k1.PrivateKey) {
	r.t.Helper()
	var want []string
	for _, key := range keys {
		want = append(want, key.Public().String())
		if _, err := r.Sign(r.t.Context(), [32]byte{1}, key.Public().String()); err != nil {
			r.t.Error(err)
		}
	}
	if got := r.Keys(); !slices.Equal(got, want) {
		r.t.Errorf("keys %q, want %q", got, want)
	}
}

func noKey(string) bool { return false }

func TestARemovedKeyStaysWhileItIsNeeded(t *testing.T) {
	old, next := newKey(t), newKey(t)
	r := newKeyFileRig(t, old)
	r.write(next)
	r.reload(anyKey)
	r.signsWith(next, old)
	r.restart()
	r.signsWith(next, old)
	if got := r.ring.Load().retained; !slices.Equal(got, []string{old.Public().String()}) {
		t.Errorf("retained: %q", got)
	}

	r.reload(noKey)
	r.signsWith(next)
	if _, err := r.Sign(t.Context(), [32]byte{1}, old.Public().String()); err == nil {
		t.Error("it signs with the dropped key")
	}
	if _, err := os.Stat(r.copyPath); !os.IsNotExist(err) {
		t.Errorf("the copy of the dropped key: %v", err)
	}
}

func TestAKeyThatIsPutBackIsNoLongerRetained(t *testing.T) {
	old, next := newKey(t), newKey(t)
	r := newKeyFileRig(t, old, next)
	r.write(next)
	r.reload(anyKey)
	r.write(old, next)
	r.restart()
	r.reload(anyKey)
	r.signsWith(old, next)
	if _, err := os.Stat(r.copyPath); !os.IsNotExist(err) || len(r.ring.Load().retained) > 0 {
		t.Errorf("copy: %v, retained: %q", err, r.ring.Load().retained)
	}
}

func TestAnUnusableKeyFileChangesNoKey(t *testing.T) {
	key := newKey(t)
	for want, spoil := range map[string]func(path string) error{
		"no such file": os.Remove,
		"no key in it": func(path string) error { return os.Truncate(path, 0) },
		"line 1":       func(path string) error { return os.Truncate(path, 30) },
		"chmod 600":    func(path string) error { return os.Chmod(path, 0o644) },
	} {
		r := newKeyFileRig(t, key)
		if err := spoil(r.file); err != nil {
			t.Fatal(err)
		}
		r.reload(noKey)
		r.reload(noKey)
		r.signsWith(key)
		if got := r.ring.Load().problem; !strings.Contains(got, want) || strings.Contains(got, key.Export()[:20]) {
			t.Errorf("problem %q, want %q", got, want)
		}
		_ = os.Remove(r.file)
		r.write(key)
		if r.reload(noKey); r.ring.Load().problem != "" {
			t.Errorf("after the repair: %s", r.ring.Load().problem)
		}
	}
}

func TestACopyThatCannotBeSavedIsReported(t *testing.T) {
	old, next := newKey(t), newKey(t)
	r := newKeyFileRig(t, old)
	if err := os.Mkdir(r.copyPath, 0o700); err != nil {
		t.Fatal(err)
	}
	r.write(next)
	r.reload(anyKey)
	r.signsWith(next, old)
	if got := r.ring.Load().problem; !strings.Contains(got, "a restart would lose") {
		t.Errorf("problem %q", got)
	}
}
