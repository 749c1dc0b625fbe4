package baseline

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"roundtable/drill"
)

func needPrograms(t *testing.T, names ...string) {
	t.Helper()
	for _, name := range names {
		if _, err := exec.LookPath(name); err != nil {
			t.Skipf("%s is not installed", name)
		}
	}
}

func needKeepalived(t *testing.T) {
	t.Helper()
	if err := exec.CommandContext(t.Context(), "unshare", "--net", "true").Run(); err != nil {
		t.Skipf("keepalived runs in network namespaces, which need root: unshare: %v", err)
	}
	needPrograms(t, "keepalived", "ip", "nft", "bash", "ping", "flock")
}

func TestKeepalivedRefusesTheMachinesOwnNetwork(t *testing.T) {
	for _, address := range []string{"127.0.0.1", "127.77.0.10", "192.0.2.7", "127.0.0.1:9000", ""} {
		if link, err := drillLink(address); err == nil {
			t.Errorf("%q: it would run on %s", address, link.Name)
		}
	}
}

// TestProducerScript runs the script against a fake nodeos, with a fake ping and a fake list of addresses.
func TestProducerScript(t *testing.T) {
	needPrograms(t, "bash", "flock")
	type world struct{ master, released, cutOff, paused, down, hangs, stuck bool }
	for _, c := range []struct {
		name, verb string
		world
		request string // what nodeos is told
		fails   bool
	}{
		{"the master is resumed", "apply", world{master: true, paused: true}, "resume", false},
		{"a backup is paused", "apply", world{}, "pause", false},
		{"a master that is cut off is not resumed", "apply", world{master: true, cutOff: true}, "pause", false},
		{"nor is one that hands over", "apply", world{master: true, released: true}, "pause", false},
		{"a stop pauses the master", "pause", world{master: true}, "pause", false},
		{"a healthy master is left alone", "check", world{master: true}, "", false},
		{"a restarted node is resumed", "check", world{master: true, paused: true}, "resume", false},
		{"a pause that failed is repeated", "check", world{}, "pause", false},
		{"the master's head must advance", "check", world{master: true, stuck: true}, "", true},
		{"a backup's need not", "check", world{paused: true, stuck: true}, "", false},
		{"nodeos must answer", "check", world{paused: true, down: true}, "", true},
		{"and in time", "check", world{paused: true, hangs: true}, "", true},
		{"one host that answers is enough", "uplink", world{}, "", false},
		{"none is not", "uplink", world{cutOff: true}, "", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			var mu sync.Mutex
			var told []string
			node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch verb := filepath.Base(r.URL.Path); {
				case c.down:
					w.WriteHeader(http.StatusServiceUnavailable)
				case c.hangs:
					<-r.Context().Done()
				case verb == "get_info":
					_, _ = io.WriteString(w, `{"chain_id":"00","head_block_num":8,"head_block_producer":"true"}`)
				case verb == "paused":
					fmt.Fprint(w, c.paused)
				default:
					mu.Lock()
					defer mu.Unlock()
					told = append(told, verb)
				}
			}))
			defer node.Close()
			dir := t.TempDir()
			cfg := Config{NodeHTTP: node.Listener.Addr().String(), NodePeers: []string{"dead:1", "alive:1"}}
			if err := writeFiles(dir, cfg, "eth0"); err != nil {
				t.Fatal(err)
			}
			files := map[string]string{
				"addresses":  "|-- 192.0.2.10\n   /32 host LOCAL\n",
				"ping":       fmt.Sprintf("#!/bin/sh\ncase $* in *alive) ! %t ;; *) false ;; esac\n", c.cutOff),
				lastHeadFile: "7\n",
			}
			if c.master {
				files["addresses"] += "|-- " + virtualAddress + "\n   /32 host LOCAL\n"
			}
			if c.stuck {
				files[lastHeadFile] = "8\n"
			}
			if c.released {
				files[releasedFile] = ""
			}
			for name, text := range files {
				if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700); err != nil {
					t.Fatal(err)
				}
			}
			script := exec.CommandContext(t.Context(), "/bin/bash", scriptFile, c.verb)
			script.Dir, script.Env = dir, append(scriptEnv(cfg), "ADDRESSES=addresses", "PATH="+dir+":"+os.Getenv("PATH"))
			out, err := script.CombinedOutput()
			mu.Lock()
			defer mu.Unlock()
			if got := strings.Join(told, " "); got != c.request || (err != nil) != c.fails {
				t.Errorf("nodeos was told %q, want %q; error %v, want one: %t\n%s", got, c.request, err, c.fails, out)
			}
		})
	}
}

// processes returns the names and states of the live processes that run in a member's keepalived folder.
func processes(t *testing.T, m *drill.Member) (list []string) {
	t.Helper()
	all, err := filepath.Glob("/proc/[0-9]*")
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range all {
		dir, _ := os.Readlink(p + "/cwd")
		if stat, err := os.ReadFile(p + "/stat"); err == nil && dir == filepath.Join(m.Home, "keepalived") {
			list = append(list, string(stat[bytes.IndexByte(stat, '('):bytes.LastIndexByte(stat, ')')+3]))
		}
	}
	return list
}

// TestFaultsReachAllOfKeepalived: a process that escaped a freeze or a kill would send adverts for a dead host.
func TestFaultsReachAllOfKeepalived(t *testing.T) {
	t.Parallel()
	c := start(t, Keepalived)
	m := c.holder()
	count := func(suffix string) (n, of int) {
		list := processes(t, m)
		for _, p := range list {
			if strings.HasSuffix(p, suffix) {
				n++
			}
		}
		return n, len(list)
	}
	if err := c.Freeze(m, drill.Both); err != nil {
		t.Fatal(err)
	}
	if n, of := count(" T"); n < 2 || n != of {
		t.Errorf("after a freeze: %v", processes(t, m))
	}
	next := c.holder(m.ID)
	if err := c.Thaw(m, drill.Manager); err != nil {
		t.Fatal(err)
	}
	if n, _ := count(" T"); n > 0 {
		t.Errorf("after a thaw of the manager: %v", processes(t, m))
	}
	if err := c.KillMember(t.Context(), next); err != nil {
		t.Fatal(err)
	}
	if list := processes(t, next); len(list) > 0 {
		t.Errorf("after a kill: %v", list)
	}
}

// TestKeepalivedBackupThatIsCutOff shows what the uplink check is for: VRRP alone would let the backup sign.
func TestKeepalivedBackupThatIsCutOff(t *testing.T) {
	t.Parallel()
	full(t)
	c := start(t, Keepalived)
	master, backup := c.holder(), c.Members[0]
	if backup == master {
		backup = c.Members[1]
	}
	for _, m := range c.Members {
		if err := c.Cut(m, backup); err != nil {
			t.Fatal(err)
		}
	}
	c.blocks(master, 8)
	if nodes, _ := c.signed(c.first); nodes[backup.ID] > 0 {
		t.Errorf("%s signed while it was cut off: %v", backup.ID, nodes)
	}
}
