package finalizerkey

import (
	"crypto/rand"
	"errors"
	"maps"
	"path/filepath"
	"testing"

	"roundtable/internal/antelope/blskey"
	"roundtable/test/files"
)

func TestProofsOfGeneratedAndBroughtKeys(t *testing.T) {
	home := t.TempDir()
	brought, err := blskey.Generate(rand.Reader)
	if err := errors.Join(err, Generate(home)); err != nil {
		t.Fatal(err)
	}
	template := filepath.Join(home, "nodeos.ini")
	files.Write(t, template, brought.Provider()+"\n# PVT_BLS_example\n")
	own, _ := Generated(home)
	want := map[string]string{own.Key: own.Proof, brought.Public: brought.Proof}
	if got := Proofs(home, template); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
