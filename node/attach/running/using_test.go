package running

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"roundtable/chain/nodefiles"
	"roundtable/internal/proc"
)

// child adds a process with a parent, a name and a state; it shares this host's mounts.
func (h host) child(pid, parent, name, state string, args ...string) {
	h.process(pid, "/", "/", nil, args...)
	ppid, _ := strconv.Atoi(parent)
	h.stat(pid, proc.Stat{Name: name, State: proc.State(state[0]), Parent: ppid})
	h.link("proc/"+pid+"/ns/mnt", "mnt:[1]")
}

func (h host) opens(pid, file, flags string) {
	h.link("proc/"+pid+"/fd/7", file)
	h.write("proc/"+pid+"/fdinfo/7", "pos:\t0\nflags:\t"+flags+"\n")
}

func pidsOf(t *testing.T, all []Node, err error) (unmanaged []int) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range all {
		if !n.Managed {
			unmanaged = append(unmanaged, n.PID)
		}
	}
	return unmanaged
}

// TestForksAreOneNode: a released nodeos forks two processes for EOS VM OC, with its own command line.
func TestForksAreOneNode(t *testing.T) {
	h := newHost(t)
	line := []string{"nodeos", "-d", h.root + "/data"}
	h.child("41", "1", "nodeos", "S", line...)
	h.child("42", "41", "nodeos", "S", line...) // it has not renamed itself yet
	h.child("43", "42", "oc-trampoline", "S", line...)
	h.child("44", "1", "oc-monitor", "S", "nodeos", "-d", "/of/a/node/that/has/ended")
	all, _, err := h.proc().Find()
	if got := pidsOf(t, all, err); !slices.Equal(got, []int{41}) {
		t.Errorf("found %v", got)
	}
	if n, err := h.proc().At(43); err != nil || n.PID != 41 {
		t.Errorf("a fork leads to %d: %v", n.PID, err)
	}
}

func TestNodesOfAnyName(t *testing.T) {
	h := newHost(t)
	data := nodefiles.Resolve(h.root) + "/data"
	log := data + "/blocks/blocks.log"
	h.write("data/blocks/blocks.log", "")
	h.link("current", data)
	h.child("41", "1", "x", "S", "/opt/nodeos-wax", "--data-dir", h.root+"/current") // it is starting
	h.child("42", "1", "x", "S", "/opt/telos", "--data-dir", data)
	h.opens("42", log, "0100002")
	h.child("43", "1", "x", "S", "dd")
	h.opens("43", log, "0100001")
	h.child("44", "1", "x", "S", "tar", "-d", data) // it only reads
	h.opens("44", log, "0100000")
	h.child("45", "1", "x", "S", "tee")
	h.opens("45", data+"/stderr.txt", "0100001")
	h.child("46", "1", "x", "S", "nodeos_exporter", "--port", "1")
	h.child("47", "1", "x", "S", "tmux", "new", "nodeos", "--data-dir", data)
	h.child("48", "1", "x", "S", "nodeos", "--data-dir", "/elsewhere")
	h.child("50", "49", "x", "S", "nodeos", "--data-dir", data) // the manager has not noted it yet
	h.child("49", "1", "x", "S", "roundtable", "run")
	h.write("data/roundtable.lock", `{"manager":{"pid":49,"start":500},"child":{"pid":41,"start":7}}`) // that pid was reused

	all, _, err := h.proc().Find()
	if got := pidsOf(t, all, err); !slices.Equal(got, []int{41, 42, 48}) {
		t.Errorf("found %v", got)
	}
	all, err = h.proc().Using(data)
	if got := pidsOf(t, all, err); !slices.Equal(got, []int{41, 42, 43}) || len(all) != 4 {
		t.Errorf("%d processes use the data, unmanaged: %v", len(all), got)
	}
}

func TestAlive(t *testing.T) {
	h := newHost(t)
	h.write("proc/sys/kernel/random/boot_id", "now\n")
	h.child("41", "1", "any name", "S", "x")
	h.child("42", "1", "nodeos", "Z", "x")
	h.stat("43", proc.Stat{Name: "nodeos", State: proc.Zombie, Parent: 1, Threads: 2}) // a thread still writes
	for process, want := range map[Process]bool{
		{41, 500, "now"}: true, {PID: 41}: true, {41, 499, "now"}: false, {41, 500, "before"}: false,
		{42, 500, "now"}: false, {43, 500, "now"}: true, {44, 500, "now"}: false,
	} {
		if got, err := h.proc().Alive(process); got != want || err != nil {
			t.Errorf("%+v: %v, %v", process, got, err)
		}
	}
	h.write("proc/41/root/proc/sys/kernel/random/boot_id", "of the kernel\n")
	if got, err := h.proc().Alive(Process{41, 500, "of the kernel"}); !got || err != nil {
		t.Errorf("a service that sees another boot ID than this container: got %t, %v, want it alive", got, err)
	}
	h.write("proc/45/stat", "cut off")
	if _, err := h.proc().Alive(Process{PID: 45}); err == nil {
		t.Error("an unreadable process is not reported as unknown")
	}
}

func TestEndpoints(t *testing.T) {
	dir := t.TempDir()
	write(t, filepath.Join(dir, "config.ini"), `http-server-address = http-category-address
http-category-address = chain_ro,0.0.0.0:81
http-category-address = producer_ro,localhost:82
http-category-address = producer_rw,../rw.sock
http-category-address = net_ro,[::1]:83
`)
	n := find(t, start(t, dir, "nodeos", "--config-dir=.", "--data-dir=data"))
	for category, want := range map[string]string{
		"chain_ro": "127.0.0.1:81", "producer_ro": "127.0.0.1:82", "producer_rw": "unix://" + dir + "/rw.sock",
		"net_ro": "[::1]:83", "net_rw": "",
	} {
		if got := n.Endpoint(category); got != want {
			t.Errorf("%s: %q, want %q", category, got, want)
		}
	}
	if host := n.Host(); host != "" {
		t.Errorf("nodeos refuses the Host header %q", host)
	}
}

func TestTuningOfARealProcess(t *testing.T) {
	got := Proc("/proc").Tuning(os.Getpid())
	if got.CPUs == "" || got.Umask == "" || got.Limits["stack size"] == "" || got.Limits["open files"] == "" {
		t.Errorf("%+v", got)
	}
}
