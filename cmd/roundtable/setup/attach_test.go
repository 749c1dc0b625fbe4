package setup

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/config"
	"roundtable/internal/fsutil"
	"roundtable/internal/security"
	"roundtable/node/attach"
)

// attachedFounder returns a home that an attach with --cluster has left, with the manager's files.
func attachedFounder(t *testing.T) (Host, Options) {
	t.Helper()
	host := Host{Stdin: strings.NewReader(""), Stdout: io.Discard, Stderr: io.Discard, Now: time.Now}
	opts := newFounder(t).opts
	opts.Attached = &attach.Plan{Settings: &attach.Settings{}}
	opts.Attached.Node.DataDir = t.TempDir()
	for _, name := range []string{attach.Template, selectedConfigFile} {
		writeInHome(t, opts, name)
	}
	if err := Attach(t.Context(), host, opts); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"raft/log", selectedConfigFile} {
		writeInHome(t, opts, name)
	}
	return host, opts
}

func writeInHome(t *testing.T, opts Options, name string) {
	t.Helper()
	file := filepath.Join(opts.Home, name)
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte("# text\n"), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestARepeatedAttachUsesItsOwnFlags(t *testing.T) {
	for name, c := range map[string]struct {
		change      func(*Options)
		got         func(*config.Config) string
		want        string
		sameCluster bool
	}{
		"--nodeos": {
			func(o *Options) { o.Nodeos = "/opt/nodeos" },
			func(c *config.Config) string { return c.Node.Path }, "/opt/nodeos", true,
		},
		"--advertise": {
			func(o *Options) { o.Advertise = "bp1" }, func(c *config.Config) string { return c.Manager.Advertise }, "bp1", true,
		},
		"--id": {func(o *Options) { o.ID = "m7" }, func(c *config.Config) string { return c.Manager.ID }, "m7", false},
		"--producers": {
			func(o *Options) { o.Producers = []string{"mybp"} },
			func(c *config.Config) string { return c.Cluster.Producers[0] }, "mybp", false,
		},
	} {
		host, opts := attachedFounder(t)
		c.change(&opts)
		if err := Attach(t.Context(), host, opts); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		written, err := readConfig(opts.Home)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if got := c.got(written); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		if got := fsutil.IsPresent(filepath.Join(opts.Home, "raft/log")); got != c.sameCluster {
			t.Errorf("%s: got the first raft log: %t, want %t", name, got, c.sameCluster)
		}
		if fsutil.IsPresent(filepath.Join(opts.Home, selectedConfigFile)) {
			t.Errorf("%s: the manager would still start the first run's configuration", name)
		}
	}
}

func TestARepeatedAttachJoinsInsteadOfFounding(t *testing.T) {
	host, opts := attachedFounder(t)
	members := &inviters{}
	host.Client = func(*tls.Config) *http.Client { return &http.Client{Transport: members} }
	invite, _, _ := security.NewInvite()
	cas := []string{strings.Repeat("a", 64)}
	join := security.Join{Member: "m4", APIs: []string{"https://well"}, CAs: cas, Invite: invite}
	opts.Cluster, opts.ID, opts.Join = "", "", join.Text()
	err := Attach(t.Context(), host, opts) // the answer has no certificate, so it gets no further than the request
	if !slices.Equal(members.asked, []string{"well"}) || IsComplete(opts.Home) {
		t.Errorf("got %v after asking %v, want a request to join, and the first run's cluster set aside", err, members.asked)
	}
	if kept, _ := filepath.Glob(filepath.Join(opts.Home, "replaced", "tls.*", "ca.key")); len(kept) != 1 {
		t.Errorf("got the copies %v, want the first run's CA key", kept)
	}
}

func TestAResumedAttachNamesAFlagThatItCannotUse(t *testing.T) {
	host, opts := attachedFounder(t)
	opts.Attached = nil
	given := func(flag string) bool { return slices.Contains([]string{"cluster", "advertise", "api"}, flag) }
	for want, change := range map[string]func(*Options){
		"":          func(o *Options) { o.Raft = "a default, which is not given" },
		"advertise": func(o *Options) { o.Advertise = "bp1" },
		"cluster":   func(o *Options) { o.Cluster = "other" },
	} {
		changed := opts
		change(&changed)
		if got, err := ChangedFlag(host, changed, given); got != want || err != nil {
			t.Errorf("got %s, want %q", fmt.Sprint(got, err), want)
		}
	}
}
