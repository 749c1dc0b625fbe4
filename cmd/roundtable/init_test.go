package main

import (
	"crypto/rand"
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"roundtable/chain/k1"
	"roundtable/cmd/roundtable/exit"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/security"
	"roundtable/test/noderig"
)

// tree returns the contents of every file below dir, and checks their modes.
func tree(t *testing.T, dir string) map[string]string {
	t.Helper()
	all := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		rel, _ := filepath.Rel(dir, path)
		if d.Type() == fs.ModeSymlink {
			all[rel], err = os.Readlink(path)
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		if info.Mode().Perm() != 0o600 {
			t.Errorf("%s has mode %o", path, info.Mode().Perm())
		}
		text, err := os.ReadFile(path)
		all[rel] = string(text)
		return err
	})
	if err != nil && !os.IsNotExist(err) {
		t.Fatal(err)
	}
	return all
}

const producerKey = "5KQwrPbwdL6PhXujxW37FSSQZ1JiwsST4cqQzDeyXtP79zkvFD3"

func keyFile(t *testing.T, mode os.FileMode) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "producer.key")
	must(t, os.WriteFile(file, []byte(producerKey+"\n"), mode))
	return file
}

// TestInitFounder: the result is a valid home, and the tokens appear only in the output.
func TestInitFounder(t *testing.T) {
	home, key := filepath.Join(t.TempDir(), "m1"), keyFile(t, 0o600)
	args := []string{"init", "--home", home, "--id", "m1", "--cluster", "prod", "--producers", "bp,bp2", "--advertise",
		"bp1.example.org", "--host", "lb.example.org", "--nodeos", "/bin/true", "--key-file", key}
	out := mustRun(t, args...)
	c, err := config.Load(filepath.Join(home, "config.toml"), nil, nil)
	must(t, err)
	if c.Manager.ID != "m1" || c.APIURL() != "https://bp1.example.org:9080" || len(c.Manager.Join) != 0 ||
		!slices.Equal(c.Node.Producers, []string{"bp", "bp2"}) || c.Signer.KeyFile != key {
		t.Errorf("%+v", c)
	}
	k, err := security.Open(security.Config{Files: security.InHome(home), Member: "m1", Now: func() time.Time { return testNow }})
	must(t, err)
	if hosts := k.Status().Hosts; !slices.Contains(hosts, "bp1.example.org") ||
		!slices.Contains(hosts, "lb.example.org") || !slices.Equal(c.Hosts(), []string{"bp1.example.org", "lb.example.org"}) {
		t.Errorf("hosts %q, configured %q", hosts, c.Hosts())
	}
	if tree(t, home)["found"] == "" {
		t.Error("no permission to found the cluster")
	}
	if held := tree(t, home); held["current"] != "versions/genesis" || !strings.Contains(held["versions/genesis/run.toml"], "genesis") {
		t.Errorf("the first version: current links to %q, run.toml is %q", held["current"], held["versions/genesis/run.toml"])
	}
	var tokens []fsm.Token
	if err := json.Unmarshal([]byte(tree(t, home)["tokens.json"]), &tokens); err != nil || len(tokens) != 3 {
		t.Fatalf("%v %v", tokens, err)
	}
	for _, tok := range tokens {
		_, rest, _ := strings.Cut(out, "\n  "+tok.Role+" ")
		text, _, _ := strings.Cut(strings.TrimSpace(rest), "\n")
		if id, err := security.ParseToken(text); err != nil || id != tok.ID || security.HashToken(text) != tok.Hash {
			t.Errorf("the token of %s: %q %v", tok.Role, text, err)
		}
		for file, held := range tree(t, home) {
			if strings.Contains(held, text) {
				t.Errorf("%s holds the token of %s", file, tok.Role)
			}
		}
	}
	if !strings.Contains(out, key) || strings.Contains(out, producerKey) {
		t.Errorf("the output must name the key file but not the key: %s", out)
	}

	before := tree(t, home)
	code, _, errs := command(args...)
	if code != exit.Failed || !strings.Contains(errs, "nothing was changed") || !strings.Contains(errs, "hint: ") {
		t.Errorf("again: exit %d: %s", code, errs)
	}
	if d := cmp.Diff(before, tree(t, home)); d != "" {
		t.Errorf("again: %s", d)
	}
}

// TestInitShowsHowToUpgrade: the commented [upgrade] section is valid once uncommented.
func TestInitShowsHowToUpgrade(t *testing.T) {
	home := filepath.Join(t.TempDir(), "m1")
	mustRun(t, "init", "--home", home, "--id", "m1", "--cluster", "prod", "--producers", "bp", "--advertise", "h1",
		"--nodeos", "/bin/true", "--key-file", keyFile(t, 0o600))
	file := filepath.Join(home, "config.toml")
	before, after, found := strings.Cut(readFile(t, file), "# [upgrade]\n")
	section, rest, _ := strings.Cut(after, "\n\n")
	if !found || rest == "" {
		t.Fatalf("no section:\n%s", readFile(t, file))
	}
	text := before + "[upgrade]\n" + strings.ReplaceAll("\n"+section, "\n# ", "\n") + "\n\n" + rest
	writeFile(t, file, text)
	must(t, os.WriteFile(filepath.Join(home, "before-upgrade"), []byte("#!/bin/sh\n"), 0o700))
	c, err := config.Load(file, nil, nil)
	must(t, err)
	if u := c.Upgrade; !u.AutoInstall || u.Source == "" || u.Asset == "" || u.Rollout != config.RolloutManual ||
		u.Hook != filepath.Join(home, "before-upgrade") {
		t.Errorf("%+v", u)
	}
}

// TestInitInterrupted: a rerun completes a home from any intermediate state, and keeps its CA.
func TestInitInterrupted(t *testing.T) {
	whole := filepath.Join(t.TempDir(), "m1")
	args := func(home string) []string {
		return []string{"init", "--home", home, "--id", "m1", "--cluster", "prod", "--producers", "bp", "--advertise", "h1", "--witness"}
	}
	mustRun(t, args(whole)...)
	order := []string{"tls/ca.key", "tls/ca.pem", "tls/gossip.key", "tls/key.pem", "tls/cert.pem", "tokens.json"}
	for n := range len(order) + 1 {
		home := filepath.Join(t.TempDir(), "m1")
		for _, name := range order[:n] {
			writeFile(t, filepath.Join(home, name), tree(t, whole)[name])
		}
		mustRun(t, args(home)...)
		got := tree(t, home)
		for _, name := range order[:min(n, 5)] {
			if got[name] != tree(t, whole)[name] {
				t.Errorf("after %d files: %s was replaced", n, name)
			}
		}
		if _, err := config.Load(filepath.Join(home, "config.toml"), nil, nil); err != nil {
			t.Errorf("after %d files: %v", n, err)
		}
	}
}

// TestInitBadInput: invalid input gets a clear error and creates nothing.
func TestInitBadInput(t *testing.T) {
	open, garbage, member := keyFile(t, 0o644), filepath.Join(t.TempDir(), "x"), filepath.Join(t.TempDir(), "member")
	writeFile(t, garbage, "5KnotAKey")
	writeFile(t, filepath.Join(member, "raft", "log"), "")
	founder := []string{"--id", "m1", "--cluster", "c", "--producers", "bp", "--advertise", "h"}
	all := []string{"--cluster", "c", "--producers", "bp"}
	for name, tc := range map[string]struct {
		args []string
		code int
		want string
	}{
		"nothing":    {nil, exit.Usage, "specify --id"},
		"two forms":  {append([]string{"--home", "H", "--join", "x"}, founder...), exit.Usage, "specify --id"},
		"no home":    {founder, exit.Usage, "--home is missing"},
		"no cluster": {[]string{"--home", "H", "--id", "m1", "--advertise", "h"}, exit.Usage, "--cluster and --producers"},
		"a bad id": {[]string{
			"--home", "H", "--id", "m 1", "--cluster", "c", "--producers", "bp", "--advertise", "h",
		}, exit.Failed, "manager.id"},
		"a bad account": {[]string{
			"--home", "H", "--id", "m1", "--cluster", "c", "--producers", "BP", "--advertise", "h",
		}, exit.Failed, "account"},
		"a port to advertise": {[]string{
			"--home", "H", "--id", "m1", "--cluster", "c", "--producers", "bp", "--advertise", "h:1",
		}, exit.Failed, "manager.advertise"},
		"an open nodeos": {append([]string{"--home", "H", "--http", "0.0.0.0:8888"}, founder...), exit.Failed, "node.http"},
		"one port twice": {append([]string{"--home", "H", "--api", "0.0.0.0:9070"}, founder...), exit.Failed, "manager.raft"},
		"a wildcard":     {append([]string{"--home", "H", "--host", "*.example"}, founder...), exit.Usage, "--host"},
		"a second signer": {append([]string{"--home", "H", "--node-arg", "--signature-provider=EOS1=KEY:5K"}, founder...),
			exit.Failed, "node.args"},
		"an open key":        {append([]string{"--home", "H", "--key-file", open}, founder...), exit.Failed, "key file"},
		"no key":             {append([]string{"--home", "H", "--key-file", garbage}, founder...), exit.Failed, "line 1"},
		"a member's home":    {append([]string{"--home", member}, founder...), exit.Failed, "raft log"},
		"no members":         {append([]string{"--dir", "H"}, all...), exit.Usage, "must be used together"},
		"no dir":             {append([]string{"--members", "m1"}, all...), exit.Usage, "must be used together"},
		"an id twice":        {append([]string{"--dir", "H", "--members", "m1,m1=h"}, all...), exit.Usage, "twice"},
		"a bad host":         {append([]string{"--dir", "H", "--members", "m1=a:b"}, all...), exit.Usage, "--members"},
		"an unknown witness": {append([]string{"--dir", "H", "--members", "m1", "--witnesses", "m2"}, all...), exit.Usage, "not in --members"},
		"a demo's own key": {append([]string{
			"--dir", "H", "--members", "m1", "--demo-chain", "--key-file", keyFile(t, 0o600),
		}, all...), exit.Usage, "generates its own key"},
		"a demo of one":     {append([]string{"--home", "H", "--demo-chain"}, founder...), exit.Usage, "--demo-chain requires --dir"},
		"no join string":    {[]string{"--home", "H", "--join", "rtj1_x", "--advertise", "h"}, exit.Usage, "not copied in full"},
		"a join and a name": {[]string{"--home", "H", "--join", "rtj1_x", "--cluster", "c"}, exit.Usage, "from the cluster"},
	} {
		dir := t.TempDir()
		args := []string{"init"}
		for _, a := range tc.args {
			if a == "H" {
				a = filepath.Join(dir, "home")
			}
			args = append(args, a)
		}
		code, _, errs := command(args...)
		if code != tc.code || !strings.Contains(errs, tc.want) || strings.Contains(errs, "5K") {
			t.Errorf("%s: exit %d: %s", name, code, errs)
		}
		if left := tree(t, dir); len(left) > 0 {
			t.Errorf("%s: made %v", name, left)
		}
	}
}

// TestInitAll: --dir creates every home. A rerun adds only what is missing.
func TestInitAll(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "homes")
	base := []string{"init", "--dir", dir, "--members", "m1=h1,m2=h2,w", "--witnesses", "w", "--cluster", "prod",
		"--producers", "bp", "--demo-chain", "--nodeos", "/bin/true", "--at", "/var/lib/roundtable"}
	out := mustRun(t, base...)
	if !strings.Contains(out, "admin ") {
		t.Errorf("no tokens: %s", out)
	}
	whole := tree(t, dir)
	wantJoin := map[string][]string{"m1": {"h2:9060", "w:9060"}, "m2": {"h1:9060", "w:9060"}, "w": {"h1:9060", "h2:9060"}}
	for id, join := range wantJoin {
		c, err := config.Load(filepath.Join(dir, id, "config.toml"), nil, nil)
		must(t, err)
		if !slices.Equal(c.Manager.Join, join) || c.Manager.Witness != (id == "w") || c.Manager.Home != filepath.Join(dir, id) {
			t.Errorf("%s: %+v", id, c.Manager)
		}
		if _, err := security.Open(security.Config{
			Files: security.InHome(filepath.Join(dir, id)), Member: id, Now: func() time.Time { return testNow },
		}); err != nil {
			t.Error(err)
		}
		if (whole[id+"/found"] != "") != (id == "m1") {
			t.Errorf("%s: the permission to found the cluster is one member's: %q", id, whole[id+"/found"])
		}
		if id != "m1" && (whole[id+"/tls/ca.key"] != "" || whole[id+"/tokens.json"] != "" ||
			whole[id+"/tls/gossip.key"] != whole["m1/tls/gossip.key"]) {
			t.Errorf("%s has the founder's secrets, or a different gossip key", id)
		}
	}
	if whole["w/current"] != "" || whole["m2/current"] != "versions/genesis" {
		t.Errorf("versions: of the witness %q, of another %q", whole["w/current"], whole["m2/current"])
	}
	if whole["m1/keys"] == "" || whole["m1/keys"] != whole["m2/keys"] ||
		whole["m1/genesis.json"] != whole["m2/genesis.json"] || whole["w/keys"] != "" {
		t.Error("the demo chain's key or genesis is not in both homes with a node, or in the witness'")
	}
	if !strings.Contains(whole["m2/config.toml"], `"/var/lib/roundtable/genesis.json"`) {
		t.Errorf("--at is ignored:\n%s", whole["m2/config.toml"])
	}

	if out := mustRun(t, base...); !strings.Contains(out, "nothing to do") {
		t.Errorf("again: %s", out)
	}
	if d := cmp.Diff(whole, tree(t, dir)); d != "" {
		t.Errorf("again: %s", d)
	}
	for _, lost := range [][]string{
		{"m2/config.toml", "m2/tls/cert.pem"}, {"m1/config.toml"}, {"w/config.toml", "m2/config.toml", "m2/keys"},
	} {
		for _, name := range lost {
			must(t, os.Remove(filepath.Join(dir, name)))
		}
		mustRun(t, base...)
		got := tree(t, dir)
		for name, text := range whole {
			if got[name] == "" || got[name] != text && name != "m2/tls/cert.pem" && name != "m1/tokens.json" {
				t.Errorf("after the loss of %v: %s changed", lost, name)
			}
		}
	}

	four := slices.Clone(base)
	four[4] = "m1=h1,m2=h2,w,m4"
	out = mustRun(t, four...)
	if got := tree(t, dir); got["m4/config.toml"] == "" || got["m1/config.toml"] != whole["m1/config.toml"] || strings.Contains(out, "rt1_") {
		t.Errorf("one more: %s", out)
	}
	must(t, os.Remove(filepath.Join(dir, "m1/tls/ca.key")))
	four[4] = "m1=h1,m2=h2,w,m4,m5"
	if code, _, errs := command(four...); code != exit.Failed || !strings.Contains(errs, "roundtable members add") {
		t.Errorf("without the CA's key: exit %d: %s", code, errs)
	}
}

// TestInitTokenDir: the tokens are written to files and not printed.
func TestInitTokenDir(t *testing.T) {
	dir := t.TempDir()
	out := mustRun(t, "init", "--home", filepath.Join(dir, "m1"), "--id", "m1", "--cluster", "c", "--producers", "bp",
		"--advertise", "h", "--witness", "--token-dir", filepath.Join(dir, "tokens"))
	files := tree(t, filepath.Join(dir, "tokens"))
	for _, role := range []string{"admin", "operate", "read"} {
		if _, err := security.ParseToken(strings.TrimSpace(files[role+".token"])); err != nil {
			t.Errorf("%s: %v", role, err)
		}
	}
	if strings.Contains(out, "rt1_") || len(files) != 3 {
		t.Errorf("%d files, output: %s", len(files), out)
	}
}

// TestInitRefusesANodeosWithoutSlots: every form of init refuses before it writes a file or uses an invitation.
func TestInitRefusesANodeosWithoutSlots(t *testing.T) {
	r := noderig.New(t)
	leap := r.File("leap", "#!/bin/sh\nexec '"+r.Bin+"' --sim-start-line leap5 \"$@\"\n")
	home := filepath.Join(t.TempDir(), "home")
	for _, form := range [][]string{
		{"--home", home, "--id", "m1", "--cluster", "c", "--producers", "bp", "--advertise", "h"},
		{"--home", home, "--join", "unused", "--advertise", "h"},
		{"--dir", home, "--members", "m1,m2", "--cluster", "c", "--producers", "bp"},
	} {
		code, _, errs := command(append([]string{"init", "--nodeos", leap}, form...)...)
		if _, err := os.Stat(home); code != exit.Failed || !strings.Contains(errs, "signing gate") || err == nil {
			t.Errorf("%q: exit %d: %s", form, code, errs)
		}
	}
}

func TestAWitnessIsNotSaidToUseAKey(t *testing.T) {
	dir := t.TempDir()
	keyFile := filepath.Join(dir, "producer.key")
	key, err := k1.Generate(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(keyFile, []byte(key.Export()), 0o600); err != nil {
		t.Fatal(err)
	}
	out := mustRun(t, "init", "--home", filepath.Join(dir, "w"), "--id", "w", "--cluster", "prod", "--producers", "bp",
		"--advertise", "127.0.0.1", "--witness", "--key-file", keyFile)
	if strings.Contains(out, keyFile) {
		t.Errorf("got %q, want no mention of the key file, which config.toml does not name", out)
	}
}
