package memo

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestAFileIsReadAgainOnlyWhenItHasChanged(t *testing.T) {
	changes := map[string]func(path string) error{
		"in place": func(path string) error { return os.WriteFile(path, []byte("new"), 0o600) },
		"with its old time": func(path string) error {
			old, err := os.Stat(path)
			if err != nil {
				return err
			}
			return errors.Join(os.WriteFile(path, []byte("new"), 0o600), os.Chtimes(path, old.ModTime(), old.ModTime()))
		},
		"by a link to an old file": func(path string) error {
			return errors.Join(os.Remove(path), os.Symlink(path+".other", path))
		},
	}
	dir := t.TempDir()
	for name := range changes {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte("old"), 0o600))
		must(t, os.WriteFile(filepath.Join(dir, name+".other"), []byte("new"), 0o600))
	}
	time.Sleep(SettleTime + 50*time.Millisecond)
	reads := map[string]int{}
	read := PerFile(func(path string) ([]byte, error) {
		reads[path]++
		return os.ReadFile(path)
	})
	for name, change := range changes {
		path := filepath.Join(dir, name)
		for range 100 {
			_, _ = read(path)
		}
		if reads[path] != 1 {
			t.Errorf("%s: got %d reads of the unchanged file, want 1", name, reads[path])
		}
		must(t, change(path))
		if got, err := read(path); string(got) != "new" {
			t.Errorf("%s: got %q, %v, want the new text", name, got, err)
		}
	}
}

func TestQuickChangesAreAllSeen(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	read := PerFile(os.ReadFile)
	for i := range byte(200) {
		must(t, os.WriteFile(path, []byte{i}, 0o600))
		if got, err := read(path); err != nil || got[0] != i {
			t.Fatalf("got %v, %v, want [%d]", got, err, i)
		}
	}
}

func TestAnErrorIsNotKept(t *testing.T) {
	calls := 0
	read := PerFile(func(string) (int, error) {
		calls++
		if calls == 1 {
			return 0, errors.New("too many open files")
		}
		return calls, nil
	})
	missing := filepath.Join(t.TempDir(), "missing")
	for i, want := range []int{0, 2, 2} {
		if got, _ := read(missing); got != want {
			t.Errorf("call %d: got %d, want %d", i+1, got, want)
		}
	}
}

func TestAFunctionRunsOnceForEachChangeOfItsArgument(t *testing.T) {
	calls := 0
	length := Func(func(text string) int {
		calls++
		return len(text)
	})
	for _, text := range []string{"", "", "abc", "abc", ""} {
		if got := length(text); got != len(text) {
			t.Errorf("%q: got %d, want %d", text, got, len(text))
		}
	}
	if calls != 3 {
		t.Errorf("got %d calls, want 3", calls)
	}
}
