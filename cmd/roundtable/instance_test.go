package main

import (
	"bytes"
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/setup"
	"roundtable/internal/instance"
	"roundtable/test/kit"
)

// sharedHost is a file system with instances.
type sharedHost struct {
	t    *testing.T
	root string
}

func newSharedHost(t *testing.T) sharedHost {
	configHome(t)
	root, err := os.MkdirTemp("", "rt-") // short enough for sockets
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(root)) })
	return sharedHost{t, root}
}

func (h sharedHost) install(name instance.Name, config string) (home string) {
	return filepath.Dir(writeFile(h.t, filepath.Join(h.root, name.Home(), "config.toml"), config))
}

// start serves a cluster whose lease m1 holds on an instance's socket.
func (h sharedHost) start(name instance.Name, cluster string, alerts ...wire.Alert) *fakeAPI {
	f := newFakeAPI(h.t)
	f.on("GET /cluster", wire.Overview{Cluster: cluster, Alerts: alerts, Lease: wire.Lease{Epoch: 1, Holder: "m1"}})
	l, err := net.Listen("unix", filepath.Join(h.install(name, ""), "api.sock"))
	must(h.t, err)
	s := &httptest.Server{Listener: l, Config: &http.Server{Handler: f.Config.Handler}}
	s.Start()
	h.t.Cleanup(s.Close)
	return f
}

func (h sharedHost) run(line string) (code int, stdout, stderr string) {
	var out, errs bytes.Buffer
	code = run(strings.Fields(line), machine{
		stdin: strings.NewReader(""), stdout: &out, stderr: &errs, getenv: os.Getenv, now: time.Now,
		root: h.root, socket: h.root + localSocket,
	})
	return code, out.String(), errs.String()
}

func TestAChangeGoesToTheChosenClusterAndNamesIt(t *testing.T) {
	for _, tc := range []struct{ line, environment, cluster, refusal string }{
		{line: "handoff", cluster: "main"},
		{line: "handoff --instance testnet", cluster: "test"},
		{line: "handoff", environment: "INSTANCE=testnet", cluster: "test"},
		{line: "upgrade v1.2.2 --members m1 --yes", environment: "INSTANCE=testnet", cluster: "test"},
		{line: "handoff --instance default", environment: "INSTANCE=testnet", cluster: "main"},
		{line: "handoff --instance testnet", environment: "HOME=/nowhere", cluster: "test"},
		{line: "handoff --instance tesnet", refusal: `no instance "tesnet"`},
		{line: "handoff --instance=", refusal: "not a valid instance name"},
		{line: "handoff --instance ../roundtable", refusal: "not a valid instance name"},
		{line: "handoff --instance testnet --context prod", refusal: "both given"},
		{line: "handoff", environment: "INSTANCE=testnet HOME=/nowhere", refusal: "both set"},
	} {
		t.Run(tc.environment+" "+tc.line, func(t *testing.T) {
			h := newSharedHost(t)
			clusters := map[string]*fakeAPI{"main": h.start(instance.Default, "main"), "test": h.start("testnet", "test")}
			for setting := range strings.FieldsSeq(tc.environment) {
				name, value, _ := strings.Cut(setting, "=")
				t.Setenv("ROUNDTABLE_"+name, value)
			}
			code, _, errs := h.run(tc.line)
			if tc.refusal != "" && (code != exit.Usage || !strings.Contains(errs, tc.refusal)) {
				t.Errorf("exit %d: %s", code, errs)
			}
			for name, f := range clusters {
				changed := f.changed()
				if want := name == tc.cluster; changed != want || strings.HasPrefix(errs, "cluster: "+name+"\n") != want {
					t.Errorf("%s was changed: %t; stderr: %s", name, changed, errs)
				}
			}
		})
	}
}

func TestClustersListsInstancesAndContexts(t *testing.T) {
	h := newSharedHost(t)
	remote := h.start(instance.Default, "main")
	h.start("testnet", "test", wire.Alert{Severity: wire.Warning, Text: "m3 is down"})
	h.run("context add far --server " + remote.URL)
	h.run("context add near --instance testnet")
	h.install("stopped", "")

	code, out, errs := h.run("clusters --output json")
	var rows []clusterRow
	must(t, json.Unmarshal([]byte(out), &rows))
	var got []string
	for _, r := range rows {
		got = append(got, strings.Join([]string{r.Instance, r.Context, r.Cluster, r.State, r.Holder}, ","))
	}
	want := []string{"default,,main,ok,m1", "stopped,,,unknown,", "testnet,near,test,warning,m1", ",far,main,ok,m1"}
	if code != exit.OK || !slices.Equal(got, want) {
		t.Errorf("exit %d: %q\n%s", code, got, errs)
	}
	if _, out, _ := h.run("clusters"); strings.Count(out, "\n") != 1+len(want) || !strings.Contains(out, "m3 is down") {
		t.Errorf("not one line for each cluster:\n%s", out)
	}
}

func TestClustersIsNotOKWhileProductionIsUnknown(t *testing.T) {
	h := newSharedHost(t)
	unknown := wire.Production{Verdict: wire.VerdictUnknown, Text: "Production unknown."}
	h.start(instance.Default, "main").on("GET /cluster", wire.Overview{Cluster: "main", Production: unknown})
	_, out, errs := h.run("clusters --output json")
	var rows []clusterRow
	must(t, json.Unmarshal([]byte(out), &rows))
	if len(rows) != 1 || rows[0].State != "unknown" || rows[0].Problem != unknown.Text {
		t.Errorf("got %s%s, want one cluster whose production is unknown", out, errs)
	}
}

func TestErrorsPointToInstances(t *testing.T) {
	h := newSharedHost(t)
	h.install(instance.Default, "")
	h.install("testnet", "")
	if _, _, errs := h.run("status"); !strings.Contains(errs, "--instance: default, testnet") {
		t.Errorf("the instances are not listed: %s", errs)
	}
	const want = "roundtable config set --instance testnet slots=6"
	if _, _, errs := h.run("config set slots --instance testnet"); !strings.Contains(errs, want) {
		t.Errorf("got %q, want the hint %q", errs, want)
	}
}

func TestPortsAvoidStoppedInstancesAndOtherPrograms(t *testing.T) {
	h := newSharedHost(t)
	h.install("testnet", "[manager]\napi = \"0.0.0.0:19081\"\n")
	neighbors, err := setup.FindNeighbors(h.root, "/nowhere")
	must(t, err)
	host, _, _ := net.SplitHostPort(kit.LoopbackAddress(t))
	l, err := net.Listen("tcp", host+":19072")
	must(t, err)
	defer l.Close()
	api, raft := host+":19080", host+":19070"
	must(t, setup.ShiftPorts(t.Context(), neighbors, []*string{&api, &raft}))
	if api != host+":19083" || raft != host+":19073" {
		t.Errorf("got %s and %s", api, raft)
	}
}

func TestAttachRefusesAUserWhoCanReadAnotherInstance(t *testing.T) {
	h := newSharedHost(t)
	m, home := machine{root: h.root}, h.install("testnet", "")
	must(t, checkIsolated(m, home, 0))
	h.install(instance.Default, "")
	for uid, refused := range map[int]bool{0: true, os.Geteuid(): true, os.Geteuid() + 1: false} {
		if err := checkIsolated(m, home, uid); (err != nil) != refused {
			t.Errorf("user %d: %v", uid, err)
		}
	}
}
