package local

import (
	"context"
	"crypto/rand"
	"log/slog"
	"strings"
	"testing"
	"time"

	"roundtable/chain/k1"
	"roundtable/config"
	"roundtable/test/fakes"
	"roundtable/test/kit"
)

// TestRemoteSigner: a signer that is away when the manager starts is waited for. Later one timeout does not make the member unfit,
// a few do, as does one definite refusal, and the first answer ends that.
func TestRemoteSigner(t *testing.T) {
	key, err := k1.Generate(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	k := fakes.NewKeosd(t, kit.LoopbackAddress(t))
	k.Import("bp", key)
	c := config.Default()
	c.Signer.Kind, c.Signer.URL, c.Signer.Timeout = "keosd", strings.Replace(k.URL, "http://", "http://u:secret@", 1), config.Duration(time.Minute)
	n := &Node{cfg: c, log: slog.New(slog.DiscardHandler)}
	signer, err := n.openSigner(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	problem := func(want string) {
		t.Helper()
		if got := n.SignerProblem(); !strings.Contains(got, want) || (got == "") != (want == "") || strings.Contains(got, "secret") {
			t.Fatalf("%q, want %q", got, want)
		}
	}
	problem(k.URL)
	if keys, remote := n.RemoteKeys(); len(keys) > 0 || !remote {
		t.Fatalf("%q %v", keys, remote)
	}
	k.Start()
	k.Unlock("bp")
	n.refreshSigner(t.Context())
	problem("")
	if keys := signer.Keys(); len(keys) != 1 || keys[0] != key.Public().String() {
		t.Fatalf("%q", keys)
	}
	for range 2 {
		k.Lock("bp")
		n.refreshSigner(t.Context())
		problem("cleos wallet unlock")
		k.Unlock("bp")
		n.refreshSigner(t.Context())
		problem("")
	}
	for range maxSignerFailures - 1 {
		n.updateSignerState(context.DeadlineExceeded)
		problem("")
	}
	n.updateSignerState(context.DeadlineExceeded)
	problem("deadline")
	n.refreshSigner(t.Context())

	for remedy, fail := range map[string]func(){"unlock the wallet": func() { k.Lock("bp") }, "start it": k.Stop} {
		problem("")
		fail()
		if _, err := signer.Sign(t.Context(), [32]byte{1}, key.Public().String()); err == nil {
			t.Fatal("it signed")
		}
		problem(remedy) // without waiting for the next poll
		k.Stop()
		k.Start()
		k.Unlock("bp")
		n.refreshSigner(t.Context())
	}
}
