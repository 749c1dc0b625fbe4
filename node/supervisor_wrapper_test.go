package node

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"roundtable/internal/proc"
)

// wrappedRig runs nodeosUnderTest through a script, in which NODEOS stands for the whole command.
func wrappedRig(t *testing.T, script string) *rig {
	program := wrapperScript(t, strings.ReplaceAll(script, "NODEOS", nodeosUnderTest(t)+` "$@"`))
	return newRig(t, "", func(c *Config) {
		c.Path, c.Env, c.TermEvery, c.Budget.Min = program, nil, time.Second, time.Minute
		c.Args = []string{"--plugin=eosio::chain_api_plugin", "--p2p-listen-endpoint", "",
			"--resource-monitor-not-shutdown-on-threshold-exceeded"}
	})
}

func TestAWrappedNodeStopsCleanly(t *testing.T) {
	t.Attr("ci", "real")
	for name, script := range map[string]string{
		"with exec":         "exec nice NODEOS",
		"without exec":      "nice NODEOS; exit $?",
		"in the background": "NODEOS & wait",
		"in another group":  "timeout 600 NODEOS; exit $?",
		"before a command":  "NODEOS; sleep 600",
	} {
		t.Run(name, func(t *testing.T) {
			r := wrappedRig(t, script)
			st := r.until("running", isState(StateRunning))
			if got, want := st.Wrapper != "", name != "with exec"; got != want {
				t.Errorf("got the wrapper problem %q, want one: %t", st.Wrapper, want)
			}
			if err := r.Stop(t.Context()); err != nil {
				t.Fatal(err)
			}
			if err := r.StoppedCleanly(); err != nil {
				t.Errorf("got %v, want a clean stop", err)
			}
		})
	}
}

func TestANodeThatOutlivesItsWrapperStopsCleanly(t *testing.T) {
	r := wrappedRig(t, "NODEOS; exit $?")
	node := must[proc.Stat](t)(proc.Default.Stat(r.until("running", isState(StateRunning)).PID))
	_ = syscall.Kill(node.Parent, syscall.SIGKILL)
	r.until("the exit", isState(StateBackoff))
	if c, err := r.Layout().Holds(); err != nil || !c.Clean() {
		t.Errorf("got %+v and %v, want the files of a clean stop", c, err)
	}
}

func TestAKillShowsThroughAWrapper(t *testing.T) {
	r := wrappedRig(t, "NODEOS; exit $?")
	_ = syscall.Kill(r.until("running", isState(StateRunning)).PID, syscall.SIGKILL)
	if got := r.until("the exit", isState(StateBackoff)).LastExit; got.Cause != CauseKilled || !got.Suspect {
		t.Errorf("got the exit %s, want a kill that leaves the state suspect", got)
	}
}
