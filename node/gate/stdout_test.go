package gate

import (
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

// A filter delivers the timer line of the lease's last slot late, and then stalls. The second request is for the slot
// after it, which the next holder signs.
func TestALaggingFilterGetsNoSignature(t *testing.T) {
	for name, seen := range map[string]stdout{"inspected": {target: "pipe:[1]"}, "hidden": {}} {
		g := newGate(t, nil)
		g.Permit(Permit{1, base, base + 1})
		n := openOneWriteNode(t, g)
		n.stdout = seen
		n.say(startLine(7, base+1, "eosio"))
		first := n.ask("last slot")
		n.say(timerLine(7))
		if second := n.ask("next slot"); first != ReasonNoLine || second != ReasonNoLine {
			t.Errorf("%s: got %q and %q, want %q for both", name, first, second, ReasonNoLine)
		}
		if n.ask("third"); !strings.Contains(g.LogProblem(), "stdout") {
			t.Errorf("%s: got the problem %q, want one that names stdout", name, g.LogProblem())
		}
	}
}

// requesterEnv makes the test binary send one request to that socket, and print the answer to stderr.
const requesterEnv = "GATE_TEST_REQUESTER"

func requestFrom(socket string) int {
	c, err := net.Dial("unix", socket)
	if err != nil {
		return 1
	}
	_, _ = io.WriteString(c, nodeosRequest(socket, digestOf("digest"), devPublic))
	_, _ = io.Copy(os.Stderr, c)
	return 0
}

func TestTheRequesterMustWriteToThePipe(t *testing.T) {
	for _, c := range []struct {
		script   string
		oneWrite bool
		want     string
	}{
		{`exec "$0"`, true, "SIG_K1_"},
		{`"$0"; exit`, true, "SIG_K1_"},
		{`"$0" | cat`, true, "redirected or filtered"},
		{`"$0" | cat`, false, "redirected or filtered"},
		{`exec "$0" >/dev/stdout`, true, "reopened"},
		{`exec "$0" >/dev/stdout`, false, "reopened"},
	} {
		g := newGate(t, nil)
		g.Permit(Permit{1, base, base + 9})
		serveGate(t, g)
		n := openNode(t, g)
		n.oneWrite = c.oneWrite
		n.announce(7, base+1)
		g.drainBatch(g.run) // before the script's programs could pass for nodeos
		var answer strings.Builder
		cmd := exec.Command("sh", "-c", c.script, os.Args[0])
		cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), requesterEnv+"="+g.cfg.Socket), n.out, &answer
		if err := cmd.Run(); err != nil || !strings.Contains(answer.String(), c.want) {
			t.Errorf("%s, one write %t: got %q and %v, want %q", c.script, c.oneWrite, &answer, err, c.want)
		}
	}
}

func TestAFailedInspectionOfStdoutIsForgotten(t *testing.T) {
	g := newGate(t, nil)
	g.Permit(Permit{1, base, base + 9})
	n := openOneWriteNode(t, g)
	n.stdout = stdout{target: g.run.pipe, failure: syscall.EMFILE}
	n.say(startLine(7, base+1, "eosio"))
	for range maxUnannouncedRequests {
		if got := n.ask("block"); got != ReasonNoLine {
			t.Fatalf("got %q, want %q", got, ReasonNoLine)
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if got := g.run.log.problem(g.clock() + failureSlots); got != "" {
		t.Errorf("a minute later: got the problem %q, want none", got)
	}
}
