package update

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/fsm"
	"roundtable/node"
	"roundtable/test/noderig"
)

// rejecting is a script that ends with some last words if its config.ini has net-threads = 3.
func rejecting(nodeos, words string) string {
	return fmt.Sprintf(`grep -qs '^net-threads = 3' "$2/config.ini" && { echo "%s" >&2; exit 254; }; exec %q "$@"`,
		words, nodeos)
}

func TestStageTriesTheConfiguration(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a node")
	}
	t.Parallel()
	const (
		line      = "net-threads = 3\n"
		options   = "Non-default options: net-threads = 3, signature-provider = ***\n" // nodeos logs these first
		unknown   = options + "std::exception::what: Unknown option 'net-threads' inside the config file x"
		objection = "3110006 plugin_config_exception: Incorrect plugin configuration\nnet-threads 3 is too few"
		template  = "nodeos rejects node.config_template: unknown option net-threads (hint: remove"
		unchecked = "configuration not checked"
	)
	for name, c := range map[string]struct {
		template, ofVersion string
		says                string // the new version's last words if it has line
		role                string
		oldFails, failed    bool
		refusal, note       string
	}{
		"a producer":                   {template: line, says: unknown, role: "producer", refusal: template},
		"a relay":                      {template: line, says: unknown, refusal: template},
		"a reader":                     {template: line, says: unknown, role: "reader", refusal: template},
		"the version's own line":       {ofVersion: line, says: unknown, refusal: "run.toml: unknown option net-threads"},
		"the version replaces it":      {template: line, ofVersion: "net-threads = 4", says: unknown},
		"only the new one knows it":    {ofVersion: "net-threads = 4", oldFails: true},
		"a plugin objects":             {template: line, says: objection, refusal: "net-threads 3 is too few"},
		"the old one fails there too":  {template: line, says: objection, oldFails: true, note: unchecked},
		"another failure":              {template: line, says: "Address already in use", note: unchecked},
		"not the operator's option":    {template: line, says: "Unknown option 'pause-on-startup'", note: unchecked},
		"the configuration is dropped": {template: line, says: unknown, failed: true, note: unchecked},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t)
			r.Template(c.template)
			r.File("versions/v1.2.2/own.ini", c.ofVersion)
			r.VersionFolder("v1.2.2", rejecting(r.Bin, c.says), `config = "own.ini"`)
			if c.oldFails {
				r.Cfg.Node.Path = "/bin/false"
			}
			o := r.options()
			if c.role != "producer" {
				r.Cfg.Cluster.NoProducer, r.Cfg.Manager.Reader, o.Settings.Producers = true, c.role == "reader", nil
			}
			if c.role == "reader" {
				o.Settings.DeepMind = &node.DeepMind{File: os.DevNull}
			}
			u := noderig.Must[*Updater](t)(Open(r.Cfg, o))
			if c.failed {
				u.configs.Refused = u.configs.Adopted
			}
			note, err := u.Stage(t.Context(), fsm.Upgrade{Tag: "v1.2.2"}, quiet)
			if (err != nil) != (c.refusal != "") || !strings.Contains(fmt.Sprint(err), c.refusal) {
				t.Errorf("got %v, want the refusal %q", err, c.refusal)
			}
			if strings.Contains(note, unchecked) != (c.note != "") {
				t.Errorf("got %q, want the note %q", note, c.note)
			}
		})
	}
}

func TestTheTrialIsWhatTheNodeWouldRun(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		conf    configuration
		reader  bool
		key     string
		lines   int // with that key
		skipped bool
	}{
		"a producer":    {key: "producer-name", lines: 1},
		"a reader":      {reader: true, key: "producer-name"},
		"two names":     {conf: configuration{Template: "agent-name = a\nagent-name = b"}, key: "agent-name", lines: 1},
		"stock plugin":  {conf: configuration{Template: "plugin = eosio::http_plugin"}, key: "producer-name", lines: 1},
		"custom plugin": {conf: configuration{Overlay: "plugin = eosio::net_plugin,eosio::sql_plugin"}, skipped: true},
		"one in args":   {conf: configuration{Args: []string{"--plugin", "eosio::sql_plugin"}}, skipped: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t)
			seen := filepath.Join(t.TempDir(), "seen")
			r.VersionFolder("v1.2.2", `cat "$2/config.ini" > `+seen, "")
			o := r.options()
			o.Settings.Producers = []string{"bp"}
			if c.reader {
				r.Cfg.Manager.Reader, o.Settings.DeepMind = true, &node.DeepMind{File: os.DevNull}
			}
			u := noderig.Must[*Updater](t)(Open(r.Cfg, o))
			note, err := u.checkConfig(t.Context(), noderig.Must[version](t)(u.version("v1.2.2")), c.conf)
			text, unseen := os.ReadFile(seen)
			if err != nil || (unseen != nil) != c.skipped || strings.Contains(note, "sql_plugin") != c.skipped {
				t.Fatalf("got %q, %v and the config.ini %q, want a skipped trial: %t", note, err, text, c.skipped)
			}
			if got := strings.Count(string(text), "\n"+c.key+" ="); got != c.lines {
				t.Errorf("got %d lines of %s, want %d", got, c.key, c.lines)
			}
		})
	}
}

func TestTheTrialHasNothingOfTheNode(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	seen := filepath.Join(t.TempDir(), "seen")
	r.VersionFolder("v1.2.2", `{ echo "$@"; cat "$2/config.ini"; } > `+seen, "")
	u := noderig.Must[*Updater](t)(r.openHome())
	conf := configuration{
		Template: "signature-provider = PUB_BLS_live=KEY:PVT_BLS_live\npeer-private-key = live\nblocks-dir = /live\n" +
			"p2p-peer-address = live.invalid:1\nnet-threads = 3\n",
		Args: []string{"--snapshot", "/live.bin", "--state-history-endp=live.invalid:2", "--chain-threads=3"},
	}
	if _, err := u.checkConfig(t.Context(), noderig.Must[version](t)(u.version("v1.2.2")), conf); err != nil {
		t.Fatal(err)
	}
	got := string(noderig.Must[[]byte](t)(os.ReadFile(seen)))
	if strings.Contains(got, "live") || strings.Contains(got, r.Cfg.Node.DataDir) ||
		!strings.Contains(got, "net-threads = 3") || !strings.Contains(got, "--chain-threads=3") {
		t.Errorf("got %s, want both numbers of threads, and nothing that is live", got)
	}
}
