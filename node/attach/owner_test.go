package attach

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/internal/proc"
	"roundtable/internal/proc/proctest"
	"roundtable/node/attach/running"
)

const inspected = `[{"Name":"/nodeos","HostConfig":{"AutoRemove":false,"RestartPolicy":{"Name":"on-failure","MaximumRetryCount":5}},
"NetworkSettings":{"Networks":{"bridge":{"IPAddress":"172.17.0.2"}},"Ports":{"8888/tcp":[{"HostIp":"0.0.0.0","HostPort":"80"}],"9876/tcp":null}}}]`

// TestContainerIsStoppedAndStarted keeps the engine from starting the container, and gives it its policy back.
func TestContainerIsStoppedAndStarted(t *testing.T) {
	var lines []string
	s := &System{Proc: running.Proc(t.TempDir()), Run: func(_ context.Context, program string, args ...string) (string, error) {
		if args[0] != "inspect" {
			lines = append(lines, program+" "+strings.Join(args, " "))
		}
		return inspected, nil
	}}
	n := &running.Node{Placed: running.Placed{Container: "c0ffee", Engine: "docker"}}
	ctr, err := s.inspect(t.Context(), n)
	must(t, err)
	nodeOwner, err := owner(n, ctr, "", "")
	if err != nil || nodeOwner.String() != "docker container nodeos" {
		t.Errorf("%s %v", nodeOwner, err)
	}
	if host, port := publishedAddress(ctr, "8888", "127.0.0.1", "8888"); host != "0.0.0.0" || port != "80" {
		t.Errorf("its API is at %s:%s", host, port)
	}
	if host, port := publishedAddress(ctr, "9876", "0.0.0.0", "9876"); host != "0.0.0.0" || port != "9876" {
		t.Errorf("its p2p port is at %s:%s", host, port)
	}
	r := &Record{Owner: nodeOwner}
	if err := errors.Join(s.stop(t.Context(), r, true), s.start(t.Context(), r, false)); err != nil {
		t.Error(err)
	}
	want := []string{
		"docker update --restart=no c0ffee", "docker start c0ffee", "docker update --restart=on-failure:5 c0ffee",
	}
	if !slices.Equal(lines, want) {
		t.Errorf("%q", lines)
	}
	ctr.HostConfig.AutoRemove = true
	if _, err := owner(n, ctr, "", ""); err == nil {
		t.Error("a container that is removed when it stops is taken")
	}
}

// TestScriptsAreNamed finds the scripts of a node that neither a unit nor a container started.
func TestScriptsAreNamed(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"start.sh", "stop.sh"} {
		must(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
	}
	_, err := owner(&running.Node{PID: 7, Dir: "/", ConfigFile: filepath.Join(dir, "config.ini")}, nil, "", "")
	var p *Problem
	if !errors.As(err, &p) || !strings.Contains(p.Hint, dir+"/stop.sh") {
		t.Errorf("%+v", err)
	}
}

// TestUnitMustBeTheNodesOwn: the unit of cron or of a supervisor encloses nodeos too, and must not be stopped.
func TestUnitMustBeTheNodesOwn(t *testing.T) {
	const nodeos, parent, grandparent = 41, 40, 39
	for name, c := range map[string]struct {
		programs [2]string // of the parent and the grandparent
		main     int
		named    string
		want     bool
	}{
		"nodeos is the main process": {main: nodeos, want: true},
		"a script is":                {programs: [2]string{"bash"}, main: parent, want: true},
		"a script with runuser":      {programs: [2]string{"runuser", "dash"}, main: grandparent, want: true},
		"cron":                       {programs: [2]string{"dash", "cron"}, main: grandparent},
		"supervisord":                {programs: [2]string{"python3.11"}, main: parent},
		"a script above supervisord": {programs: [2]string{"python3.11", "bash"}, main: grandparent},
		"rc.local":                   {programs: [2]string{"bash"}},
		"named by the operator":      {named: "bp", want: true},
		"another one is named":       {main: nodeos, named: "other"},
	} {
		root := t.TempDir()
		for i, program := range []string{"nodeos", c.programs[0], c.programs[1]} {
			dir := filepath.Join(root, strconv.Itoa(nodeos-i))
			stat := proctest.StatLine(proc.Stat{PID: nodeos - i, Name: "x", Parent: nodeos - i - 1})
			must(t,
				os.Mkdir(dir, 0o700), os.WriteFile(filepath.Join(dir, "stat"), []byte(stat), 0o600),
				os.Symlink("/usr/bin/"+program, filepath.Join(dir, "exe")),
			)
		}
		s := &System{Proc: running.Proc(root), Run: func(context.Context, string, ...string) (string, error) {
			return fmt.Sprintf("MainPID=%d\n", c.main), nil
		}}
		n := &running.Node{PID: nodeos, Placed: running.Placed{Unit: "bp.service"}}
		if _, err := s.owner(t.Context(), n, nil, Options{Unit: c.named}); (err == nil) != c.want {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestUnitGetsTimeToStop: systemd must know the longer limit before the stop begins.
func TestUnitGetsTimeToStop(t *testing.T) {
	var loaded, atStop []byte
	s := &System{Etc: t.TempDir()}
	s.Run = func(_ context.Context, _ string, args ...string) (_ string, err error) {
		if args[0] == "stop" {
			atStop = loaded
		} else {
			loaded, err = os.ReadFile(s.dropIn("bp.service"))
		}
		return "", err
	}
	must(t, s.stop(t.Context(), &Record{Owner: Owner{Unit: "bp.service"}}, true))
	if !strings.Contains(string(atStop), "\nTimeoutStopSec=infinity\nSendSIGKILL=no\n") {
		t.Errorf("the unit was stopped with %q", atStop)
	}
}

func TestARollbackLeavesNoTimeLimitOnAUnitThatIsStopping(t *testing.T) {
	for state, wantKept := range map[string]bool{"active": false, "deactivating": true} {
		s := &System{Etc: t.TempDir()}
		s.Run = func(context.Context, string, ...string) (string, error) { return "ActiveState=" + state + "\n", nil }
		r := &Record{Owner: Owner{Unit: "bp.service"}}
		must(t, s.stop(t.Context(), r, true))
		err := s.start(t.Context(), r, true)
		text, _ := os.ReadFile(s.dropIn("bp.service"))
		if strings.Contains(string(text), unitNoKill) != wantKept || strings.Contains(string(text), "Assert") || (err != nil) != wantKept {
			t.Errorf("%s: got %v and the drop-in %q", state, err, text)
		}
	}
}

func TestANodeThatItsUnitDoesNotSignalIsStopped(t *testing.T) {
	model(t, setup{Unit: true, Stop: "does nothing"}, 0, func(w *world) {
		w.expect(w.attach(fault{}), true, "has not been stopped by its unit")
	})
}

// containedHost has one nodeos in a container, which exits some time after SIGTERM, or never if that time is 0.
type containedHost struct {
	host
	takes  time.Duration
	endsAt time.Time
}

func (h *containedHost) runs() bool { return h.endsAt.IsZero() || time.Now().Before(h.endsAt) }

func (h *containedHost) Using(string) ([]running.Node, error) {
	if !h.runs() {
		return nil, nil
	}
	return []running.Node{{PID: 41, Placed: running.Placed{Container: "id"}}}, nil
}

func (h *containedHost) terminate(int) error {
	if h.takes > 0 {
		h.endsAt = time.Now().Add(h.takes)
	}
	return nil
}

func TestNoEngineIsToldToStopAContainerWhileNodeosRuns(t *testing.T) {
	byEngine := Owner{Engine: "docker", Container: "id", Restart: "no"}
	for name, c := range map[string]struct {
		owner Owner
		takes time.Duration
		want  string
	}{
		"a slow node":            {byEngine, 2 * time.Hour, "kill --signal TERM id, stop -t 0 id"},
		"one that never ends":    {byEngine, 0, ""},
		"the operator's command": {Owner{Stop: "docker stop bp"}, time.Hour, "-c docker stop bp"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var ctr container
			ctr.State.Status = "running"
			engine := fakeEngine{containers: map[string]container{"id": ctr}}
			h := &containedHost{takes: c.takes}
			s := &System{fakeHost: h, Run: func(ctx context.Context, program string, args ...string) (string, error) {
				if args[0] != "inspect" && h.runs() {
					t.Errorf("%s: %q while nodeos runs", name, args)
				}
				return engine.run(ctx, program, args...)
			}}
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Hour)
			defer cancel()
			err := s.stop(ctx, &Record{Owner: c.owner}, true)
			if got := strings.Join(engine.changes, ", "); got != c.want || (err == nil) != (c.takes > 0) {
				t.Errorf("%s: got %q and %v, want %q", name, got, err, c.want)
			}
		})
	}
}

func TestAContainerThatFailsToStartGetsItsPolicyBack(t *testing.T) {
	engine := fakeEngine{containers: map[string]container{"id": {}}}
	s := &System{Proc: running.Proc(t.TempDir()), Run: func(ctx context.Context, program string, args ...string) (string, error) {
		if args[0] == "start" {
			return "", exitError(1)
		}
		return engine.run(ctx, program, args...)
	}}
	err := s.start(t.Context(), &Record{Owner: Owner{Engine: "docker", Container: "id", Restart: "always"}}, false)
	if want := []string{"update --restart=always id"}; err == nil || !slices.Equal(engine.changes, want) {
		t.Errorf("got %v and %q, want an error and %q", err, engine.changes, want)
	}
}

func TestAWarningIsNotTakenForAMissingContainer(t *testing.T) {
	s := &System{Run: func(context.Context, string, ...string) (string, error) {
		return "", errors.New("podman inspect: exit status 125\nWARN[0000] network bp not found\nError: database is locked")
	}}
	if _, err := s.inspectContainer(t.Context(), "podman", "bp"); err == nil || errors.Is(err, errNoContainer) {
		t.Errorf("got %v, want the engine's error", err)
	}
}

// TestOldPodman cannot change a restart policy. That matters only if the container has one.
func TestOldPodman(t *testing.T) {
	s := &System{Proc: running.Proc(t.TempDir()), Run: func(_ context.Context, _ string, args ...string) (string, error) {
		if strings.HasPrefix(args[1], "--restart") {
			return "", errors.New("unknown flag")
		}
		if args[0] == "inspect" {
			return `[{"Name":"bp"}]`, nil
		}
		return "Options: --cpus", nil
	}}
	n, ctr := &running.Node{Placed: running.Placed{Container: "c0ffee", Engine: "podman"}}, &container{Name: "bp"}
	nodeOwner, err := s.owner(t.Context(), n, ctr, Options{})
	r := &Record{Owner: nodeOwner}
	if err := errors.Join(err, s.stop(t.Context(), r, true), s.start(t.Context(), r, false)); err != nil {
		t.Error(err)
	}
	ctr.HostConfig.RestartPolicy.Name = "always"
	if _, err := s.owner(t.Context(), n, ctr, Options{}); err == nil {
		t.Error("a container that cannot be kept stopped is accepted")
	}
}

// TestRelativeCommands keep their meaning when they run in the node's folder.
func TestRelativeCommands(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	must(t, os.Mkdir("bp", 0o700), os.WriteFile("start.sh", nil, 0o600))
	for line, want := range map[string]string{
		"./start.sh":                    "DIR/start.sh",
		"runuser -u bp sh start.sh":     "runuser -u bp sh DIR/start.sh",
		"cd bp && ./run.sh":             "cd DIR/bp && ./run.sh",
		"cd /opt/testnet && ./start.sh": "cd /opt/testnet && ./start.sh",
		"cd bp; sh start.sh":            "cd DIR/bp; sh start.sh",
		"./start.sh;cd ~ && ./start.sh": "DIR/start.sh;cd ~ && ./start.sh",
		"sh -c 'cd /opt && ./start.sh'": "sh -c 'cd /opt && ./start.sh'",
		"env -C /opt ./start.sh":        "env -C /opt ./start.sh",
		"env --chdir=bp ./start.sh":     "env --chdir=DIR/bp ./start.sh",
		"supervisorctl start bp":        "supervisorctl start bp",
	} {
		if got := strings.ReplaceAll(withAbsolutePaths(line), dir, "DIR"); got != want {
			t.Errorf("%s became %s", line, got)
		}
	}
}
