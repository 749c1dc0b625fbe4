package main

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/api"
	"roundtable/api/wire"
)

func TestAReplacementIsConfirmedOnlyWithYes(t *testing.T) {
	const dropped = "drop    keep = 30d"
	refusal := wire.ErrorBody{Error: &wire.Error{Code: wire.CodeDropsSettings, Message: dropped, Confirm: "c0de"}}
	for line, route := range map[string]string{
		"config set --overlay -": "PATCH /cluster/config",
		"plan add p --every 1d":  "POST /cluster/plans",
		"job add - --name j":     "POST /cluster/jobs",
	} {
		f := newFakeAPI(t)
		f.answer(route, http.StatusConflict, refusal)
		f.on(route+"?confirm=c0de", map[string]string{"difference": dropped})
		args := strings.Fields(line + " --server " + f.URL)
		if code, _, errs := commandWithInput("a = 1\n", args...); code != 1 || !strings.Contains(errs, dropped) {
			t.Errorf("%s: got exit code %d and %q, want the refusal", line, code, errs)
		}
		if _, out, _ := commandWithInput("a = 1\n", append(args, "--output", "json")...); !strings.Contains(out, `"confirm":"c0de"`) {
			t.Errorf("%s --output json: got %q, want the code that confirms it", line, out)
		}
		if code, out, errs := commandWithInput("a = 1\n", append(args, "--yes")...); code != 0 || !strings.Contains(out, dropped) {
			t.Errorf("%s --yes: got exit code %d and %q %q, want the difference", line, code, out, errs)
		}
	}
}

func TestHomePutDropsNothingWithoutYes(t *testing.T) {
	home := t.TempDir()
	const before = "actor-blacklist = frozena\n"
	file := writeFile(t, filepath.Join(home, "nodeos.ini"), before)
	args := []string{"home", "put", "-", "nodeos.ini", "--home", home}
	code, _, errs := commandWithInput("max-clients = 9\n", args...)
	if code != 1 || !strings.Contains(errs, "drop    actor-blacklist = frozena") || readFile(t, file) != before {
		t.Errorf("got exit code %d, %q and the file %q; want a refusal", code, errs, readFile(t, file))
	}
	if code, out, _ := commandWithInput(before+"max-clients = 9\n", args...); code != 0 || !strings.Contains(out, "add     max-clients") {
		t.Errorf("an added line: got exit code %d and %q", code, out)
	}
	code, _, errs = commandWithInput("max-clients = 9\n", append(args, "--yes")...)
	if code != 0 || strings.Contains(readFile(t, file), "frozena") {
		t.Errorf("--yes: got exit code %d, %q and the file %q", code, errs, readFile(t, file))
	}
}

func TestAHomeIsReachedWhateverItsPath(t *testing.T) {
	for _, name := range []string{"50%", "a%41", "a b", "a#b", "a?b"} {
		home := filepath.Join(t.TempDir(), name)
		must(t, os.Mkdir(home, 0o700))
		socket, err := api.ListenLocal(filepath.Join(home, "api.sock"))
		must(t, err)
		f := newFakeAPI(t)
		f.on("GET /cluster/config", wire.ClusterConfig{Slots: 7})
		go func() { _ = f.Config.Serve(socket) }()
		code, out, errs := command("config", "get", "slots", "--home", home)
		if code != 0 || out != "7\n" {
			t.Errorf("%s: got exit code %d, %q %q", name, code, out, errs)
		}
		must(t, socket.Close())
	}
}

func TestInitRefusesAHomeThatCouldNotRun(t *testing.T) {
	for name, runs := range map[string]bool{"a b": false, "a#b": false, "a=b": false, "50%": true} {
		home := filepath.Join(t.TempDir(), name)
		code, _, errs := command("init", "--home", home, "--id", "m1", "--cluster", "prod", "--producers", "bp",
			"--advertise", "bp1.example.org", "--nodeos", "/bin/true", "--key-file", keyFile(t, 0o600))
		_, err := os.Stat(home)
		if (code == 0) != runs || (err == nil) != runs {
			t.Errorf("%s: got exit code %d, %q and %v; want a home: %v", name, code, errs, err, runs)
		}
	}
}
