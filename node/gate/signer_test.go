package gate

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"roundtable/chain/k1"
)

func TestFileSigner(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keys")
	write := func(text string, mode os.FileMode) {
		t.Helper()
		_ = os.Remove(path)
		if err := os.WriteFile(path, []byte(text), mode); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(path, mode); err != nil {
			t.Fatal(err)
		}
	}
	write("# the key\n\n "+devPrivate+" \n"+secondWIF, 0o400)
	s, err := NewFileSigner(path)
	if err != nil {
		t.Fatal(err)
	}
	if len(s.Keys()) != 2 || s.Keys()[0] != devPublic {
		t.Fatalf("keys %v", s.Keys())
	}
	text, err := s.Sign(context.Background(), digestOf("d"), devPublic)
	if err != nil {
		t.Fatal(err)
	}
	if sig, err := k1.ParseSignature(text); err != nil || sig.String() != text {
		t.Fatalf("got %v, %v; want the signature %s to parse and print unchanged", sig, err, text)
	}
	if _, err := s.Sign(context.Background(), digestOf("d"), "EOSx"); !errors.Is(err, ErrUnknownKey) {
		t.Errorf("an unknown key: %v", err)
	}
	for name, c := range map[string]struct {
		text string
		mode os.FileMode
		hint string
	}{
		"group may read":  {devPrivate, 0o640, "chmod 600"},
		"others may read": {devPrivate, 0o604, "chmod 600"},
		"empty":           {"", 0o600, "no key"},
		"only comments":   {"# x\n", 0o600, "no key"},
		"no key":          {devPrivate + "\nhello\n", 0o600, "line 2"},
		"a public key":    {devPublic, 0o600, "only public keys"},
	} {
		write(c.text, c.mode)
		_, err := NewFileSigner(path)
		if !errors.Is(err, ErrKeyFile) || !strings.Contains(err.Error(), c.hint) || strings.Contains(err.Error(), devPrivate) {
			t.Errorf("%s: got %v, want ErrKeyFile that mentions %q and hides the key", name, err, c.hint)
		}
	}
	if _, err := NewFileSigner(filepath.Dir(path)); !errors.Is(err, ErrKeyFile) {
		t.Errorf("a directory: %v", err)
	}
	if _, err := NewFileSigner(path + "x"); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("no file: %v", err)
	}
}

// TestKeyFileForms: common forms of key files are accepted, or the error names the problem; no error contains a private key.
func TestKeyFileForms(t *testing.T) {
	modern := newKeys(t, devPrivate).keys[devPublic].Public().Modern()
	second := newKeys(t, secondWIF).names[0]
	for name, c := range map[string]struct{ text, want string }{
		"from cleos":           {"Private key: " + devPrivate + "\nPublic key: " + devPublic + "\n", ""},
		"two from cleos":       {"Private key: " + secondWIF + "\nPublic key: " + second + "\nPrivate key: " + devPrivate + "\nPublic key: " + modern + "\n", ""},
		"with a comment":       {devPrivate + "  # bp, since May", ""},
		"in quotes":            {"\"" + devPrivate + "\"\r\n", ""},
		"a provider's value":   {devPublic + "=KEY:" + devPrivate, ""},
		"a provider's line":    {"signature-provider = " + modern + "=KEY:" + devPrivate, ""},
		"an old config's line": {"private-key = [\"" + devPublic + "\",\"" + devPrivate + "\"]", ""},
		"with a mark":          {"\xef\xbb\xbf" + devPrivate, ""},
		"from Notepad":         {"\xff\xfe" + strings.Join(strings.Split(devPrivate, ""), "\x00") + "\x00\r\x00\n\x00", ""},
		"another's public key": {second + "=KEY:" + devPrivate, "line 1: the public key does not match the private key beside it, whose public key is " + devPublic},
		"another's below":      {"Private key: " + devPrivate + "\nPublic key: " + second, "line 2: no private key in the file belongs"},
		"two on a line":        {devPrivate + " " + secondWIF, "line 1: two private keys"},
		"a finalizer key":      {"PUB_BLS_x=KEY:PVT_BLS_y", "config template"},
		"of another curve":     {"PVT_R1_x", "line 1: not a K1 private key"},
		"with an address":      {devPublic + "=KEOSD:http://127.0.0.1:6666", "line 1: not a K1 private key"},
		"cut off":              {devPrivate[:50], "line 1: not a K1 private key"},
		"UTF-16 without mark":  {strings.Join(strings.Split(devPrivate, ""), "\x00") + "\x00", "UTF-8"},
	} {
		keys, err := ParseKeys([]byte(c.text))
		switch {
		case c.want == "" && (err != nil || keys[len(keys)-1].Public().String() != devPublic):
			t.Errorf("%s: got %d keys and error %v, want the last key to be %s", name, len(keys), err, devPublic)
		case c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)):
			t.Errorf("%s: %v, want %s", name, err, c.want)
		case err != nil && (strings.Contains(err.Error(), devPrivate[:20]) || strings.Contains(err.Error(), secondWIF)):
			t.Errorf("%s: the error shows a key", name)
		}
	}
}

func TestAKeyFileThatIsAPipeIsRefusedWithoutWaiting(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keys")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() {
		_, err := ReadKeys(path)
		done <- err
	}()
	select {
	case err := <-done:
		if !errors.Is(err, ErrKeyFile) {
			t.Errorf("got %v, want %v", err, ErrKeyFile)
		}
	case <-time.After(10 * time.Second):
		t.Errorf("got no answer, want %v", ErrKeyFile)
	}
}
