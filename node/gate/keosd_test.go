package gate

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/test/fakes"
	"roundtable/test/kit"
)

// newKeosd starts a keosd whose wallet "bp" has the development key, and one of another curve.
func newKeosd(t testing.TB, address string) *fakes.Keosd {
	t.Helper()
	s := fakes.NewKeosd(t, address)
	s.Import("bp", newKeys(t, devPrivate).keys[devPublic])
	s.Create("bp", "PUB_R1_6FPFZqw5ahYrR9jD96yDbbDNTdKtNqRbze6oTDLntrsANgQKZu")
	s.Start()
	return s
}

func TestAWalletMayHoldThousandsOfKeys(t *testing.T) {
	wallet := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(slices.Repeat([]string{devPublic}, 3000))
	}))
	defer wallet.Close()
	s, err := NewKeosdSigner(t.Context(), wallet.URL, time.Minute)
	if err != nil {
		t.Fatalf("got %v, want a signer", err)
	}
	if got := s.Keys(); !slices.Equal(got, []string{devPublic}) {
		t.Errorf("got the keys %q, want only %s", got, devPublic)
	}
}

// TestKeosdSigner: the gate signs with the keys of a keosd, over TCP and a unix socket, while its wallet is unlocked.
func TestKeosdSigner(t *testing.T) {
	for name, address := range map[string]string{"http": kit.LoopbackAddress(t), "unix": filepath.Join(t.TempDir(), "k.sock")} {
		t.Run(name, func(t *testing.T) {
			k := newKeosd(t, address)
			s, err := NewKeosdSigner(t.Context(), k.URL+keosdSignPath, time.Minute) // the path is that of an old signature-provider line
			if err != nil {
				t.Fatal(err)
			}
			if got := s.Keys(); !slices.Equal(got, []string{devPublic}) {
				t.Fatalf("keys %q", got)
			}
			g := newGate(t, func(c *Config) { c.Signer = s })
			n := openNode(t, g)
			g.Permit(Permit{1, base, base + 9})
			slot := base
			signs := func(want string, key ...string) {
				t.Helper()
				slot++
				n.announce(uint32(slot-base), slot)
				if got := n.ask(slot.String(), key...); got != want {
					t.Fatalf("%q, want %q", got, want)
				}
			}
			signs("")
			k.Lock("bp")
			signs(ReasonSignerError)
			if _, err := NewKeosdSigner(t.Context(), k.URL, time.Minute); !errors.Is(err, ErrKeosd) || !strings.Contains(err.Error(), "wallet_locked_exception; unlock its wallet: cleos wallet unlock") {
				t.Fatalf("a locked wallet: %v", err)
			}
			k.Unlock("bp")
			signs("")

			second := newKeys(t, secondWIF)
			k.Import("other", second.keys[second.names[0]])
			signs(ReasonWrongKey, second.names[0])
			if err := s.Refresh(t.Context()); err != nil {
				t.Fatal(err)
			}
			signs("", second.names[0])
			k.Lock("other")
			if _, err := s.Sign(t.Context(), digestOf("d"), second.names[0]); !errors.Is(err, ErrKeosd) || !strings.Contains(err.Error(), "unlock the wallet that has the key") {
				t.Fatalf("a key in a locked wallet: %v", err)
			}
		})
	}
}

// TestKeosdStaysUnlocked: a keosd locks its wallets at the first request after its unlock-timeout. A standby signs nothing for days, so its
// first signature after a failover would fail without Refresh.
func TestKeosdStaysUnlocked(t *testing.T) {
	k := newKeosd(t, kit.LoopbackAddress(t))
	s, err := NewKeosdSigner(t.Context(), k.URL, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	k.SetTimeout(15 * time.Minute)
	for range 3 {
		k.Pass(10 * time.Minute)
		if err := s.Refresh(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := s.Sign(t.Context(), digestOf("d"), devPublic); err != nil {
		t.Fatal(err)
	}
	k.Pass(15 * time.Minute)
	if _, err := s.Sign(t.Context(), digestOf("d"), devPublic); err == nil {
		t.Fatal("the stand-in does not lock its wallets")
	}
	if err := s.Refresh(t.Context()); err == nil || !slices.Equal(s.Keys(), []string{devPublic}) {
		t.Errorf("%v, keys %q: those of a locked wallet are not forgotten", err, s.Keys())
	}
}

// TestKeosdErrors: each error names the address and the next step, without a password.
func TestKeosdErrors(t *testing.T) {
	down, empty, other := kit.LoopbackAddress(t), fakes.NewKeosd(t, kit.LoopbackAddress(t)), fakes.NewKeosd(t, kit.LoopbackAddress(t))
	empty.Start()
	other.Create("se", "PUB_R1_6FPFZqw5ahYrR9jD96yDbbDNTdKtNqRbze6oTDLntrsANgQKZu")
	other.Start()
	host := func(s *fakes.Keosd) string { return strings.TrimPrefix(s.URL, "http://") }
	for address, want := range map[string]string{
		"": "must be http://", "http://u:secret@%zz": "is not a URL", "http://u:secret@host/path": "must be http://", "unix://host/x": "must be http://",
		"ftp://u:secret@host":             "must be http://",
		"http://u:secret@" + down:         "http://" + down + ": dial tcp " + down + ": connect: connection refused; start it, or correct signer.url",
		"unix:///nowhere.sock":            "unix:///nowhere.sock: dial unix /nowhere.sock: connect: no such file or directory; start it",
		"http://u:secret@" + host(empty):  "wallet_not_available_exception; open and unlock its wallet",
		"http://u:secret@" + host(other):  "hold no K1 key; import the producer's",
		"https://u:secret@" + host(empty): "start it, or correct signer.url",
	} {
		if _, err := NewKeosdSigner(t.Context(), address, time.Minute); !errors.Is(err, ErrKeosd) || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: %v, want %q", address, err, want)
		}
	}
}

func TestSlowKeosd(t *testing.T) {
	k := newKeosd(t, kit.LoopbackAddress(t))
	s, err := OpenKeosd(k.URL, 20*time.Millisecond)
	if err != nil {
		t.Fatal(err)
	}
	k.Slow(time.Minute)
	if _, err := s.Sign(t.Context(), digestOf("d"), devPublic); !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "no answer within 20ms") {
		t.Fatalf("got %v, want a deadline error that says there was no answer within 20ms", err)
	}
}

// BenchmarkKeosdSign is BenchmarkGateSign with a key in another process' place: the difference is what forwarding costs.
func BenchmarkKeosdSign(b *testing.B) {
	for name, address := range map[string]string{"http": kit.LoopbackAddress(b), "unix": filepath.Join(b.TempDir(), "k.sock")} {
		b.Run(name, func(b *testing.B) {
			s, err := NewKeosdSigner(b.Context(), newKeosd(b, address).URL, time.Minute)
			if err != nil {
				b.Fatal(err)
			}
			benchmarkSign(b, s)
		})
	}
}

// TestKeosdRefusesTheHost: keosd answers 400 to a Host that is not its own address, and logs nothing.
func TestKeosdRefusesTheHost(t *testing.T) {
	k := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadRequest) }))
	defer k.Close()
	if _, err := NewKeosdSigner(t.Context(), k.URL, time.Minute); err == nil || !strings.Contains(err.Error(), "http-alias") {
		t.Errorf("got %v, want an error that mentions http-alias", err)
	}
}
