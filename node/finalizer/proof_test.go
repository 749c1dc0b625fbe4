package finalizer

import (
	"crypto/rand"
	"errors"
	"maps"
	"path/filepath"
	"testing"

	"roundtable/test/kit"
)

func TestProofsOfGeneratedAndBroughtKeys(t *testing.T) {
	home := t.TempDir()
	brought, err := GenerateKey(rand.Reader)
	if err := errors.Join(err, Generate(home)); err != nil {
		t.Fatal(err)
	}
	template := filepath.Join(home, "nodeos.ini")
	kit.WriteFile(t, template, brought.Provider()+"\n# PVT_BLS_example\n")
	own, _ := Generated(home)
	want := map[string]string{own.Key: own.Proof, brought.Public: brought.Proof}
	if got := Proofs(home, template); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
