package attach

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/internal/instance"
	"roundtable/node"
	"roundtable/node/trial"
	"roundtable/test/kit"
)

// liveINI uses every kind of option that leads to the live node's files, ports and peers.
const liveINI = producerINI + `p2p-listen-endpoint = 127.0.0.1:PORT:blk
p2p-server-address = bp.invalid:9876
p2p-peer-address = peer.invalid:9876
p2p-auto-bp-peer = alpha,peer2.invalid:9876
blocks-dir = DIR/live/blocks
blocks-log-stride = 1000
blocks-archive-dir = ../../live/archive
state-dir = DIR/live/state
finalizers-dir = DIR/live/finalizers
snapshots-dir = DIR/live/snapshots
unix-socket-path = DIR/live/api.sock
plugin = eosio::state_history_plugin
state-history-dir = DIR/live/history
chain-state-db-size-mb = 1000000
`

func TestRehearsalTouchesNothingLive(t *testing.T) {
	m := newMachine(t, liveINI+"future-dir = DIR/live/future\nfuture-endpoint = 127.0.0.1:PORT\n")
	config, _, err := m.plan().trialConfig(func() string { return kit.LoopbackAddress(t) })
	must(t, err)
	m.contains(string(config)+"\n", "!live", "!:PORT\n", "!:PORT:", "!.invalid", "!SECRET", "!1000000",
		"pause-on-startup = true", "state-history-endpoint = 127.", "blocks-log-stride = 1000", "future-dir", ":blk")
}

func TestARehearsalGetsNoToken(t *testing.T) {
	t.Setenv("ROUNDTABLE_TOKEN", "hush")
	m := newMachine(t, producerINI)
	nodeos := m.write("bin/failing", "#!/bin/sh\necho \"error token=[$ROUNDTABLE_TOKEN]\"; exit 1\n")
	m.contains(fmt.Sprint(Rehearsal{Program: node.Program{Path: nodeos}}.Run(t.Context())), "!hush", "exit code 1")

	// In a sandbox, the environment is the unit's.
	out, _ := exec.CommandContext(t.Context(), "sh", "-c", m.plan().trialScript(m.dir, []string{nodeos})).Output()
	m.contains(string(out), "token=[]")
}

func TestSandboxOfTheRehearsal(t *testing.T) {
	unit, err := os.ReadFile("../../deploy/systemd/roundtable.service")
	must(t, err)
	got := fmt.Sprint(executionDirectives(instance.Default, string(unit)+"[Service]\nRemoveIPC=yes\nReadWritePaths=/a \\\n/100%%\n"))
	// StateDirectory would change the home's owner, and RemoveIPC would delete the live state from /dev/shm.
	newMachine(t, "").contains(got, "{ProtectHome yes}", "{ProtectSystem strict}", "{SystemCallFilter ~@privileged:EPERM}", "/100%}",
		"!StateDirectory", "!RemoveIPC", "!ExecStart", "!Restart", "!notify")
}

// TestLookRunsNodeos makes plans with the stand-in, or with the real nodeos that ROUNDTABLE_TEST_NODEOS names.
func TestLookRunsNodeos(t *testing.T) {
	sim := filepath.Join(kit.BuildPrograms(t, "cmd/simnodeos"), "simnodeos")
	program := cmp.Or(os.Getenv("ROUNDTABLE_TEST_NODEOS"), sim)
	for name, c := range map[string]struct{ config, wrapper, refusal string }{
		"good":           {config: liveINI},
		"unknown option": {config: producerINI + "chain-state-db-size = 1\n", refusal: "Unknown option 'chain-state-db-size'"},
		"bad value":      {config: producerINI + "chain-state-db-size-mb = 64G\n", refusal: "chain-state-db-size-mb"},
		"a log without slots": {
			config: producerINI, wrapper: "exec " + sim + ` "$@" --sim-start-line leap5`, refusal: trial.ErrGateUnsupported.Error(),
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t, c.config)
			m.runAsTester()
			m.answers["systemctl show --property=LoadState"] = "LoadState=loaded\n"
			m.options.Program, m.chain.version = program, "" // whichever it is
			if c.wrapper != "" {
				m.options.Program = m.write("bin/wrapper", "#!/bin/sh\n"+c.wrapper+"\n")
			}
			p, err := Look(t.Context(), m.system, m.options)
			var problem *Problem
			switch {
			case c.refusal == "" && err == nil:
				m.contains(strings.Join(p.Lines(), "\n"), "checked: nodeos starts with the new configuration")
			case c.refusal != "" && errors.As(err, &problem):
				m.contains(problem.Text, c.refusal)
			default:
				t.Errorf("got %v, want the refusal %q", err, c.refusal)
			}
			for _, pattern := range []string{"live", ".roundtable-*", "home", "data/state"} {
				if left, _ := filepath.Glob(filepath.Join(m.dir, pattern)); len(left) > 0 {
					t.Errorf("the plan has made %q", left)
				}
			}
		})
	}
}

// runAsTester gives the node this test's user, and a manager that no systemd runs.
func (m *machine) runAsTester() {
	m.write("proc/41/status", fmt.Sprintf("Uid:\t%[1]d\t%[1]d\nGid:\t%[2]d\t%[2]d\n", os.Geteuid(), os.Getegid()))
	m.options.Home, m.options.ManagerStart = filepath.Join(m.dir, "home"), "start"
}

// TestRehearsalHasTheNodesUser: what only root can write is found before the stop.
func TestRehearsalHasTheNodesUser(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("skipped: only root can become another user")
	}
	m := newMachine(t, producerINI)
	must(t, os.Chmod(filepath.Dir(m.dir), 0o755), os.Chmod(m.dir, 0o755))
	m.options.Home, m.options.ManagerStart = filepath.Join(m.dir, "home"), "start"
	m.contains(fmt.Sprint(m.plan().trialRun(t.Context(), m.system)), "as user 4242", "cannot write to DIR/data")
}

func TestProgramHasTheNodesVersion(t *testing.T) {
	m := newMachine(t, producerINI)
	m.chain.version = "v1.2.20"
	m.refuses("is version v1.2.2, but the running node is v1.2.20")
	m.write("bin/nodeos", "#!/bin/sh\necho unknown\n")
	m.refuses("is version unknown")
	m.chain.change(func() { m.chain.version = "unknown" })
	m.planHas("produces for mybp")
	m.write("bin/nodeos", "#!/bin/sh\nexit 127\n")
	m.refuses("does not run on this host", "--nodeos PATH")
}

func TestFailureLinesHaveNoKey(t *testing.T) {
	m := newMachine(t, "")
	output := m.concrete("info  starting\nerror Malformed signature provider: K1=KEY:SECRET\n")
	m.contains(failureLines(output), "Malformed", "!SECRET", "!starting")
}
