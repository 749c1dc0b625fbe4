package main

import (
	"crypto/tls"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"roundtable/api"
	"roundtable/security"
)

// hostOf is the home of m1, whose manager does not run, and the API of m2, which wants a certificate of the cluster.
func hostOf(t *testing.T, f *fakeAPI) (home string) {
	t.Helper()
	dir := t.TempDir()
	files := map[string]security.Files{"m1": security.InHome(filepath.Join(dir, "m1")), "m2": security.InHome(filepath.Join(dir, "m2"))}
	home = filepath.Join(dir, "m1")
	put(t, filepath.Join(home, "config.toml"), "[manager]\nid = \"m1\"\n")
	put(t, filepath.Join(dir, "m2", "config.toml"), "")
	ca, gossipKey, err := security.Found(files["m1"], "demo", testNow)
	if err != nil {
		t.Fatal(err)
	}
	for id, file := range files {
		if err := ca.Admit(file, id, []string{"127.0.0.1"}, gossipKey, testNow); err != nil {
			t.Fatal(err)
		}
	}
	m2, err := security.Open(security.Config{Files: files["m2"], Member: "m2", Now: func() time.Time { return testNow }})
	if err != nil {
		t.Fatal(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if security.Peer(r.TLS) != "m1" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		f.Config.Handler.ServeHTTP(w, r)
	}), ReadHeaderTimeout: time.Minute}
	served := make(chan struct{})
	go func() {
		defer close(served)
		_ = s.Serve(tls.NewListener(listener, m2.API(func(string) {})))
	}()
	t.Cleanup(func() {
		_ = s.Close()
		<-served
	})
	put(t, filepath.Join(home, "raft", "apis.json"), `{"m1":"https://127.0.0.1:1","m2":"https://`+listener.Addr().String()+`"}`)
	return home
}

// TestManagerIsDown: on the host of a manager that does not run, another member answers with what this home may read, and changes
// nothing.
func TestManagerIsDown(t *testing.T) {
	noLeaks(t)
	f := newFakeAPI(t)
	f.on("GET /cluster", exampleOverview())
	home := hostOf(t, f)
	for _, environment := range []map[string]string{{}, {"ROUNDTABLE_TOKEN": planted}} {
		for name, value := range environment {
			t.Setenv(name, value)
		}
		code, out, errs := command("status", "--home", home)
		if code != exitDone || !strings.HasPrefix(out, "ok: nothing is wrong\n") || errs != "m1's manager is not running; m2 says:\n" {
			t.Errorf("exit %d: %s%s", code, out, errs)
		}
	}
	if code, out, errs := command("status", "--check", "--home", home); code != exitDone || !strings.HasPrefix(out, "ROUNDTABLE OK - ") || errs != "" {
		t.Errorf("exit %d: %s%s", code, out, errs)
	}
	for _, r := range f.asked {
		if r.Header.Get("Authorization") != "" {
			t.Error("a token was sent")
		}
	}
	f.asked = nil
	if code, out, errs := command("healthcheck", "--role", "synced", "--home", home); code != exitUnreachable || len(f.asked) > 0 {
		t.Errorf("another member answered the health check: exit %d: %s%s", code, out, errs)
	}
	if code, _, errs := command("handoff", "--home", home); code != exitUnreachable || !strings.Contains(errs, "m1's manager is not running, and nothing was changed") || !strings.Contains(errs, "on the host of m2") || len(f.asked) > 0 {
		t.Errorf("exit %d: %s", code, errs)
	}
	if err := os.Remove(filepath.Join(home, "raft", "apis.json")); err != nil {
		t.Fatal(err)
	}
	if code, _, errs := command("status", "--home", home); code != exitUnreachable || !strings.Contains(errs, "no manager runs with that home") {
		t.Errorf("exit %d: %s", code, errs)
	}
}

// TestWatchGoesOn: when the member that is watched dies, another one is, which nobody had named.
func TestWatchGoesOn(t *testing.T) {
	one, two := newFakeAPI(t), newFakeAPI(t)
	seen := exampleOverview()
	one.on("GET /cluster", seen)
	one.on("GET /cluster/members", []api.Member{{ID: "a", API: one.URL}, {ID: "b", API: two.URL}})
	seen.Member = "b"
	two.on("GET /cluster", seen)
	term := newTerminal(t, 24, 80)
	ended := make(chan int, 1)
	go func() {
		code, _ := term.run(nil, "status", "--watch", "--server", one.URL)
		ended <- code
	}()
	term.seen.await(t, "seen by a")
	one.CloseClientConnections()
	one.Close()
	term.seen.await(t, "no answer from a; b goes on")
	term.seen.await(t, "seen by b")
	if err := syscall.Kill(os.Getpid(), syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	if code := <-ended; code != exitDone {
		t.Errorf("exit %d", code)
	}
}

// TestInstalledButNotRunning: after an upgrade of the package the manager of this host runs the old version until it is restarted.
func TestInstalledButNotRunning(t *testing.T) {
	o := exampleOverview()
	a := &app{servers: []*server{{local: true}}}
	defer func(v string) { version = v }(version)
	for now, want := range map[string]int{"dev": 0, "v0.1.0": 0, "v0.2.0": 1} {
		version = now
		if list := a.alerts(o); len(list) != want {
			t.Errorf("%s: %v", now, list)
		}
	}
	a.servers[0].local = false // somebody else's machine
	if list := a.alerts(o); len(list) != 0 {
		t.Errorf("%v", list)
	}
}
