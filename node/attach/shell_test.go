package attach

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"roundtable/internal/child"
	"roundtable/test/kit"
)

const otherUser = 65534

// usersFolder returns a folder of root's that all may enter, and one of another user in it.
func usersFolder(t *testing.T) (roots, users string) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("only root can act as another user")
	}
	roots = t.TempDir()
	users = filepath.Join(roots, "user")
	must(t, errors.Join(os.Chmod(filepath.Dir(roots), 0o755), os.Chmod(roots, 0o755), os.Mkdir(users, 0o755),
		os.Chown(users, otherUser, otherUser)))
	return roots, users
}

func TestWhoRunsACommand(t *testing.T) {
	roots, users := usersFolder(t)
	for file, text := range map[string]string{
		users + "/start.sh": "systemctl start nodeos\n", roots + "/plain.sh": "nodeos &\n",
		roots + "/switch.sh": "runuser -u nobody -- nodeos &\n",
	} {
		must(t, os.WriteFile(file, []byte(text), 0o755))
	}
	kit.WriteFile(t, users+"/pid", "41\n")
	const root, user, refused = "root", "user", "refused"
	for line, want := range map[string][2]string{ // for the node, for the manager
		"./start.sh":                               {user, user},
		"sh -c 'exec ./start.sh'":                  {user, user},
		"cd USERS && nohup bash start.sh":          {user, user},
		"./missing":                                {refused, refused},
		"env ./start.sh":                           {user, user},
		"ROOTS/plain.sh":                           {user, root},
		"kill $(cat pid)":                          {user, root},
		"sudo kill $(cat pid)":                     {root, root},
		"sudo sh -c 'kill `cat pid`'":              {root, root},
		"sudo kill $(./start.sh)":                  {refused, refused},
		"sudo watch 'kill $(sh start.sh)'":         {refused, refused},
		"ROOTS/switch.sh":                          {root, root},
		"supervisorctl start nodeos":               {root, root},
		"runuser -u nobody ./start.sh":             {root, root},
		"sudo -iu nobody USERS/start.sh":           {root, root},
		"runuser -u nobody true; ./start.sh":       {user, user},
		"runuser -u nobody ./start.sh > out.log":   {user, user},
		"runuser -u root ROOTS/plain.sh":           {root, root},
		"su -c ./start.sh":                         {refused, refused},
		"sudo -u root ./start.sh":                  {refused, refused},
		"docker compose up -d":                     {refused, refused},
		"supervisorctl -c start.sh start nodeos":   {refused, refused},
		"sudo sh -c 'true;./start.sh'":             {refused, refused},
		"sudo sh <start.sh":                        {refused, refused},
		"sudo ./sta\\rt.sh":                        {refused, refused},
		"su -c 'echo nobody; ./start.sh'":          {refused, refused},
		"runuser -u nobody echo \"$(./start.sh)\"": {user, user},
		"echo 'BP #1'; supervisorctl start nodeos": {root, root},
		"true # not supervisorctl start nodeos":    {user, root},
		"echo 'no end":                             {refused, refused},
		"sudo ./start.sh":                          {refused, refused},
		"systemctl start mounts && USERS/start.sh": {refused, refused},
	} {
		line = strings.NewReplacer("USERS", users, "ROOTS", roots).Replace(line)
		for i, r := range []*Record{
			{Dir: users, Owner: Owner{Start: line}, Manager: Manager{UID: otherUser}},
			{Manager: Manager{Start: line, Dir: users, UID: otherUser}},
		} {
			got := user
			if r.checkCommands() != nil {
				got = refused
			} else if r.runsAsRoot([]shellCommand{r.nodeCommand(line), r.managerCommand(line)}[i]) {
				got = root
			}
			if got != want[i] {
				t.Errorf("%q, %s: got %s, want %s", line, []string{"node", "manager"}[i], got, want[i])
			}
		}
	}
}

func TestAProgramStartedAsAUserCannotBecomeRoot(t *testing.T) {
	_, users := usersFolder(t)
	program := filepath.Join(users, "nodeos")
	must(t, os.WriteFile(program, []byte("#!/bin/sh -p\ngrep ^Uid /proc/self/status >> "+users+"/ran\n"), 0o755))
	p := &Plan{Program: program}
	p.Node.UID, p.Node.GID = otherUser, otherUser
	_, err := p.runNodeos(t.Context(), "--help")
	must(t, err)
	if p.checkGate(t.Context()) == nil {
		t.Error("the gate check passed with a script that signs nothing")
	}
	ran := strings.Split(strings.TrimSpace(kit.ReadFile(t, users+"/ran")), "\n")
	for _, line := range ran {
		if want := "Uid:" + strings.Repeat("\t"+strconv.Itoa(otherUser), 4); line != want || len(ran) < 3 {
			t.Errorf("got %q in %d runs, want %q in three", line, len(ran), want)
		}
	}
}

// A record that the home's owner has written may come from an earlier release, or from an intruder.
func TestRootTakesNoOrdersFromTheOwnersRecord(t *testing.T) {
	roots, home := usersFolder(t)
	var ranAs []uint32
	s := &System{Etc: filepath.Join(roots, "etc"), Run: func(ctx context.Context, _ string, _ ...string) (string, error) {
		if user := child.UserOf(ctx); user != nil {
			ranAs = append(ranAs, user.Uid)
		}
		return "", nil
	}}
	precious := filepath.Join(roots, "precious")
	kit.WriteFile(t, precious, "root's")
	honest := Record{
		Version: 1, Home: home, Data: home, Config: home + "/config.ini", Owner: Owner{Unit: "nodeos.service"},
		Manager: Manager{UID: otherUser, GID: otherUser},
	}
	must(t, s.blockUnit(t.Context(), &honest))
	readBack := func(change func(*Record)) (*Record, error) {
		r := honest
		change(&r)
		must(t, r.write(Attached))
		must(t, os.Chown(filepath.Join(home, RecordName), otherUser, otherUser))
		read, err := ReadRecord(home)
		must(t, err)
		return read, s.validateRecord(t.Context(), read)
	}
	for name, change := range map[string]func(*Record){
		"another unit":      func(r *Record) { r.Owner.Unit = "debug-shell.service" },
		"another engine":    func(r *Record) { r.Owner = Owner{Container: "c", Engine: home + "/docker"} },
		"another container": func(r *Record) { r.Owner = Owner{Container: "c", Engine: "docker"} },
		"root's file":       func(r *Record) { r.Config = precious },
		"root's data":       func(r *Record) { r.Data = roots },
		"root's tool":       func(r *Record) { r.Owner = Owner{Start: "supervisorctl start nodeos"} },
	} {
		if _, err := readBack(change); err == nil || !strings.Contains(err.Error(), "nothing was changed") {
			t.Errorf("%s: got %v, want a refusal", name, err)
		}
	}

	r, err := readBack(func(r *Record) {
		r.Files, r.Retired, r.Manager = []string{precious}, "../x"+detachedMarker, Manager{Start: "/bin/true"}
	})
	must(t, err)
	must(t, errors.Join(s.uninstall(t.Context(), r), s.shell(t.Context(), r, r.managerCommand(r.Manager.Start))))
	if got := kit.ReadFile(t, precious); r.Retired != "" || len(ranAs) != 1 || ranAs[0] != otherUser {
		t.Errorf("got %q, the name %q and the users %v; want no name, and the owner", got, r.Retired, ranAs)
	}
	must(t, r.write(Leaving))
	if again, err := ReadRecord(home); err != nil || !again.untrusted {
		t.Errorf("got %+v and %v, want a record that root's next step has not made trusted", again, err)
	}
	must(t, honest.write(Attached))
	if own, err := ReadRecord(home); err != nil || own.untrusted {
		t.Errorf("got %+v and %v, want root's own record trusted", own, err)
	}
}

func TestASwitchIsStrippedWithItsOptionsOrNotAtAll(t *testing.T) {
	for line, want := range map[string]string{
		"sudo -u root ./start -H":       "./start -H",
		"sudo -u root -H ./start":       "./start",
		"sudo -u root -E -n -- ./start": "./start",
		"runuser -u root -- ./start":    "./start",
		"sudo -u root -g adm ./start":   "sudo -u root -g adm ./start",
		"sudo -u root  -i ./start":      "sudo -u root  -i ./start",
	} {
		if got := withoutSwitchTo(0, line); got != want {
			t.Errorf("%q: got %q, want %q", line, got, want)
		}
	}
}
