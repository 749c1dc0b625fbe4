package node

import (
	"encoding/json"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"roundtable/chain/nodeargs"
	"roundtable/node/nodelog"
)

const (
	devPub  = "EOS6MRyAjQq8ud7hVNYcfnVPJqcVpscN5So8BhtHuGYqET5GDW5CV"
	devPriv = "5KQwrPbwdL6PhXujxW37FSSQZ1JiwsST4cqQzDeyXtP79zkvFD3"
)

func good() Settings {
	return Settings{
		Template: `# the operator's file
http-server-address = 0.0.0.0:8888   # replaced
p2p-listen-endpoint = 0.0.0.0:9876
chain-state-db-size-mb=256
plugin = eosio::chain_plugin
plugin = eosio::prometheus_plugin
p2p-peer-address = peer.example:9876
p2p-peer-address = 127.0.0.1:18902
signature-provider = PUB_BLS_abc=KEY:PVT_BLS_def
pause-on-startup = false
`,
		HTTP: "127.0.0.1:18801", P2P: "127.0.0.1:18901", AgentName: "a", Peers: []string{"127.0.0.1:18902", "127.0.0.1:18903"},
		Producers: []string{"prodaaaa", "prodbbbb"}, Keys: []string{devPub}, Socket: "/run/rt/gate.sock",
	}
}

func TestBuild(t *testing.T) {
	b := must[Built](t)(Build(good()))
	want := `# Written by roundtable before each start of nodeos; change the template instead.
chain-state-db-size-mb = 256
signature-provider = PUB_BLS_abc=KEY:PVT_BLS_def
http-server-address = 127.0.0.1:18801
pause-on-startup = true
keosd-provider-timeout = 1600
agent-name = a
producer-name = prodaaaa
producer-name = prodbbbb
p2p-listen-endpoint = 127.0.0.1:18901
plugin = eosio::chain_plugin
plugin = eosio::prometheus_plugin
plugin = eosio::chain_api_plugin
plugin = eosio::producer_plugin
plugin = eosio::producer_api_plugin
plugin = eosio::net_plugin
plugin = eosio::net_api_plugin
plugin = eosio::db_size_api_plugin
p2p-peer-address = peer.example:9876
p2p-peer-address = 127.0.0.1:18902
p2p-peer-address = 127.0.0.1:18903
signature-provider = ` + devPub + `=KEOSD:unix:///run/rt/gate.sock
`
	if diff := cmp.Diff(want, string(b.Text)); diff != "" {
		t.Error(diff)
	}
	if !slices.Equal(b.BLSKeys, []string{"PUB_BLS_abc"}) || len(b.Notes) != 3 {
		t.Errorf("%+v", b)
	}
}

func TestBuildRefuses(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Settings)
		key    string
		text   string
	}{
		"our port is for transactions": {func(s *Settings) {
			s.Template, s.P2P = "p2p-listen-endpoint = 0.0.0.0:9876:trx\np2p-listen-endpoint = 0.0.0.0:9877\n", "0.0.0.0:9876"
		}, "p2p-listen-endpoint", "node.p2p"},
		"our port is taken on every address": {func(s *Settings) {
			s.Template, s.P2P = "p2p-listen-endpoint = 0.0.0.0:9876:trx\n", "127.0.0.1:9876"
		}, "p2p-listen-endpoint", "node.p2p"},
		"k1 key in the template": {func(s *Settings) { s.Template += "signature-provider=" + devPub + "=KEY:" + devPriv }, "signature-provider", "[signer]"},
		"another keosd":          {func(s *Settings) { s.Template += "signature-provider=" + devPub + "=KEOSD:http://127.0.0.1:6666" }, "signature-provider", "bypass the gate"},
		"key and no public key":  {func(s *Settings) { s.Template += "signature-provider=KEY:" + devPriv }, "signature-provider", "malformed"},
		"key as public key":      {func(s *Settings) { s.Template += "signature-provider=" + devPriv + "=KEY:" + devPriv }, "signature-provider", "bypass the gate"},
		"template line":          {func(s *Settings) { s.Template += devPriv + "\n" }, "template", "line 11"},
		"key in args":            {func(s *Settings) { s.Args = []string{"--signature-provider", devPub + "=KEY:" + devPriv} }, "node.args", "--signature-provider"},
		"abbreviated args":       {func(s *Settings) { s.Args = []string{"--signature-prov=" + devPub + "=KEY:" + devPriv} }, "node.args", "--signature-prov"},
		"short producer arg":     {func(s *Settings) { s.Args = []string{"-peosio"} }, "node.args", "-p"},
		"own config file":        {func(s *Settings) { s.Args = []string{"--config", "/x.ini"} }, "node.args", "--config"},
		"logconf":                {func(s *Settings) { s.Args = []string{"-l", "x.json"} }, "node.args", "-l"},
		"deep mind":              {func(s *Settings) { s.Template += "deep-mind = true\n" }, "deep-mind", "observer"},
		"deep mind in args":      {func(s *Settings) { s.Args = []string{"--deep-mind"} }, "deep-mind", "observer"},
		"open http":              {func(s *Settings) { s.HTTP = "0.0.0.0:8888" }, "http-server-address", "loopback"},
		"named http":             {func(s *Settings) { s.HTTP = "node.example:8888" }, "http-server-address", "loopback"},
		"no http":                {func(s *Settings) { s.HTTP = "" }, "http-server-address", "host:port"},
		"bad port":               {func(s *Settings) { s.HTTP = "127.0.0.1:99999" }, "http-server-address", "port"},
		"open producer api":      {func(s *Settings) { s.Template += "http-category-address = producer_rw,0.0.0.0:8889\n" }, "http-category-address", "anyone"},
		"open snapshots":         {func(s *Settings) { s.Template += "http-category-address = snapshot,:8889\n" }, "http-category-address", "anyone"},
		"our port elsewhere":     {func(s *Settings) { s.Template += "http-category-address = chain_ro,0.0.0.0:18801\n" }, "http-category-address", "node.http"},
		"a port, two hosts": {func(s *Settings) {
			s.Template += "http-category-address = chain_ro,a:1\nhttp-category-address = chain_rw,b:1\n"
		}, "http-category-address", "same port as a:1"},
		"unknown category": {func(s *Settings) { s.Template += "http-category-address = chain,127.0.0.1:8889\n" },
			"http-category-address", "API category"},
		"category, no plugin":    {func(s *Settings) { s.Template += "http-category-address = trace_api,127.0.0.1:8889\n" }, "http-category-address", "eosio::trace_api_plugin"},
		"category, no address":   {func(s *Settings) { s.Template += "http-category-address = chain_ro,nodeos.sock\n" }, "http-category-address", "unix socket"},
		"category and socket":    {func(s *Settings) { s.Template += "http-category-address = chain_ro,:1\nunix-socket-path = x.sock\n" }, "unix-socket-path", "./x.sock"},
		"producer key as peer's": {func(s *Settings) { s.Template += gossip + "signature-provider = " + devPub + "=KEY:" + devPriv }, "signature-provider", "create another key"},
		"peer key by keosd": {func(s *Settings) {
			s.Template += gossip + "signature-provider = " + peerPub + "=KEOSD:http://127.0.0.1:6666"
		}, "signature-provider", "bypass the gate"},
		"peer key of another": {func(s *Settings) { s.Template += gossip + "signature-provider = " + peerPub + "=KEY:" + devPriv },
			"signature-provider", "does not match"},
		"no peer key":          {func(s *Settings) { s.Template += gossip + "signature-provider = " + devPriv + "=KEY:" + devPriv }, "signature-provider", "not a public key"},
		"path with a blank":    {func(s *Settings) { s.Template += "blocks-dir = /mnt/my disk\n" }, "blocks-dir", "double quotes"},
		"too many addresses":   {func(s *Settings) { s.Template += "p2p-server-address = a:1\np2p-server-address = b:1\n" }, "p2p-server-address", "2 addresses for 1"},
		"long socket":          {func(s *Settings) { s.Socket = "/" + strings.Repeat("x", 107) }, "socket", "107"},
		"relative socket":      {func(s *Settings) { s.Socket = "gate.sock" }, "socket", "absolute"},
		"odd socket":           {func(s *Settings) { s.Socket = "/run/#x" }, "socket", "character"},
		"no key":               {func(s *Settings) { s.Keys = nil }, "signature-provider", "[signer]"},
		"endless signer":       {func(s *Settings) { s.SignerMillis = -1 }, "keosd-provider-timeout", "blocks"},
		"unknown producer":     {func(s *Settings) { s.Producers = nil; s.Template += "producer-name = x\n" }, "producer-name", "node.producers"},
		"bls by keosd":         {func(s *Settings) { s.Template += "signature-provider = PUB_BLS_x=KEOSD:unix:///x\n" }, "signature-provider", "BLS"},
		"an API node's option": {func(s *Settings) { s.Template += "read-only-threads = 4\n" }, "read-only-threads", "not allowed on a producer"},
		"irreversible mode":    {func(s *Settings) { s.Template += "read-mode = irreversible\n" }, "read-mode", "not allowed on a producer"},
		"newline in a name":    {func(s *Settings) { s.AgentName = "a\nsignature-provider = x" }, "settings", "agent-name"},
	} {
		t.Run(name, func(t *testing.T) {
			s := good()
			c.change(&s)
			b, err := Build(s)
			var refused *ConfigError
			if !errors.As(err, &refused) || refused.Key != c.key || !strings.Contains(err.Error(), c.text) || b.Text != nil {
				t.Fatalf("%v", err)
			}
			if strings.Contains(err.Error(), "5KQwr") {
				t.Error("the error prints the key")
			}
		})
	}
}

// values returns the values of an option in a config.ini.
func values(t *testing.T, ini []byte, key string) (list []string) {
	t.Helper()
	for _, s := range must[[]Setting](t)(ParseINI(string(ini))) {
		if s.Key == key {
			list = append(list, s.Value)
		}
	}
	return list
}

// TestBuildKeepsEndpoints: node.p2p replaces the address of one endpoint in the template and keeps its suffix. Each endpoint keeps its public
// address: nodeos sorts the endpoints before it pairs them.
func TestBuildKeepsEndpoints(t *testing.T) {
	host := must[string](t)(os.Hostname())
	for name, c := range map[string]struct {
		template, public []string
		p2p              string
		want, announced  []string
		notes            int
	}{
		"none":               {nil, []string{"a:1"}, "10.0.0.1:9876", []string{"10.0.0.1:9876"}, []string{"a:1"}, 0},
		"the same":           {[]string{"10.0.0.1:9876"}, nil, "10.0.0.1:9876", []string{"10.0.0.1:9876"}, nil, 0},
		"another":            {[]string{"0.0.0.0:9876"}, nil, "10.0.0.1:9877", []string{"10.0.0.1:9877"}, nil, 1},
		"no p2p":             {[]string{""}, nil, "10.0.0.1:9876", []string{"10.0.0.1:9876"}, nil, 1},
		"listed twice":       {[]string{"0.0.0.0:9876", "0.0.0.0:9876"}, []string{"a:1"}, "10.0.0.1:9876", []string{"10.0.0.1:9876"}, []string{"a:1"}, 1},
		"with a rate":        {[]string{"0.0.0.0:9876:600KB/s", "0.0.0.0:9877"}, []string{"a:1", "b:1"}, "10.0.0.1:9876", []string{"10.0.0.1:9876:600KB/s", "0.0.0.0:9877"}, []string{"b:1", "a:1"}, 1},
		"one is announced":   {[]string{"0.0.0.0:9876", "0.0.0.0:9877:trx:1MB/s"}, []string{"a:1"}, "10.0.0.1:9876", []string{"10.0.0.1:9876", "0.0.0.0:9877:trx:1MB/s"}, []string{host + ":9877:trx", "a:1"}, 1},
		"the second":         {[]string{"0.0.0.0:9877", "0.0.0.0:9876:blk"}, []string{"a:1", "b:1"}, "0.0.0.0:9876", []string{"0.0.0.0:9877", "0.0.0.0:9876:blk"}, []string{"a:1", "b:1"}, 0},
		"for transactions":   {[]string{"0.0.0.0:9875:trx"}, []string{"a:1"}, "0.0.0.0:9874", []string{"0.0.0.0:9875:trx", "0.0.0.0:9874"}, []string{host + ":9874", "a:1"}, 0},
		"IPv6":               {[]string{"[2001:db8::1]:9876:1MiB/s"}, nil, "[::]:9876", []string{"[::]:9876:1MiB/s"}, nil, 1},
		"not ours to decide": {[]string{"a:1", "b:2"}, []string{"c:1"}, "", []string{"a:1", "b:2"}, []string{"c:1"}, 0},
	} {
		s := good()
		s.Template, s.P2P = "", c.p2p
		for _, e := range c.template {
			s.Template += "p2p-listen-endpoint = " + e + "\n"
		}
		for _, a := range c.public {
			s.Template += "p2p-server-address = " + a + "\n"
		}
		b := must[Built](t)(Build(s))
		got, announced := values(t, b.Text, "p2p-listen-endpoint"), values(t, b.Text, "p2p-server-address")
		if !slices.Equal(got, c.want) || !slices.Equal(announced, c.announced) || len(b.Notes) != c.notes {
			t.Errorf("%s: %q as %q, notes %q", name, got, announced, b.Notes)
		}
	}
}

// gossip is the line for producers that find each other, and peerPub the key with which they sign their addresses.
const (
	gossip   = "p2p-bp-gossip-endpoint = prodaaaa,bp.example.org:9876,198.51.100.1\n"
	peerPub  = "EOS72nCUnW8yNcYVEHm8Lr5gPLzrTV44hRRfW3hqi8Swrg2FMNzzs"
	peerPriv = "5KWsrT99VDTDu5dqgVZZS4Zht1B8NKrNQHAGRVzArmaydAt3mCq"
)

// TestBuildForPeers: the key for gossip, which nodeos' manual puts into signature-provider, can sign no block; and nodeos gets no address twice.
func TestBuildForPeers(t *testing.T) {
	s := good()
	s.Template += gossip + "signature-provider = " + peerPub + "=KEY:" + peerPriv + "\np2p-auto-bp-peer = prodcccc,127.0.0.1:18902\np2p-auto-bp-peer = proddddd,d.example:9876:blk\n"
	b := must[Built](t)(Build(s))
	if got := values(t, b.Text, "peer-private-key"); !slices.Equal(got, []string{`["` + peerPub + `","` + peerPriv + `"]`}) {
		t.Errorf("%q", nodelog.Mask(strings.Join(got, " ")))
	}
	if got := values(t, b.Text, "signature-provider"); !slices.Equal(got, []string{"PUB_BLS_abc=KEY:PVT_BLS_def", devPub + "=KEOSD:unix:///run/rt/gate.sock"}) {
		t.Errorf("%q", nodelog.Mask(strings.Join(got, " ")))
	}
	if got := values(t, b.Text, "p2p-auto-bp-peer"); !slices.Equal(got, []string{"proddddd,d.example:9876:blk"}) || !slices.ContainsFunc(b.Notes, func(n string) bool { return strings.Contains(n, "prodcccc") }) {
		t.Errorf("%q, notes %q", got, b.Notes)
	}
	if strings.Contains(nodelog.Mask(string(b.Text)), peerPriv) {
		t.Error("the key for peers is one for blocks, or is shown")
	}
}

// TestBuildSplitsAPI: the manager has all of nodeos' API at its own address, beside the template's.
func TestBuildSplitsAPI(t *testing.T) {
	s := good()
	s.Template += "http-server-address = http-category-address\nhttp-category-address = chain_ro,0.0.0.0:8889\nhttp-category-address = prometheus,10.0.0.1:9101\n" +
		"http-category-address = producer_rw,./producer.sock\nhttp-category-address = chain_ro,127.0.0.1:18801\n"
	b := must[Built](t)(Build(s))
	want := []string{"chain_ro,0.0.0.0:8889", "prometheus,10.0.0.1:9101", "producer_rw,./producer.sock", "chain_ro,127.0.0.1:18801"}
	for _, c := range []string{"chain_rw", "db_size", "net_ro", "net_rw", "producer_ro", "producer_rw", "snapshot", "prometheus"} {
		want = append(want, c+",127.0.0.1:18801")
	}
	if got := values(t, b.Text, "http-category-address"); !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
	if got := values(t, b.Text, "http-server-address"); !slices.Equal(got, []string{"http-category-address"}) {
		t.Errorf("%q", got)
	}
}

// TestBuildTakesPublishedForms: common config.ini lines reach nodeos unchanged.
func TestBuildTakesPublishedForms(t *testing.T) {
	s := good()
	s.Template = "### MY NODE ###\r\nagent-name = \"The Node\"\r\nblocks-dir = \"/data/my chain/blocks\"   # fast disk\r\n" +
		"p2p-server-address=p2p.example.org:9876\r\n  http-validate-host = 0\r\naccess-control-allow-origin = *\r\nplugin = eosio::producer_plugin eosio::trace_api_plugin\r\n" +
		"p2p-bp-gossip-endpoint = prodaaaa,bp.example.org:9876,198.51.100.1\r\npeer-private-key = [\"" + devPub + "\",\"" + devPriv + "\"]\r\nsignature-provider =  PUB_BLS_x=KEY:PVT_BLS_y\r\n"
	s.AgentName = ""
	text := string(must[Built](t)(Build(s)).Text)
	for _, want := range []string{
		`agent-name = "The Node"`, `blocks-dir = "/data/my chain/blocks"`, "p2p-server-address = p2p.example.org:9876", "http-validate-host = 0",
		"access-control-allow-origin = *", "plugin = eosio::trace_api_plugin", "p2p-bp-gossip-endpoint = prodaaaa,bp.example.org:9876,198.51.100.1",
		`peer-private-key = ["` + devPub + `","` + devPriv + `"]`, "signature-provider = PUB_BLS_x=KEY:PVT_BLS_y",
	} {
		if !strings.Contains(text, "\n"+want+"\n") {
			t.Errorf("no line %s in\n%s", nodelog.Mask(want), nodelog.Mask(text))
		}
	}
}

func TestBuildAllowsLongestSocketAndObserver(t *testing.T) {
	s := good()
	s.Socket = "/" + strings.Repeat("x", 106)
	must[Built](t)(Build(s))
	s.Producers, s.Keys, s.Socket = nil, nil, ""
	b := must[Built](t)(Build(s))
	if strings.Contains(string(b.Text), "producer-name") || strings.Contains(string(b.Text), "KEOSD") {
		t.Error(string(b.Text))
	}
}

func FuzzParseINI(f *testing.F) {
	f.Add(good().Template)
	f.Add("[a]\nb=c\n[ ]\n=x\n#\nk==v # c\r\n")
	f.Fuzz(func(t *testing.T, text string) {
		all, err := ParseINI(text)
		if err != nil {
			return
		}
		out, err := nodeargs.FormatINI(all)
		if err != nil {
			return // for example a value with a control character
		}
		again, err := ParseINI(string(out))
		if err != nil || !slices.Equal(all, again) {
			t.Errorf("%q: %+v became %+v, %v", text, all, again, err)
		}
	})
}

func TestBuildLogging(t *testing.T) {
	type config struct {
		Appenders []appender
		Loggers   []logger
	}
	read := func(b []byte) (c config) {
		if err := json.Unmarshal(b, &c); err != nil {
			t.Fatal(err)
		}
		return c
	}
	check := func(c config) {
		t.Helper()
		out := map[string]bool{}
		for _, a := range c.Appenders {
			if a.Type == "console" && a.Args["stream"] != "std_error" {
				out[a.Name] = true
			}
		}
		for _, l := range c.Loggers {
			for _, a := range l.Appenders {
				if out[a] != (l.Name == gateLogger && a == "stdout") || l.Additivity {
					t.Errorf("logger %s writes to %s", l.Name, a)
				}
			}
			if l.Name == gateLogger && (l.Level != "debug" || !slices.Contains(l.Appenders, "stdout")) {
				t.Errorf("%+v", l)
			}
		}
	}
	plain := read(must[[]byte](t)(BuildLogging(nil)))
	check(plain)
	added := read(must[[]byte](t)(BuildLogging([]byte(`{"includes": [], "appenders": [
		{"name": "err", "type": "console", "args": {"stream": "std_error"}, "enabled": true},
		{"name": "net", "type": "gelf", "args": {"endpoint": "10.0.0.1:12201", "host": "a"}, "enabled": true}],
		"loggers": [{"name": "vote", "level": "debug", "enabled": true, "appenders": ["err", "net"]},
		{"name": "mine", "level": "warn", "enabled": true, "appenders": ["net"]},
		{"name": "producer_plugin", "level": "off", "enabled": false, "appenders": ["err", "net"]}]}`))))
	check(added)
	if len(added.Loggers) != len(plain.Loggers)+1 {
		t.Errorf("%d loggers", len(added.Loggers))
	}
	// The file shipped with nodeos, which has an appender for stdout, and one whose loggers all write there.
	for _, file := range []string{
		`{"appenders": [{"name": "stderr", "type": "console", "args": {"stream": "std_error"}}, {"name": "stdout", "type": "console", "args": {"stream": "std_out", "flush": true}},
			{"name": "dm", "type": "dmlog", "args": {"file": "-"}}], "loggers": [{"name": "default", "level": "debug", "appenders": ["stderr"]}]}`,
		`{"appenders": [{"name": "o", "type": "console", "args": {"stream": "std_out"}},], "loggers": [{"name": "default", "level": "debug", "appenders": ["o" , ] }, {"name": "producer_plugin", "appenders": ["o"]}]}`,
	} {
		taken := read(must[[]byte](t)(BuildLogging([]byte(file))))
		check(taken)
		if i := slices.IndexFunc(taken.Loggers, func(l logger) bool { return l.Name == "default" }); taken.Loggers[i].Level != "debug" || !slices.Equal(taken.Loggers[i].Appenders, []string{"stderr"}) {
			t.Errorf("%+v", taken.Loggers[i])
		}
	}
	for bad, want := range map[string]string{
		"{\n": "line 2, column 1: unexpected end of file", `{"includes": ["x"]}`: "includes",
		"{\n \"loggers\": [}": "line 2, column 14: invalid character '}'", "{\"appenders\":\n  {}}": "line 2, column 3: appenders has the wrong type (object)",
		`{"appenders": [{"name": "o", "type": "console", "args": {"stream": 0}}]}`:                              "std_error or std_out",
		`{"appenders": [{"name": "o", "type": "dmlog"}], "loggers": [{"name": "default", "appenders": ["o"]}]}`: "could write to stdout",
		`{"appenders": [{"name": "stdout", "type": "gelf"}]}`:                                                   "taken",
		`{"loggers": [{"name": "default", "appenders": ["stdout"]}]}`:                                           `unknown appender "stdout"`,
	} {
		if b, err := BuildLogging([]byte(bad)); !IsConfigError(err) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %s %v, want %s", bad, b, err, want)
		}
	}
}

func TestVersion(t *testing.T) {
	for text, want := range map[string]Version{
		string(must[[]byte](t)(os.ReadFile("testdata/version/nodeos_version.stdout.txt"))):      {1, 2, 2, "", "", ""},
		string(must[[]byte](t)(os.ReadFile("testdata/version/nodeos_full-version.stdout.txt"))): {1, 2, 2, "", "04bdb089edc7e3c3f954e0aab4a7f3cb48635788", ""},
		"v1.3.0-rc1-04bdb089edc7e3c3f954e0aab4a7f3cb48635788":                                   {1, 3, 0, "rc1", "04bdb089edc7e3c3f954e0aab4a7f3cb48635788", ""},
		"v5.0.3-dirty":          {5, 0, 3, "dirty", "", ""},
		"v2.0.11wax01":          {2, 0, 11, "", "", "wax01"},
		"v5.0.3wax02-04bdb089":  {5, 0, 3, "", "04bdb089", "wax02"},
		"v1.2.2+again":          {1, 2, 2, "", "", "+again"},
		"v1.2.2.1-beta_2-x+y.z": {1, 2, 2, "beta_2-x+y.z", "", ".1"},
	} {
		if got, err := ParseVersion(text); err != nil || got != want {
			t.Errorf("%q: %+v %v", text, got, err)
		}
	}
	for _, bad := range []string{"", "nodeos", "v1.2", "v1.2.2 x", "1.2.2-", "unknown", "v1.2.2/x"} {
		if v, err := ParseVersion(bad); err == nil {
			t.Errorf("%q gave %v", bad, v)
		}
	}
	for _, text := range []string{"v1.2.2-rc1", "v1.2.2-rc10", "v1.2.2", "v1.2.2wax01", "v1.10.0"} {
		if got := must[Version](t)(ParseVersion(text)).String(); got != text {
			t.Errorf("got %s, want %s", got, text)
		}
	}
}

func TestBuildKeepsAnotherListenerOnOurPort(t *testing.T) {
	want := []string{"203.0.113.5:9876", "10.0.0.5:9876"}
	s := good()
	s.Template = "p2p-listen-endpoint = " + want[0] + "\np2p-listen-endpoint = " + want[1] + "\n"
	s.P2P = want[1]
	if got := values(t, must[Built](t)(Build(s)).Text, "p2p-listen-endpoint"); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
