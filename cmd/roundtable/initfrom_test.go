package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/cmd/roundtable/exit"
	"roundtable/fsm"
	"roundtable/internal/security"
)

// TestInitFrom: --from copies a home once, from a directory of links like a mounted Kubernetes Secret. A rerun does not
// undo the manager's changes.
func TestInitFrom(t *testing.T) {
	dir := t.TempDir()
	mustRun(t, "init", "--dir", dir, "--members", "m1,m2", "--cluster", "demo", "--producers", "bp", "--demo-chain",
		"--token-dir", filepath.Join(dir, "tokens"))
	seed := t.TempDir()
	must(t, os.Rename(filepath.Join(dir, "m1"), filepath.Join(seed, "..data")))
	for _, name := range []string{"tls", "keys", "genesis.json", "tokens.json", "found"} {
		must(t, os.Symlink(filepath.Join("..data", name), filepath.Join(seed, name)))
	}
	home := filepath.Join(t.TempDir(), "home")
	mustRun(t, "init", "--home", home, "--from", seed)
	for _, name := range []string{"tls/ca.pem", "tls/ca.key", "tls/cert.pem", "tls/key.pem", "tls/gossip.key", "keys",
		"genesis.json", "tokens.json", "found"} {
		if readFile(t, filepath.Join(home, name)) != readFile(t, filepath.Join(seed, name)) {
			t.Errorf("%s is not the same", name)
		}
		if info, err := os.Stat(filepath.Join(home, name)); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: %v %v", name, info.Mode(), err)
		}
	}
	// As the founder does when the tokens are in the state.
	must(t, os.Remove(filepath.Join(home, "tokens.json")))
	if out := mustRun(t, "init", "--home", home, "--from", seed); !strings.Contains(out, "nothing to do") {
		t.Errorf("again: %s", out)
	}
	if _, err := os.Stat(filepath.Join(home, "tokens.json")); err == nil {
		t.Error("the first tokens are back")
	}
}

// TestInitFromResumes: a copy that was interrupted is completed.
func TestInitFromResumes(t *testing.T) {
	dir := t.TempDir()
	mustRun(t, "init", "--dir", dir, "--members", "m1,m2", "--cluster", "demo", "--producers", "bp", "--demo-chain",
		"--token-dir", filepath.Join(dir, "tokens"))
	seed, home := filepath.Join(dir, "m2"), t.TempDir()
	must(t, os.WriteFile(filepath.Join(home, "keys"), []byte("half"), 0o600))
	mustRun(t, "init", "--home", home, "--from", seed)
	if _, err := os.Lstat(filepath.Join(home, "current")); err == nil {
		t.Error("the link to a version was copied")
	}
	for _, name := range []string{"keys", "tls/key.pem", "config.toml"} {
		if readFile(t, filepath.Join(home, name)) != readFile(t, filepath.Join(seed, name)) {
			t.Errorf("%s is not the same", name)
		}
	}
}

func TestInitFromBadInput(t *testing.T) {
	empty := t.TempDir()
	for name, c := range map[string]struct {
		args []string
		code int
		want string
	}{
		"no home":       {[]string{"--from", empty}, exit.Usage, "only with --home"},
		"two things":    {[]string{"--from", empty, "--home", "x", "--id", "m1"}, exit.Usage, "only with --home"},
		"nothing there": {[]string{"--from", empty, "--home", filepath.Join(empty, "home")}, exit.Failed, "no member's home"},
		"no such folder": {[]string{"--from", filepath.Join(empty, "none"), "--home", filepath.Join(empty, "home")},
			exit.Failed, "no such file"},
		"scraper without --dir": {[]string{"--home", filepath.Join(empty, "home"), "--id", "m1", "--cluster", "c",
			"--producers", "bp", "--advertise", "h", "--scraper-dir", empty}, exit.Usage, "require --dir"},
	} {
		t.Run(name, func(t *testing.T) {
			if code, _, errs := command(append([]string{"init"}, c.args...)...); code != c.code || !strings.Contains(errs, c.want) {
				t.Errorf("exit code %d, not %d:\n%s", code, c.code, errs)
			}
			if _, err := os.Stat(filepath.Join(empty, "home")); err == nil {
				t.Error("it made a home")
			}
		})
	}
}

// TestScraper: Prometheus gets the CA and a read token, which is stored nowhere else.
func TestScraper(t *testing.T) {
	dir, scraper := t.TempDir(), t.TempDir()
	args := []string{"init", "--dir", dir, "--members", "m1,m2", "--cluster", "demo", "--producers", "bp", "--demo-chain",
		"--scraper-dir", scraper}
	out := mustRun(t, args...)
	token := strings.TrimSpace(readFile(t, filepath.Join(scraper, "token")))
	if readFile(t, filepath.Join(scraper, "ca.pem")) != readFile(t, filepath.Join(dir, "m1/tls/ca.pem")) {
		t.Error("the CA is not the cluster's")
	}
	if strings.Contains(out, token) {
		t.Error("the token is shown")
	}
	var kept []fsm.Token
	must(t, json.Unmarshal([]byte(readFile(t, filepath.Join(dir, "m1/tokens.json"))), &kept))
	found := 0
	for _, k := range kept {
		if k.Hash == security.HashToken(token) && k.Role == fsm.RoleRead && k.Name == "prometheus" {
			found++
		}
	}
	if found != 1 || len(kept) != 4 {
		t.Errorf("kept are %+v", kept)
	}
	mustRun(t, args...)
	if strings.TrimSpace(readFile(t, filepath.Join(scraper, "token"))) != token {
		t.Error("a second run made another token, which the cluster does not know")
	}
}
