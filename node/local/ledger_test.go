package local

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/node/gate"
)

type cannedSigner struct{ err error }

func (cannedSigner) Keys() []string { return []string{"EOS5"} }

func (c cannedSigner) Sign(context.Context, [32]byte, string) (string, error) {
	return "SIG_K1_x", c.err
}

func TestLedger(t *testing.T) {
	path := filepath.Join(t.TempDir(), "ledger.jsonl")
	if l, err := openLedger(cannedSigner{}, "m1"); l != nil || err != nil {
		t.Fatalf("without being asked for: %v, %v", l, err)
	}
	t.Setenv(EnvLedger, path)
	l, err := openLedger(cannedSigner{}, "m1")
	if err != nil {
		t.Fatal(err)
	}
	l.last = func() gate.Signed { return gate.Signed{Slot: 7, Num: 5, Digest: "ab"} }
	if s, err := l.Sign(t.Context(), [32]byte{}, "EOS5"); s != "SIG_K1_x" || err != nil {
		t.Errorf("%q, %v", s, err)
	}
	text, err := os.ReadFile(path)
	if err != nil || strings.Count(string(text), "\n") != 1 || !strings.Contains(string(text), `"signature":"SIG_K1_x"`) || !strings.Contains(string(text), `"slot":7`) {
		t.Errorf("%s, %v", text, err)
	}
	l.Signer = cannedSigner{errors.New("no key")}
	if _, err := l.Sign(t.Context(), [32]byte{}, "EOS5"); err == nil {
		t.Error("the signer's error is lost")
	}
	l.Signer = cannedSigner{}
	if err := l.file.Close(); err != nil {
		t.Fatal(err)
	}
	if s, err := l.Sign(t.Context(), [32]byte{}, "EOS5"); s != "" || err == nil {
		t.Errorf("a signature %q that is in no ledger, %v", s, err)
	}
	if again, _ := os.ReadFile(path); string(again) != string(text) {
		t.Errorf("%s", again)
	}
}
