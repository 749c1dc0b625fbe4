package term

import (
	"io"
	"os"
	"os/signal"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"roundtable/test/kit"
)

func TestALineIsEditedAndItsSecretHidden(t *testing.T) {
	const erase = "\b \b"
	for _, tc := range []struct{ typed, line, shown string }{
		{"bp1\nnext\n", "bp1", "bp1\n"},
		{"\x7fbü\x7fp\x04", "bp", "bü" + erase + "p\n"},
		{"a b \x17c", "a c", "a b " + erase + erase + "c\n"},
		{"x s_secret\n", "x s_secret", "x s_\n"},
		{"s_secret\x7f\x15a\n", "a", "s_" + erase + erase + "a\n"},
	} {
		var shown strings.Builder
		if line := editLine(strings.NewReader(tc.typed), &shown, "s_"); line != tc.line || shown.String() != tc.shown {
			t.Errorf("%q: got %q, shown as %q; want %q, shown as %q", tc.typed, line, &shown, tc.line, tc.shown)
		}
	}
}

func TestArrowKeysAreNotPartOfTheAnswer(t *testing.T) {
	if got := editLine(strings.NewReader("a\x1b[D\x1bOAb\x1b[1;5Cc\n"), io.Discard, "secret"); got != "abc" {
		t.Errorf("got %q, want abc", got)
	}
}

func TestASignalRestoresTheTerminal(t *testing.T) {
	delivered := make(chan os.Signal, 2) // in place of the default, which would end the test
	signal.Notify(delivered, syscall.SIGINT)
	defer signal.Stop(delivered)
	var restored atomic.Bool
	defer restoreOnSignal(func() { restored.Store(true) })()
	if err := syscall.Kill(os.Getpid(), syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	kit.AwaitTrue(t, time.Minute, "the terminal is restored", restored.Load)
	<-delivered
	kit.AwaitTrue(t, time.Minute, "the signal is raised again", func() bool { return len(delivered) > 0 })
}
