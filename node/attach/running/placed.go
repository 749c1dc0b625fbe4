package running

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Placed identifies the unit or container that started a process, based on its control group. It is empty if a script
// or shell started it.
type Placed struct {
	Unit      string // systemd unit, such as nodeos.service
	UserUnit  string // unit of a systemd user instance
	Container string // container id
	Engine    string // docker, podman, kubernetes

	RootlessUID int // the user whose own engine runs the container; 0 for the system's engine
}

var (
	containerID  = regexp.MustCompile(`^(?:(docker|libpod|cri-containerd|crio)-)?([0-9a-f]{64})(?:\.scope)?$`)
	userInstance = regexp.MustCompile(`/user@(\d+)\.service/`)
	engines      = map[string]string{"docker": "docker", "libpod": "podman", "cri-containerd": "kubernetes", "crio": "kubernetes"}
)

// placement returns a process's innermost unit or container. It ignores the one that we run in, which did not start
// nodeos.
func (p Proc) placement(pid int) Placed {
	group := p.cgroupPath(p.path(pid, "cgroup"))
	at := parsePlacement(group)
	if group != "" && at == parsePlacement(p.cgroupPath(filepath.Join(string(p), "self", "cgroup"))) {
		return Placed{}
	}
	return at
}

// cgroupPath returns a process's control group path, from the unified hierarchy or systemd's own.
func (p Proc) cgroupPath(file string) (path string) {
	b, _ := os.ReadFile(file)
	for line := range strings.Lines(string(b)) {
		f := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(f) == 3 && (f[1] == "name=systemd" || (f[0] == "0" && path == "")) {
			path = f[2]
		}
	}
	return path
}

func parsePlacement(group string) Placed {
	parts := strings.Split(group, "/")
	user := ""
	for i, part := range slices.Backward(parts) {
		if m := containerID.FindStringSubmatch(part); m != nil {
			engine := engines[m[1]]
			switch {
			case strings.Contains(group, "kubepods"):
				engine = "kubernetes"
			case engine == "":
				engine = "docker"
				if slices.Contains(parts[:i], "libpod_parent") {
					engine = "podman"
				}
			}
			return Placed{Container: m[2], Engine: engine, RootlessUID: userInstanceUID(group)}
		}
		if strings.HasSuffix(part, ".service") {
			if strings.HasPrefix(part, "user@") {
				return Placed{UserUnit: user}
			}
			if slices.ContainsFunc(parts[:i], func(s string) bool { return strings.HasPrefix(s, "user@") }) {
				user = part
				continue
			}
			return Placed{Unit: part}
		}
	}
	return Placed{}
}

// userInstanceUID returns the user whose instance of systemd has a control group, or 0.
func userInstanceUID(group string) (uid int) {
	if m := userInstance.FindStringSubmatch(group); m != nil {
		uid, _ = strconv.Atoi(m[1]) // it has only digits
	}
	return uid
}
