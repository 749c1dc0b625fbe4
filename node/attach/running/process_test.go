package running

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestMain lets the test program stand for nodeos: started by that name it waits until its standard input ends.
func TestMain(m *testing.M) {
	if strings.HasPrefix(filepath.Base(os.Args[0]), "nodeos") {
		_, _ = os.Stdout.WriteString("up\n")
		_, _ = os.Stdin.Read(make([]byte, 1))
		return
	}
	os.Exit(m.Run())
}

// start runs the stand-in in a folder until the test ends.
func start(t *testing.T, dir, name string, args ...string) int {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	c := exec.CommandContext(t.Context(), self, args...)
	c.Args[0], c.Dir, c.Env = name, dir, []string{"HOME=" + dir}
	in, err := c.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := c.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = in.Close(); _ = c.Wait() })
	if _, err := out.Read(make([]byte, 3)); err != nil { // it has become the program
		t.Fatal(err)
	}
	return c.Process.Pid
}

func write(t *testing.T, file, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func find(t *testing.T, pid int) Node {
	t.Helper()
	all, _, err := Find()
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(all, func(n Node) bool { return n.PID == pid })
	if i < 0 {
		t.Fatalf("pid %d is not among %d nodes", pid, len(all))
	}
	return all[i]
}

func TestFindsANodeAndItsSettings(t *testing.T) {
	dir := t.TempDir()
	write(t, filepath.Join(dir, "etc", "config.ini"), "\ufeffhttp-server-address = 0.0.0.0:8800 # all\nproducer-name = one\nplugin = eosio::producer_plugin eosio::net_api_plugin\nagent-name = file\n")
	n := find(t, start(t, dir, "/opt/leap/nodeos-5.0.3", "--config-dir", "etc", "-d", "chain", "--agent-name=line", "-p", "two"))
	if n.DataDir != filepath.Join(dir, "chain") || n.ConfigFile != filepath.Join(dir, "etc", "config.ini") {
		t.Errorf("%+v", n)
	}
	if got := n.HTTP(); got != "127.0.0.1:8800" {
		t.Errorf("HTTP at %q", got)
	}
	if got := n.All("producer-name"); !slices.Equal(got, []string{"one", "two"}) {
		t.Errorf("producers %q", got)
	}
	if got := n.All("agent-name"); !slices.Equal(got, []string{"line"}) {
		t.Errorf("the command line wins, got %q", got)
	}
	if !n.Has("net_api_plugin") || n.Has("producer_api_plugin") {
		t.Error("plugins are not recognised")
	}
}

func TestDefaultsOfANode(t *testing.T) {
	dir := t.TempDir()
	n := find(t, start(t, dir, "nodeos"))
	home := filepath.Join(dir, ".local", "share", "eosio", "nodeos")
	if n.ConfigFile != filepath.Join(home, "config", "config.ini") || n.DataDir != filepath.Join(home, "data") || n.HTTP() != "127.0.0.1:8888" {
		t.Errorf("%+v, HTTP at %q", n, n.HTTP())
	}
}

func TestAddresses(t *testing.T) {
	dir := t.TempDir()
	for _, c := range []struct{ ini, want string }{
		{"http-server-address = 10.1.2.3:80", "10.1.2.3:80"},
		{"http-server-address = [::]:8888", "127.0.0.1:8888"},
		{"http-server-address = :8888", "127.0.0.1:8888"},
		{"http-server-address =\nunix-socket-path = keys/n.sock", "unix://" + filepath.Join(dir, "data", "keys", "n.sock")},
		{"http-server-address =", ""},
		{"http-server-address = http-category-address\nhttp-category-address = net_ro,:1\nhttp-category-address = chain_ro,127.0.0.1:81", "127.0.0.1:81"},
		{"http-server-address = http-category-address\nhttp-category-address = chain_ro,./ro.sock", "unix://" + filepath.Join(dir, "data", "ro.sock")},
	} {
		write(t, filepath.Join(dir, "config.ini"), c.ini+"\n")
		n := find(t, start(t, dir, "nodeos", "--config-dir=.", "--data-dir=data"))
		if got := n.HTTP(); got != c.want {
			t.Errorf("%q: %q, want %q", c.ini, got, c.want)
		}
	}
}

func TestOthersAreNoNodeos(t *testing.T) {
	all, _, err := Find()
	if err != nil {
		t.Fatal(err)
	}
	if slices.ContainsFunc(all, func(n Node) bool { return n.PID == os.Getpid() }) {
		t.Error("this test is taken for a nodeos")
	}
}
