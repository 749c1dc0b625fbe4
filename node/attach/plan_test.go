package attach

import (
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"roundtable/internal/instance"
)

var rewrite = flag.Bool("rewrite", false, "write the golden files anew, to be reviewed")

// golden returns the plan with the template and the unit, or why there is no plan, in the terms of the golden files.
func (m *machine) golden() string {
	m.t.Helper()
	p, refusal := m.draftPlan()
	if refusal != "" {
		return m.symbolic(refusal + "\n")
	}
	text := strings.Join(p.Lines(), "\n") + "\n---- nodeos.ini\n" + p.Settings.Template +
		"---- roundtable.service\n" + p.service[dropInFile(instance.DefaultHome)]
	if p.Public != "" || p.keptAPIAddress != "" {
		text = strings.ReplaceAll(text, p.HTTP, "127.0.0.1:FREE")
	}
	// These depend on where the temporary folder is.
	for _, lines := range []string{"PrivateTmp=no\nReadWritePaths=/tmp /var/tmp\n", "ProtectHome=read-only\n"} {
		text = strings.Replace(text, lines, "", 1)
	}
	return m.symbolic(text)
}

func testdata(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", name))
	must(t, err)
	return string(text)
}

// TestPlans compares the plans for configurations as producers have them.
func TestPlans(t *testing.T) {
	files, err := filepath.Glob("testdata/*.ini")
	if err != nil || len(files) == 0 {
		t.Fatal(err)
	}
	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), ".ini")
		m := newMachine(t, testdata(t, name+".ini"), "--snapshot", "/snap.bin", "--agent-name=bp1")
		m.chain.paused = name == "public"
		got := m.golden()
		if strings.Contains(got, "SECRET") {
			t.Errorf("%s: the producer's private key is in it:\n%s", name, got)
		}
		golden := filepath.Join("testdata", name+".golden")
		if *rewrite {
			must(t, os.WriteFile(golden, []byte(got), 0o600))
		}
		if want, err := os.ReadFile(golden); err != nil || string(want) != got {
			t.Errorf("%s (go test ./attach -run Plans -rewrite): %v\n%s", name, err, got)
		}
	}
}

// TestEditors reads a config.ini as editors save it.
func TestEditors(t *testing.T) {
	want := newMachine(t, testdata(t, "unit.ini")).golden()
	for name, save := range map[string]func(string) []byte{
		"Windows":                func(s string) []byte { return []byte("\ufeff" + strings.ReplaceAll(s, "\n", "\r\n")) },
		"without a last newline": func(s string) []byte { return []byte(strings.TrimSuffix(s, "\n")) },
		"Notepad's Unicode": func(s string) []byte {
			b := []byte{0xff, 0xfe}
			for _, u := range utf16.Encode([]rune(s)) {
				b = append(b, byte(u), byte(u>>8))
			}
			return b
		},
	} {
		m := newMachine(t, testdata(t, "unit.ini"))
		m.write("etc/config.ini", string(save(m.concrete(testdata(t, "unit.ini")))))
		m.age("etc/config.ini")
		if got := m.golden(); got != want {
			t.Errorf("%s:\n%s\nwant\n%s", name, got, want)
		}
	}
}

func TestADirtyBuildIsItsOwnVersion(t *testing.T) {
	if got, want := releaseVersion("v1.2.2-04bdb089edc7e3c3f954e0aab4a7f3cb48635788-dirty\n"), releaseVersion("v1.2.2"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestThePlanSaysWhatBecomesOfTheVote(t *testing.T) {
	m := newMachine(t, producerINI)
	m.planHas("!finalizer key")
	m.chain.change(func() { m.chain.savanna = true })
	m.planHas("it has no finalizer key")
	m.configure(producerINI + "signature-provider = PUB_BLS_own=KEY:PVT_BLS_hush\n")
	m.planHas("its finalizer key PUB_BLS_own... stays with it", "!hush", "!has no finalizer key")
}

func TestThePlanNamesPeersThatOnlyTheAPIKnows(t *testing.T) {
	m := newMachine(t, producerINI+"plugin = eosio::net_api_plugin\n# p2p-peer-address = old.example:9876\n"+
		"p2p-peer-address = my.peer.example:9876:blk\np2p-auto-bp-peer = other,bp.example:9876\n")
	m.planHas("not checked: whether peers were added")

	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `[{"peer":"old.example:9876"},{"peer":"peer.example:9876"},{"peer":"my.peer.example:9876:blk"},
			{"peer":"bp.example:9876"},{"peer":""}]`)
	}))
	defer api.Close()
	p := m.plan()
	p.Settings.dropped = nil
	p.api.net = Endpoint{Address: api.Listener.Addr().String()}
	p.listAPIPeers(t.Context())
	m.contains(strings.Join(p.Settings.dropped, "\n"), "peer old.example", "peer peer.example", "!my.peer", "!bp.example", "!peer ,")
}

func TestAKeyInTheStartCommandIsNotShown(t *testing.T) {
	m := newMachine(t, producerINI)
	m.options.StopCommand = "true"
	m.options.StartCommand = m.concrete("DIR/bin/nodeos --signature-provider K1=KEY:SECRET &")
	m.planHas("the way back: `DIR/bin/nodeos --signature-provider", "!SECRET")
}
