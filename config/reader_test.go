package config

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"roundtable/test/kit"
)

// goodReader ends in its [node] section.
var goodReader = strings.Replace(good, "[manager]\n", "[manager]\nreader = true\n", 1)

func TestAReaderNeedsOneLine(t *testing.T) {
	dir := home(t, goodReader)
	kit.WriteFileMode(t, filepath.Join(dir, "keys"), "", 0o666) // a signer would refuse this
	c, err := Load(filepath.Join(dir, "config.toml"), nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	want := Reader{
		Store: "file://" + dir + "/reader/store?create_dir=true", Listen: "127.0.0.1:10015", TLS: true, Auth: true,
		ChainName: "demo", MaxBacklog: 8 << 30, MaxStreams: 100, MaxReplay: 1_000_000,
	}
	if d := cmp.Diff(want, c.Reader); d != "" {
		t.Error(d)
	}
	if !c.HasNode() || c.MaySign() || c.ReaderTLS() {
		t.Errorf("has a node: %t, may sign: %t, TLS in a sandbox: %t", c.HasNode(), c.MaySign(), c.ReaderTLS())
	}
}

func TestAParameterThatTheReadersStoreRefusesIsIneffective(t *testing.T) {
	dir := home(t, goodReader+"[reader]\nstore = \"s3://kept?region=x&role=backups\"\n")
	c, err := Load(filepath.Join(dir, "config.toml"), nil, nil)
	if err != nil {
		t.Fatalf("got %v, want the manager to start", err)
	}
	if err := c.Ineffective(); err == nil || !strings.Contains(err.Error(), "role must be an ARN") {
		t.Errorf("got %v, want a problem with the role", err)
	}
}

func TestTheCertificateCoversTheReadersHost(t *testing.T) {
	c := Default()
	c.Manager.Reader, c.Reader.Listen = true, "10.0.0.7:10015"
	if !slices.Contains(c.Hosts(), "10.0.0.7") {
		t.Errorf("%q", c.Hosts())
	}
	c.Manager.Advertise = "r1.example.org"
	if got := c.ReaderAddr(); got != "r1.example.org:10015" {
		t.Errorf("advertised as %q", got)
	}
}

func TestBadReaders(t *testing.T) {
	const secret = "s3cr3t"
	for _, test := range []struct{ text, key, want string }{
		{good + "[reader]\n", "reader", "is not a reader"},
		{strings.Replace(goodReader, "reader =", "witness = true\nreader =", 1), "manager.reader", "no node to read"},
		{goodReader + "[signer]\n", "signer", "never signs"},
		{goodReader + "[finalizer]\n", "finalizer", "never signs"},
		{goodReader + `args = ["--signature-provider=PUB_BLS_a=KEY:` + secret + `"]`, "node.args", "never signs"},
		{goodReader + `data_dir = "."`, "node.data_dir", "a restore replaces"},
		{goodReader + "data_dir = \"/d\"\n[reader]\nstore = \"file:///d/x\"", "reader.store", "a restore replaces"},
		{goodReader + "[public_api]\nlisten = \"127.0.0.1:9999\"", "public_api.listen", "does not accept transactions"},
		{goodReader + "[backup]\nauto_restore = \"first\"", "backup.auto_restore", "skip blocks"},
		{goodReader + "[reader]\nstore = \"s4://me:" + secret + "@b?key=" + secret + `"`, "reader.store", "unsupported URL scheme"},
		{goodReader + "[reader]\nenv_file = \"nowhere\"", "reader.env_file", "no such file"},
		{goodReader + "[reader]\nlisten = \"127.0.0.1:9080\"", "reader.listen", "same port as manager.api"},
		{goodReader + "[reader]\nlisten = \"10.0.0.1:1\"", "reader.listen", "loopback"},
		{goodReader + "[reader]\nlisten = \"10.0.0.1:1\"\ntls = false", "reader.tls", "unencrypted"},
		{goodReader + "[reader]\nkey = \"keys\"", "reader.cert", "together"},
		{goodReader + "[reader]\ncert = \"keys\"\nkey = \"keys\"\ntls = false", "reader.cert", "without TLS"},
		{goodReader + "[reader]\ncert = \"keys\"\nkey = \"config.toml\"", "reader.key", "others may read"},
		{goodReader + "[reader]\nchain_name = \"a\\nb\"", "reader.chain_name", "printable"},
		{goodReader + "[reader]\nstart_block = -1", "reader.start_block", "not a valid block number"},
		{goodReader + "[reader]\nstop_block = 4294967296", "reader.stop_block", "not a valid block number"},
		{goodReader + "[reader]\nstart_block = 9\nstop_block = 8", "reader.stop_block", "before the first block, 9"},
		{goodReader + "[reader]\nstop_block = 1", "reader.stop_block", "before the first block, 2"},
		{goodReader + "[reader]\nmax_backlog = 8", "reader.max_backlog", "1MiB or more"},
		{goodReader + "[reader]\nmax_streams = 0", "reader.max_streams", "1 to 10000"},
		{goodReader + "[reader]\nmax_replay = -1", "reader.max_replay", "must be 0 to"},
	} {
		_, err := Load(filepath.Join(home(t, test.text), "config.toml"), nil, nil)
		wanted := func(p *Problem) bool {
			return p.Key == test.key && strings.Contains(p.Message, test.want) && p.Hint != ""
		}
		if !slices.ContainsFunc(Problems(err), wanted) || strings.Contains(err.Error(), secret) {
			t.Errorf("%s: got %v, want %q", test.key, err, test.want)
		}
	}
}
