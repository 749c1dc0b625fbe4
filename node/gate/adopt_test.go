package gate

import (
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// A gate adopts the pipe at each packet of a log in which a peer has forged the end of a long text.
func TestAdoptionTrustsOnlyWholeLines(t *testing.T) {
	forged := startLine(9, base+3, "eosio")
	for _, full := range []string{strings.Repeat("x", pipeBuf), strings.Repeat("\n", pipeBuf)} {
		adoptAtEachPacket(t, false, full, forged, "\n", timerLine(9), "\n")
		adoptAtEachPacket(t, true, full, forged+"\n", timerLine(9)+"\n")
	}
}

func adoptAtEachPacket(t *testing.T, oneWrite bool, packets ...string) {
	t.Helper()
	for lost := range len(packets) {
		var fds [2]int
		if err := unix.Pipe2(fds[:], unix.O_DIRECT|unix.O_NONBLOCK|unix.O_CLOEXEC); err != nil {
			t.Fatal(err)
		}
		g := newGate(t, nil)
		n := &fakeNode{t, os.NewFile(uintptr(fds[1]), "stdout"), g, oneWrite, stdout{target: pipeName(fds[0]), packets: true}}
		t.Cleanup(func() { _ = n.out.Close() })
		g.Adopt(fds[0], false)
		g.Permit(Permit{1, base, base + 9})
		n.raw(packets[lost:]...)
		if got := n.ask("forged"); got != ReasonNoLine {
			t.Errorf("without the first %d packets, the forged line: %q", lost, got)
		}
		n.announce(7, base+1)
		if got := n.ask("real"); got != "" {
			t.Errorf("without the first %d packets, the next block: %q", lost, got)
		}
	}
}
