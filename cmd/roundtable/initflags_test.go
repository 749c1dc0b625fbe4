package main

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"roundtable/cmd/roundtable/exit"
	"roundtable/config"
)

// TestInitReadyToStart: with its files in the home, a member needs no edit, and init asks for none.
func TestInitReadyToStart(t *testing.T) {
	cluster := newJoinServer(t)
	for name, tc := range map[string]struct{ args, peers []string }{
		"founder": {[]string{"--id", "m1", "--cluster", "c", "--producers", "bp"}, []string{"h2:9876", "h1:9876"}},
		"joiner":  {[]string{"--join", cluster.join.Text()}, []string{"h1:9876", "h2:9876"}}, // h1 is also a member
	} {
		t.Run(name, func(t *testing.T) {
			home := t.TempDir()
			t.Chdir(home)
			writeFile(t, filepath.Join(home, "keys"), producerKey)
			writeFile(t, filepath.Join(home, "my.ini"), "chain-state-db-size-mb = 2048\n")
			writeFile(t, filepath.Join(home, "snapshot.bin"), "snapshot")
			out := mustRun(t, append([]string{"init", "--home", home, "--advertise", "h", "--nodeos", "/bin/true",
				"--config-template", "my.ini", "--snapshot", "snapshot.bin", "--peers", "h2:9876,h1:9876", "--nofailover"},
				tc.args...)...)
			c, err := config.Load(filepath.Join(home, "config.toml"), nil, nil)
			must(t, err)
			if c.Node.ConfigTemplate != filepath.Join(home, "my.ini") || c.Bootstrap.Snapshot != filepath.Join(home, "snapshot.bin") ||
				!slices.Equal(c.Node.Peers, tc.peers) || !c.Manager.NoFailover {
				t.Errorf("%+v", c)
			}
			for _, done := range []string{"private key", "[bootstrap]", "node.peers"} {
				if strings.Contains(out, done) {
					t.Errorf("it still asks for %s:\n%s", done, out)
				}
			}
		})
	}
}

func TestInitBadStartFlags(t *testing.T) {
	missing := filepath.Join(t.TempDir(), "missing")
	for _, tc := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"--config-template", missing}, exit.Usage, "--config-template: cannot read " + missing},
		{[]string{"--snapshot", missing}, exit.Usage, "--snapshot: no such file"},
		{[]string{"--snapshot", t.TempDir()}, exit.Usage, "is not a file"},
		{[]string{"--snapshot", "http://example.org/snapshot.bin"}, exit.Failed, "https://"},
		{[]string{"--peers", "bp2.example.org"}, exit.Failed, "host:port"},
		{[]string{"--witness", "--peers", "h:9876"}, exit.Usage, "a witness has no node"},
		{[]string{"--reader", "--nofailover"}, exit.Usage, "never produces"},
	} {
		home := t.TempDir()
		founder := []string{"init", "--home", home, "--id", "m1", "--cluster", "c", "--producers", "bp", "--advertise", "h"}
		if code, _, errs := command(append(founder, tc.args...)...); code != tc.code || !strings.Contains(errs, tc.want) {
			t.Errorf("%q: exit %d: %s", tc.args, code, errs)
		}
		if left := tree(t, home); len(left) > 0 {
			t.Errorf("%q: created %v", tc.args, left)
		}
	}
	code, _, errs := command("init", "--dir", t.TempDir(), "--members", "m1", "--cluster", "c", "--producers", "bp", "--nofailover")
	if code != exit.Usage || !strings.Contains(errs, "not for --dir") {
		t.Errorf("--dir: exit %d: %s", code, errs)
	}
}
