package durable

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

type record struct {
	Name  string `json:"name"`
	Count int    `json:"count"`
}

func TestASavedRecordIsLoaded(t *testing.T) {
	path := filepath.Join(t.TempDir(), "new", "record.json")
	if got, found, err := Load[record](path); got != (record{}) || found || err != nil {
		t.Errorf("a missing file: got %v, %t, %v, want nothing", got, found, err)
	}
	want := record{Name: "a", Count: 2}
	if err := Save(path, want); err != nil {
		t.Fatal(err)
	}
	if err := Save(path, func() {}); err == nil {
		t.Error("a function was saved")
	}
	if got, found, err := Load[record](path); got != want || !found || err != nil {
		t.Errorf("got %v, %t, %v, want %v", got, found, err, want)
	}
	if info, err := os.Stat(path); err != nil || info.Mode() != 0o600 {
		t.Errorf("got %v, %v, want mode 0600", info, err)
	}
}

func TestNoPartOfADamagedRecordIsLoaded(t *testing.T) {
	path := filepath.Join(t.TempDir(), "record.json")
	for _, text := range []string{"", `{"name":"a"`, `{"name":"a","count":"two"}`} {
		if err := Write(path, []byte(text)); err != nil {
			t.Fatal(err)
		}
		got, found, err := Load[record](path)
		if got != (record{}) || found || !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), path) {
			t.Errorf("%q: got %v, %t, %v, want only an error that names the file", text, got, found, err)
		}
	}
}

func TestAnUnreadableRecordIsNeitherMissingNorDamaged(t *testing.T) {
	if _, found, err := Load[record](t.TempDir()); found || err == nil || errors.Is(err, ErrDamaged) {
		t.Errorf("got %t, %v, want the error of reading a folder", found, err)
	}
}
