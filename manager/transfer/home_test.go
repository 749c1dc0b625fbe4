package transfer

import (
	"os"
	"path/filepath"
	"testing"

	"roundtable/config"
)

func TestARetainedKeyIsRecognizedInAHomeWithBrackets(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "home[1]")
	key := []byte(newKey(t))
	check(t, os.Mkdir(dir, 0o700))
	check(t, os.WriteFile(filepath.Join(dir, "keys.retained-m1"), key, 0o600))
	keys := readHostKeys(&config.Config{Manager: config.Manager{Home: dir}})
	if got, want := keys.find(key), "a block-signing key"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestASigningKeyIsRecognizedAfterAnEscapedLineBreak(t *testing.T) {
	const key = "5KQwrPbwdL6PhXujxW37FSSQZ1JiwsST4cqQzDeyXtP79zkvFD3" // nodeos' public development key
	dir := t.TempDir()
	check(t, os.WriteFile(filepath.Join(dir, "keys"), []byte(key), 0o600))
	keys := readHostKeys(&config.Config{Manager: config.Manager{Home: dir}})
	if got, want := keys.find([]byte(`printf 'default\n`+key+`\n'`)), "a block-signing key"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
