package attach

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"roundtable/node/attach/running"
)

// wantRefusal checks that err is a Problem with a hint that mentions want, or is nil if want is empty.
func wantRefusal(t *testing.T, name string, err error, want string) {
	t.Helper()
	problem, _ := errors.AsType[*Problem](err)
	switch {
	case want == "" && err == nil:
	case want == "" || problem == nil || problem.Hint == "" || !strings.Contains(problem.Text, want):
		t.Errorf("%s: got %+v, want %q", name, err, want)
	}
}

// exitError is the error of a program that has exited with this code.
type exitError int

func (e exitError) Error() string { return fmt.Sprint("exit status ", int(e)) }

func (e exitError) ExitCode() int { return int(e) }

// startFiles returns a folder with a working script and some broken ones.
func startFiles(t *testing.T) string {
	dir := t.TempDir()
	must(t,
		os.WriteFile(filepath.Join(dir, "start.sh"), []byte("#!/bin/sh\n"), 0o700),
		os.WriteFile(filepath.Join(dir, "my start.sh"), []byte("#!/bin/sh\n"), 0o700),
		os.WriteFile(filepath.Join(dir, "plain.sh"), []byte("#!/bin/sh\n"), 0o600),
		os.WriteFile(filepath.Join(dir, "windows.sh"), []byte("#!/bin/sh\r\n"), 0o700),
	)
	return dir
}

func TestAUnitIsCheckedBeforeItIsNeeded(t *testing.T) {
	dir := startFiles(t)
	command := func(property, line, ignoreErrors string) string {
		program, _, _ := strings.Cut(line, " ")
		return fmt.Sprintf("%s={ path=%s ; argv[]=%s ; ignore_errors=%s ; pid=0 }", property, program, line, ignoreErrors)
	}
	for shown, want := range map[string]string{
		command("ExecStart", "DIR/start.sh", "no"):                  "",
		command("ExecStart", "sh DIR/plain.sh", "no"):               "",
		command("ExecStartPre", "DIR/gone", "yes"):                  "",
		command("ExecStartPre", "DIR/gone", "no"):                   "gone does not exist",
		command("ExecStart", "DIR/gone --data-dir /data", "no"):     "gone does not exist",
		command("ExecStart", "DIR/plain.sh", "no"):                  "may not execute",
		command("ExecStart", "/bin/sh DIR/gone.sh", "no"):           "gone.sh does not exist",
		"RootDirectory=DIR\n" + command("ExecStart", "/gone", "no"): "",

		"LoadState=masked":      "is masked",
		"LoadState=not-found":   "does not exist",
		"LoadState=bad-setting": "cannot load",
		"LoadState=":            "cannot tell",
		"Transient=yes":         "transient",
		"RefuseManualStart=yes": "RefuseManualStart",
		"NeedDaemonReload=yes":  "has changed",
		"FragmentPath=DIR/gone": "gone does not exist",

		"Requires=-.mount sysinit.target": "",
		"Requires=masked.service":         "masked.service is masked",
		"User=bp":                         "",
		"User=gone":                       "user gone",
		"User=gone\nDynamicUser=yes":      "",
		"Group=gone":                      "group gone",
		"WorkingDirectory=DIR/gone":       "gone does not exist",
		"WorkingDirectory=!DIR/gone":      "",

		"EnvironmentFiles=DIR/gone (ignore_errors=no)":  "gone does not exist",
		"EnvironmentFiles=DIR/gone (ignore_errors=yes)": "",
	} {
		s := &System{Run: func(_ context.Context, _ string, args ...string) (string, error) {
			switch args[len(args)-1] {
			case "bp.service":
				return "LoadState=loaded\n" + strings.ReplaceAll(shown, "DIR", dir) + "\n", nil
			case "masked.service":
				return "LoadState=masked\n", nil
			case "gone":
				return "", exitError(2)
			}
			return "LoadState=loaded\n", nil
		}}
		wantRefusal(t, shown, s.checkStartable(t.Context(), &Record{Owner: Owner{Unit: "bp.service"}}), want)
	}
}

func TestAStartCommandIsCheckedWithoutRunningIt(t *testing.T) {
	dir := startFiles(t)
	s := &System{Run: func(ctx context.Context, program string, args ...string) (string, error) {
		last := args[len(args)-1]
		switch {
		case program == "systemctl":
			return "LoadState=masked\n", nil
		case program == "podman":
			return "", errors.New("Error: no such container bp")
		case strings.HasSuffix(last, "gone"):
			return "", exitError(2)
		case program != "getent" && !strings.HasPrefix(last, "command -v "):
			t.Errorf("the check ran %s %q", program, args)
		}
		return "", ctx.Err()
	}}
	for line, want := range map[string]string{
		"DIR/start.sh":                         "",
		"./start.sh >> new.log 2>&1 &":         "",
		"'DIR/my start.sh'":                    "",
		"sh 'DIR/my start.sh'":                 "",
		"DIR/my\\ start.sh":                    "",
		"sh plain.sh gone.sh":                  "",
		"flock /run/gone.lock ./start.sh":      "",
		"sudo docker exec bp /inside/start.sh": "",
		"su - bp -c 'cd bp && ./gone.sh'":      "",
		"su - bp -c ./gone.sh":                 "",
		"$HOME/gone.sh":                        "",
		"./gone.sh || ./start.sh":              "",
		"mkdir new && cd new && ../start.sh":   "",

		"DIR/gone.sh":                          "gone.sh does not exist",
		"'DIR/also gone.sh'":                   "gone.sh does not exist",
		"A=1 ./gone.sh > log 2>&1 &":           "gone.sh does not exist",
		"ulimit -n 4096; nohup ./gone &":       "gone does not exist",
		"./gone.sh --agent-name 'BP #1' # new": "gone.sh does not exist",
		"nohup \\\n  ./gone.sh":                "gone.sh does not exist",
		"./start.sh 'no end":                   "not valid shell",
		"bash gone.sh":                         "gone.sh does not exist",
		"runuser -u bp -- DIR/gone.sh":         "gone.sh does not exist",
		"su bp -c 'DIR/gone.sh --quiet'":       "gone.sh does not exist",
		"cd DIR/gone && ./start.sh":            "gone does not exist",
		"cd / && ./start.sh":                   "start.sh does not exist",
		"DIR/plain.sh":                         "may not execute",
		"DIR/windows.sh":                       "interpreter",
		"gone start bp":                        "command gone",
		"sudo -u gone DIR/start.sh":            "user gone",
		"sudo podman start bp":                 "container bp no longer exists",
		"podman start bp":                      "container bp no longer exists",
		"systemctl --user -M bp@ start node":   "node is masked",
	} {
		r := &Record{Dir: dir, Owner: Owner{Start: strings.ReplaceAll(line, "DIR", dir)}, Manager: Manager{UID: os.Geteuid()}}
		wantRefusal(t, line, s.checkStartable(t.Context(), r), want)
	}
	r := &Record{Dir: filepath.Join(dir, "gone"), Owner: Owner{Start: filepath.Join(dir, "start.sh")}}
	wantRefusal(t, "without its folder", s.checkStartable(t.Context(), r), "gone does not exist")
}

func TestALookupThatCannotRunDoesNotMeanMissing(t *testing.T) {
	s := &System{Run: func(context.Context, string, ...string) (string, error) { return "", exec.ErrNotFound }}
	sudo := filepath.Join(t.TempDir(), "sudo")
	must(t, os.WriteFile(sudo, []byte("#!/bin/sh\n"), 0o700))
	for _, line := range []string{sudo + " -u bp /bin/true", "nodeos"} {
		r := &Record{Owner: Owner{Start: line}, Manager: Manager{UID: os.Geteuid()}}
		wantRefusal(t, line, s.checkStartable(t.Context(), r), "cannot tell")
	}
}

// fakeEngine answers as docker does.
type fakeEngine struct {
	containers map[string]container // by ID
	down       bool
	changes    []string
}

func (e *fakeEngine) run(_ context.Context, _ string, args ...string) (string, error) {
	last := args[len(args)-1]
	switch {
	case e.down:
		return "", exec.ErrNotFound
	case args[0] == "ps":
		return strings.Join(slices.Sorted(maps.Keys(e.containers)), "\n"), nil
	case args[0] == "network" && last == "gone":
		return "", errors.New("Error: No such network: gone")
	case args[0] == "network":
		return "[{}]", nil
	case args[0] != "inspect":
		e.changes = append(e.changes, strings.Join(args, " "))
		return "", nil
	}
	for id, c := range e.containers {
		if id == last || c.name() == last {
			c.ID = id
			out, err := json.Marshal([]container{c})
			return string(out), err
		}
	}
	return "", errors.New("Error: No such container: " + last)
}

func TestAContainerThatKeepsFailingIsStartedAtOnce(t *testing.T) {
	var c container
	c.State.Status = "restarting"
	c.HostConfig.RestartPolicy.Name = "unless-stopped"
	engine := fakeEngine{containers: map[string]container{"id": c}}
	s := &System{Proc: running.Proc(t.TempDir()), Run: engine.run}
	must(t, s.start(t.Context(), &Record{Owner: Owner{Engine: "docker", Container: "id", Restart: "always"}}, false))
	if want := []string{"stop -t 0 id", "start id", "update --restart=unless-stopped id"}; !slices.Equal(engine.changes, want) {
		t.Errorf("got %q, want %q", engine.changes, want)
	}
}

func TestAContainerIsFoundAfterItWasRecreated(t *testing.T) {
	dir := t.TempDir()
	named := func(name string, sources ...string) container {
		c := container{Name: "/" + name, Path: "/usr/bin/nodeos"}
		for _, source := range sources {
			c.Mounts = append(c.Mounts, mount{Type: "bind", Source: source})
		}
		return c
	}
	backup := named("backup", dir)
	backup.Path = "restic"
	offline := named("bp", dir)
	offline.NetworkSettings.Networks = map[string]network{"chain": {NetworkID: "gone"}}
	paused := named("bp", dir)
	paused.State.Status = "paused"

	type all = map[string]container
	for name, c := range map[string]struct {
		engine   fakeEngine
		nameless bool
		starts   string
		refusal  string
	}{
		"unchanged":        {engine: fakeEngine{containers: all{"old": named("bp", dir)}}, starts: "old"},
		"renamed":          {engine: fakeEngine{containers: all{"old": named("x", dir), "new": named("bp")}}, starts: "old"},
		"recreated":        {engine: fakeEngine{containers: all{"new": named("bp", dir)}}, starts: "new"},
		"removed":          {refusal: "no longer exists"},
		"with other data":  {engine: fakeEngine{containers: all{"new": named("bp", "/")}}, refusal: "does not mount"},
		"without a mount":  {engine: fakeEngine{containers: all{"old": named("bp", dir+"/gone")}}, refusal: "does not exist"},
		"without network":  {engine: fakeEngine{containers: all{"old": offline}}, refusal: "network chain"},
		"paused":           {engine: fakeEngine{containers: all{"old": paused}}, refusal: "is paused"},
		"no engine":        {engine: fakeEngine{down: true}, refusal: "cannot tell"},
		"only an ID":       {engine: fakeEngine{containers: all{"b": backup, "new": named("x", dir)}}, nameless: true, starts: "new"},
		"only an ID, gone": {engine: fakeEngine{containers: all{"b": backup}}, nameless: true, refusal: "no longer exists"},
		"only an ID, two": {
			engine: fakeEngine{containers: all{"a": named("x", dir), "b": named("y", dir)}}, nameless: true, refusal: "both",
		},
	} {
		r := &Record{
			Data: filepath.Join(dir, "data"), Config: filepath.Join(dir, "config.ini"),
			Owner: Owner{Engine: "docker", Container: "old", Name: "bp", Restart: "always"},
		}
		if c.nameless {
			r.Owner.Name = ""
		}
		s := &System{Run: c.engine.run}
		wantRefusal(t, name, s.checkStartable(t.Context(), r), c.refusal)
		if c.starts == "" {
			continue
		}
		must(t, s.start(t.Context(), r, false))
		if want := []string{"start " + c.starts, "update --restart=always " + c.starts}; !slices.Equal(c.engine.changes, want) {
			t.Errorf("%s: got %q, want %q", name, c.engine.changes, want)
		}
	}
}
