package running

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"roundtable/chain/nodeargs"
	"roundtable/internal/proc"
	"roundtable/internal/proc/proctest"
)

func TestPlaced(t *testing.T) {
	id := strings.Repeat("0f", 32)
	for group, want := range map[string]Placed{
		"/system.slice/nodeos.service":                                                 {Unit: "nodeos.service"},
		"/system.slice/system-nodeos.slice/nodeos@main.service":                        {Unit: "nodeos@main.service"},
		"/docker/" + id + "/system.slice/nodeos.service":                               {Unit: "nodeos.service"},
		"/system.slice/docker-" + id + ".scope":                                        {Container: id, Engine: "docker"},
		"/docker/" + id:                                                                {Container: id, Engine: "docker"},
		"/machine.slice/libpod-" + id + ".scope/container":                             {Container: id, Engine: "podman"},
		"/kubepods.slice/kubepods-pod1.slice/cri-containerd-" + id + ".scope":          {Container: id, Engine: "kubernetes"},
		"/user.slice/user-1000.slice/session-3.scope":                                  {},
		"/user.slice/user-1000.slice/user@1000.service/app.slice/nodeos.service":       {UserUnit: "nodeos.service"},
		"/user.slice/user-1000.slice/user@1000.service/app.slice/app-gnome-term.scope": {},
		"/": {},
		"/user.slice/user-1000.slice/user@1000.service/user.slice/libpod-" + id + ".scope/container": {
			Container: id, Engine: "podman", RootlessUID: 1000,
		},
	} {
		if got := parsePlacement(group); got != want {
			t.Errorf("%s: %+v, want %+v", group, got, want)
		}
	}
}

// host is a made-up machine: its /proc, and files.
type host struct {
	t    *testing.T
	root string
}

func (h host) write(name, text string) string {
	h.t.Helper()
	file := filepath.Join(h.root, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(text), 0o755)); err != nil {
		h.t.Fatal(err)
	}
	return file
}

func (h host) link(name, to string) {
	h.t.Helper()
	file := filepath.Join(h.root, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.Symlink(to, file)); err != nil {
		h.t.Fatal(err)
	}
}

// process adds one to /proc.
func (h host) process(pid, group, cwd string, env []string, args ...string) {
	h.write("proc/"+pid+"/cmdline", strings.Join(args, "\x00")+"\x00")
	h.write("proc/"+pid+"/environ", strings.Join(env, "\x00")+"\x00")
	h.write("proc/"+pid+"/status", "Name:\tnodeos\nUid:\t1001\t1002\t1001\t1001\nGid:\t1003\t1004\t1003\t1003\n")
	h.write("proc/"+pid+"/cgroup", "0::"+group+"\n")
	h.stat(pid, proc.Stat{Name: "no (de) os", Parent: 1})
	h.link("proc/"+pid+"/cwd", cwd)
	h.link("proc/"+pid+"/exe", args[0])
}

// stat writes the state of a process that started 500 ticks after the boot.
func (h host) stat(pid string, s proc.Stat) {
	s.PID, _ = strconv.Atoi(pid)
	s.StartTicks = 500
	h.write("proc/"+pid+"/stat", proctest.StatLine(s))
}

func newHost(t *testing.T) host {
	h := host{t, t.TempDir()}
	h.write("proc/stat", "cpu 1\nbtime 1000\nprocesses 1\n")
	h.write("proc/self/cgroup", "0::/user.slice/user-0.slice/session-1.scope\n")
	h.link("proc/self/ns/mnt", "mnt:[1]")
	return h
}

func (h host) proc() Proc { return Proc(filepath.Join(h.root, "proc")) }

func TestFind(t *testing.T) {
	h := newHost(t)
	program := h.write("usr/bin/nodeos", "#!/bin/sh\n")
	config := h.write("home/eos/.local/share/eosio/nodeos/config/config.ini", "\xef\xbb\xbfhttp-server-address = 0.0.0.0:8888\r\nplugin = a\r\nagent-name = x\r\n")
	h.process("41", "/system.slice/nodeos.service", "/", []string{"HOME=" + h.root + "/home/eos"}, program, "--plugin", "b", "--agent-name=y", "-p", "mybp")
	h.link("proc/41/ns/mnt", "mnt:[1]")
	h.write("proc/42/cmdline", "") // a kernel thread
	h.process("43", "/", "/", nil, "/bin/sh", "nodeos")
	all, hidden, err := h.proc().Find()
	if err != nil || hidden != 0 || len(all) != 1 {
		t.Fatalf("%+v %v", all, err)
	}
	n := all[0]
	if n.PID != 41 || n.Program != program || n.UID != 1002 || n.GID != 1004 || n.Unit != "nodeos.service" || n.ConfigFile != config ||
		n.DataDir != h.root+"/home/eos/.local/share/eosio/nodeos/data" || n.HTTP() != "127.0.0.1:8888" || n.Managed || !n.Edited || !n.Started.Equal(time.Unix(1005, 0)) {
		t.Errorf("%+v", n)
	}
	want := []nodeargs.Setting{{Key: "http-server-address", Value: "0.0.0.0:8888"}, {Key: "plugin", Value: "a"}, {Key: "plugin", Value: "b"}, {Key: "agent-name", Value: "y"}, {Key: "producer-name", Value: "mybp"}}
	if !slices.Equal(n.Settings, want) {
		t.Errorf("%q", n.Settings)
	}
	h.write("home/eos/.local/share/eosio/nodeos/data/roundtable.lock", `{"manager":{"pid":7,"start":1,"boot":""},"since":"","child":{"pid":41,"start":500,"boot":""}}`)
	if n, err := h.proc().At(41); err != nil || !n.Managed {
		t.Errorf("the manager is not seen: %v", err)
	}
	if _, err := h.proc().At(44); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("no process: %v", err)
	}
}

// TestContainer finds the files of a node in a container on the host.
func TestContainer(t *testing.T) {
	h := newHost(t)
	id := strings.Repeat("a1", 32)
	h.write("proc/self/mountinfo", "22 1 8:1 / / rw - ext4 /dev/sda1 rw\n30 22 8:17 / /mnt/fast rw - ext4 /dev/sdb1 rw\n31 22 0:52 / /var/lib/docker/overlay2/x/merged rw - overlay overlay rw\n")
	h.process("50", "/system.slice/docker-"+id+".scope", "/root", []string{"HOME=/root"}, "/usr/bin/nodeos", "--config-dir", "/config", "-d", "/data", "--state-dir=/fast disk/state")
	h.link("proc/50/ns/mnt", "mnt:[2]")
	h.link("proc/50/root", h.root+"/merged")
	h.write("merged/config/config.ini", "producer-name = mybp\n")
	h.write("proc/50/mountinfo", "90 80 0:52 / / rw - overlay overlay rw\n"+
		"91 90 8:1 /etc/nodeos /config ro - ext4 /dev/sda1 rw\n92 90 8:1 /var/lib/docker/volumes/chain/_data /data rw - ext4 /dev/sda1 rw\n"+
		"93 90 8:17 /state /fast\\040disk rw - ext4 /dev/sdb1 rw\n")
	n, err := h.proc().At(50)
	if err != nil {
		t.Fatal(err)
	}
	if n.ConfigFile != "/etc/nodeos/config.ini" || n.DataDir != "/var/lib/docker/volumes/chain/_data" || n.Container != id || n.Program != "/usr/bin/nodeos" {
		t.Errorf("%+v", n)
	}
	if at := n.OnHost("/fast disk/state"); at != "/mnt/fast/state/state" {
		t.Errorf("the state is at %q", at)
	}
	if at := n.OnHost("/root/.local"); at != "" {
		t.Errorf("the container's own layer is at %q", at)
	}
}

func TestAnAbsoluteLinkIsFollowedInsideTheContainer(t *testing.T) {
	for link, target := range map[string]string{"config/config.ini": "/shared/config.ini", "config": "/shared"} {
		t.Run(link, func(t *testing.T) {
			h := newHost(t)
			h.write("proc/self/mountinfo", "22 1 8:1 / / rw - ext4 /dev/sda1 rw\n")
			h.process("50", "/", "/root", []string{"HOME=/root"}, "/usr/bin/nodeos", "--config-dir", "/config")
			h.link("proc/50/ns/mnt", "mnt:[2]")
			h.link("proc/50/root", h.root+"/merged")
			h.write("proc/50/mountinfo", "90 80 0:52 / / rw - overlay overlay rw\n"+
				"91 90 8:1 /etc/nodeos /shared rw - ext4 /dev/sda1 rw\n")
			h.write("merged/shared/config.ini", "producer-name = mybp\n")
			h.link("merged/"+link, target)
			n, err := h.proc().At(50)
			if err != nil {
				t.Fatal(err)
			}
			if got := n.Get("producer-name"); got != "mybp" || n.ConfigFile != "/etc/nodeos/config.ini" {
				t.Errorf("got the producer %q from %q, want mybp from /etc/nodeos/config.ini", got, n.ConfigFile)
			}
		})
	}
}

func TestALinkedDataFolderIsFollowedInsideTheContainer(t *testing.T) {
	for link, data := range map[string]string{"in the image": "/data", "in a volume": "/volume/data"} {
		t.Run(link, func(t *testing.T) {
			h := newHost(t)
			h.write("proc/self/mountinfo", "22 1 8:1 / / rw - ext4 /dev/sda1 rw\n")
			h.process("50", "/", "/root", []string{"HOME=/root"}, "/usr/bin/nodeos", "--data-dir", data)
			h.link("proc/50/ns/mnt", "mnt:[2]")
			h.link("proc/50/root", h.root+"/merged")
			h.write("proc/50/mountinfo", "90 80 0:52 / / rw - overlay overlay rw\n"+
				"91 90 8:1 /srv/volume /volume rw - ext4 /dev/sda1 rw\n92 90 8:1 /srv/chain /fast rw - ext4 /dev/sda1 rw\n")
			h.link("merged"+data, "/fast")
			if n, err := h.proc().At(50); err != nil || n.DataDir != "/srv/chain" {
				t.Errorf("got the data folder %q and error %v, want /srv/chain", n.DataDir, err)
			}
		})
	}
}

func TestARelativeLinkIntoAVolumeIsFollowedInsideTheContainer(t *testing.T) {
	h := newHost(t)
	h.write("proc/self/mountinfo", "22 1 8:1 / / rw - ext4 /dev/sda1 rw\n")
	h.process("50", "/", "/root", []string{"HOME=/root"}, "/usr/bin/nodeos", "--data-dir", "/opt/data")
	h.link("proc/50/ns/mnt", "mnt:[2]")
	h.link("proc/50/root", h.root+"/merged")
	h.write("proc/50/mountinfo", "90 80 0:52 / / rw - overlay overlay rw\n"+
		"92 90 8:1 /srv/chain /fast rw - ext4 /dev/sda1 rw\n")
	h.link("merged/opt/data", "../fast")
	if n, err := h.proc().At(50); err != nil || n.DataDir != "/srv/chain" {
		t.Errorf("got the data folder %q and error %v, want /srv/chain", n.DataDir, err)
	}
}
