package node

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// readerSettings has what a former producer leaves behind, too.
func readerSettings(template string, args ...string) Settings {
	return Settings{
		Template: template, Args: args, HTTP: "127.0.0.1:8888", DeepMind: &DeepMind{File: "/r/current"},
		Producers: []string{"bp"}, Keys: []string{"EOS1"}, Socket: "/gate.sock",
	}
}

func TestBuildForAReader(t *testing.T) {
	want := []string{
		"deep-mind = true", "api-accept-transactions = false", "p2p-accept-transactions = false",
		"contracts-console = true", "read-mode = head",
	}
	for _, tiersUp := range []bool{false, true} {
		// Lines that agree are accepted, and none appears twice, which nodeos would refuse.
		s := readerSettings("deep-mind = 1\neos-vm-oc-enable = false\nread-mode = HEAD\n", "--contracts-console")
		if s.DeepMind.TiersUp = tiersUp; tiersUp {
			want = append(want, "eos-vm-oc-enable = none")
		}
		var got []string
		for _, line := range must[[]Setting](t)(ParseINI(string(must[Built](t)(Build(s)).Text))) {
			if isDeepMindOption(line) || line.Key == "producer-name" || line.Key == "signature-provider" {
				got = append(got, line.Key+" = "+line.Value)
			}
		}
		if d := cmp.Diff(want, got); d != "" {
			t.Errorf("tiers up %t: %s", tiersUp, d)
		}
	}
}

func TestConflictsWithDeepMind(t *testing.T) {
	for _, test := range []struct {
		Settings
		want string
	}{
		{readerSettings("producer-name = bp"), "producer-name: a reader never signs"},
		{readerSettings("signature-provider = PUB_BLS_a=KEY:s3cr3t"), "signature-provider: a reader never signs"},
		{readerSettings("deep-mind = false"), "deep-mind: must be true"},
		{readerSettings("api-accept-transactions = true"), "api-accept-transactions: must be false"},
		{readerSettings("p2p-accept-transactions = maybe"), "p2p-accept-transactions: must be false"},
		{readerSettings("contracts-console = off"), "contracts-console: must be true"},
		{Settings{Template: "contracts-console = true", DeepMind: &DeepMind{NoConsole: true}},
			"reader.console controls"},
		{readerSettings("read-mode = irreversible"), "read-mode: must be head"},
		{readerSettings("eos-vm-oc-enable = auto"), "eos-vm-oc-enable: must be none"},
		{readerSettings("", "--eos-vm-oc-enable"), "node.args: --eos-vm-oc-enable must be none"},
		{readerSettings("", "--p2p-acc=1"), "node.args: --p2p-accept-transactions must be false"},
	} {
		_, err := Build(test.Settings)
		if !IsConfigError(err) || !strings.Contains(err.Error(), test.want) || strings.Contains(err.Error(), "s3cr3t") {
			t.Errorf("got %v, want %q", err, test.want)
		}
	}
}

func TestLoggingForAReader(t *testing.T) {
	d := DeepMind{File: "/r/current"}
	var c loggingConfig
	if err := json.Unmarshal(must[[]byte](t)(d.Logging(nil)), &c); err != nil {
		t.Fatal(err)
	}
	file := func(a appender) bool { return a.Name == "deep-mind" && a.Type == "dmlog" && a.Args["file"] == d.File }
	var debug []string
	for _, l := range c.Loggers {
		if l.Level == "debug" {
			debug = append(debug, l.Name+" to "+strings.Join(l.Appenders, ","))
		}
	}
	if !slices.ContainsFunc(c.Appenders, file) || !slices.Equal(debug, []string{"deep-mind to deep-mind"}) {
		t.Errorf("appenders %+v, debug loggers %q", c.Appenders, debug)
	}
	if _, err := d.Logging([]byte(`{"loggers": [{"name": "deep-mind", "level": "off"}]}`)); !IsConfigError(err) {
		t.Errorf("an operator's own deep-mind logger: %v", err)
	}
}

func TestTiersUp(t *testing.T) {
	for help, want := range map[string]bool{
		"  --eos-vm-oc-enable arg (=auto)   Enable EOS VM OC tier-up runtime": true,  // Leap 5, Spring
		"  --eos-vm-oc-enable               Enable EOS VM OC tier-up runtime": false, // Leap 3 and 4
		"  --wasm-runtime runtime (=eos-vm-jit)":                              false,
	} {
		path := filepath.Join(t.TempDir(), "nodeos")
		if err := os.WriteFile(path, []byte("#!/bin/sh\n[ \"$1\" = --help ] && echo \"$HELP\"\n"), 0o700); err != nil {
			t.Fatal(err)
		}
		if got, err := TiersUp(t.Context(), Program{Path: path, Env: []string{"HELP=" + help}}); got != want || err != nil {
			t.Errorf("%q: %t, %v", help, got, err)
		}
	}
	if _, err := TiersUp(t.Context(), Program{Path: "/bin/false"}); err == nil {
		t.Error("a program that fails counts as one without the option")
	}
}

func TestNoSIGHUPBeforeTheNodeIsUp(t *testing.T) {
	r := newRig(t, "hang", func(c *Config) { c.StopTimeout = c.TermEvery })
	r.until("a process", func(st Status) bool { return st.PID != 0 })
	if r.ReloadIfSafe() {
		t.Error("a starting node got SIGHUP")
	}
}

func TestCatches(t *testing.T) {
	cmd := exec.CommandContext(t.Context(), "sleep", "60")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	if !hasSignalHandler(os.Getpid(), syscall.SIGTERM) || hasSignalHandler(cmd.Process.Pid, syscall.SIGHUP) {
		t.Error("a Go program catches SIGTERM, and sleep does not catch SIGHUP")
	}
	if exit := new(exec.ExitError); cmd.Process.Kill() != nil || !errors.As(cmd.Wait(), &exit) {
		t.Error("sleep was not killed")
	}
}

func TestCycleStartsNoStoppedNode(t *testing.T) {
	r := newRig(t, "", nil)
	first := r.until("up", isState(StateRunning))
	r.Cycle()
	again := r.until("up again", func(st Status) bool { return st.State == StateRunning && st.PID != first.PID })
	if again.Restarts != 0 || !again.LastExit.Asked {
		t.Errorf("the stop counts as a crash: %s", again)
	}
	if err := r.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	stopped := r.currentOrder()
	if r.Cycle(); r.currentOrder().seq != stopped.seq {
		t.Error("it gave an order to a stopped node")
	}
}
