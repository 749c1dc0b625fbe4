package standin

import (
	"syscall"
	"testing"
)

func TestAFatalSignalEndsTheProcessAndLeavesADirtyState(t *testing.T) {
	t.Parallel()
	for _, sig := range []syscall.Signal{syscall.SIGSEGV, syscall.SIGABRT} {
		r := newRig(t, "a", writeGenesis(t), keyConfig)
		p := r.start("--genesis-json", r.genesis)
		p.stderr.wait(t, 1, "Blockchain started")
		p.signal(sig)
		p.wait()
		if got := p.cmd.ProcessState.Sys().(syscall.WaitStatus).Signal(); got != sig {
			t.Errorf("got %v, want the signal %q", p.cmd.ProcessState, sig)
		}
		if out, code := r.run(); code != 2 {
			t.Errorf("after %q: got exit code %d, want 2:\n%s", sig, code, tail(out))
		}
	}
}
