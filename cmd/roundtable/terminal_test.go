package main

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jedib0t/go-pretty/v6/text"
	"golang.org/x/sys/unix"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/fsm"
)

// terminal is a pseudo-terminal with a command at one end and the test at the other.
type terminal struct {
	*os.File // the command's end
	output   *lines
	keyboard *os.File
	ended    chan struct{}
	synced   func() (bool, error)
	now      func() time.Time
}

func newTerminal(t *testing.T, rows, columns uint16) *terminal {
	t.Helper()
	own, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	must(t, err)
	must(t, unix.IoctlSetPointerInt(int(own.Fd()), unix.TIOCSPTLCK, 0))
	n, err := unix.IoctlGetInt(int(own.Fd()), unix.TIOCGPTN)
	must(t, err)
	theirs, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|syscall.O_NOCTTY, 0)
	must(t, err)
	must(t, unix.IoctlSetWinsize(int(theirs.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: rows, Col: columns}))
	s := &terminal{File: theirs, output: newLines(), keyboard: own, ended: make(chan struct{}), synced: synced, now: time.Now}
	go func() {
		defer close(s.ended)
		_, _ = io.Copy(s.output, own) // ends when the other end is closed
	}()
	t.Cleanup(func() { own.Close() })
	return s
}

// run runs a command line and returns the terminal's output, with Unix line endings.
func (s *terminal) run(environment map[string]string, args ...string) (code int, shown string) {
	environ := func(name string) string {
		if v, ok := environment[name]; ok {
			return v
		}
		return os.Getenv(name)
	}
	code = run(args, machine{
		stdin: s.File, stdout: s.File, stderr: s.File, getenv: environ, now: s.now, synced: s.synced, socket: "/nowhere",
	})
	s.Close()
	<-s.ended
	return code, strings.ReplaceAll(s.output.String(), "\r\n", "\n")
}

var escapes = regexp.MustCompile("\x1b\\[[0-9;]*[A-Za-z]")

// TestStatusFitsAScreen: three members and two alerts fit 80x24, with alerts first and in red, and the holder in green.
func TestStatusFitsAScreen(t *testing.T) {
	noLeaks(t)
	f := newFakeAPI(t)
	f.on("GET /cluster", alarmingOverview())
	code, shown := newTerminal(t, 24, 80).run(map[string]string{"TERM": "xterm"}, "status", "--server", f.URL)
	if code != exit.OK {
		t.Fatalf("exit %d: %s", code, shown)
	}
	rows := strings.Split(strings.TrimSuffix(shown, "\n"), "\n")
	if len(rows) > 23 { // and the prompt
		t.Errorf("%d lines", len(rows))
	}
	for _, r := range rows {
		if width := text.StringWidthWithoutEscSequences(r); width > 80 {
			t.Errorf("%d columns: %s", width, r)
		}
	}
	if !strings.HasPrefix(shown, "\x1b[31m!   member m3 is not alive") {
		t.Errorf("the alert is not first and red: %q", rows[0])
	}
	for _, want := range []string{"\x1b[1;32mm1\x1b[0m", "\x1b[31mno\x1b[0m", "\x1b[31mnot alive\x1b[0m"} {
		if !strings.Contains(shown, want) {
			t.Errorf("no %q", want)
		}
	}
	golden(t, "status-terminal", strings.NewReplacer("\x1b", "ESC", f.URL, "URL").Replace(shown))
}

// TestColor: color is used only on a terminal, unless flags or the environment decide otherwise.
func TestColor(t *testing.T) {
	noLeaks(t)
	f := newFakeAPI(t)
	f.on("GET /cluster", alarmingOverview())
	for _, tc := range []struct {
		environment map[string]string
		args        string
		color       bool
	}{
		{map[string]string{"TERM": "xterm"}, "", true},
		{map[string]string{"TERM": "xterm"}, "--color never", false},
		{map[string]string{"TERM": "xterm", "NO_COLOR": "1"}, "", false},
		{map[string]string{"TERM": "xterm", "NO_COLOR": ""}, "", true},
		{map[string]string{"TERM": "dumb"}, "", false},
		{map[string]string{"TERM": "dumb", "NO_COLOR": "1"}, "--color always", true},
		{map[string]string{"TERM": "xterm"}, "--output json", false},
	} {
		_, shown := newTerminal(t, 24, 80).run(tc.environment, append(strings.Fields("status "+tc.args), "--server", f.URL)...)
		if got := escapes.MatchString(shown); got != tc.color {
			t.Errorf("%v %s: color is %v: %q", tc.environment, tc.args, got, shown)
		}
	}
	if _, out, _ := command("status", "--server", f.URL); escapes.MatchString(out) {
		t.Error("color in a pipe")
	}
	if _, out, _ := command("status", "--server", f.URL, "--color", "always"); !escapes.MatchString(out) {
		t.Error("no color with --color always")
	}
}

// TestTablesOnATerminal: tables wrap between words, then drop optional columns, then become lists.
func TestTablesOnATerminal(t *testing.T) {
	noLeaks(t)
	f := newFakeAPI(t)
	o := exampleOperation()
	o.Outcome, o.Reason = fsm.Failed, "b did not produce within three slots after the end of the range of a"
	f.on("GET /cluster/operations", []wire.Operation{o, doneOperation()})
	f.on("GET /cluster/members", exampleMembers())
	f.on("GET /cluster/backups", []wire.Backup{exampleBackup()})
	var shown strings.Builder
	for _, width := range []uint16{200, 80, 40} {
		for _, args := range []string{"operations", "members", "backup list"} {
			tty := newTerminal(t, 24, width)
			tty.now = func() time.Time { return testNow }
			_, text := tty.run(nil, append(strings.Fields(args), "--color", "never", "--server", f.URL)...)
			fmt.Fprintf(&shown, "%d columns: roundtable %s\n%s\n", width, args, text)
			for l := range strings.Lines(text) {
				if n := len([]rune(strings.TrimSuffix(l, "\n"))); n > int(width) {
					t.Errorf("%d columns of %d: %s", n, width, l)
				}
			}
		}
	}
	golden(t, "tables-terminal", shown.String())
}

// TestConfirm: a destructive command prompts first, and does nothing without a yes.
func TestConfirm(t *testing.T) {
	noLeaks(t)
	f := newFakeAPI(t)
	f.on("GET /cluster", alarmingOverview())
	f.on("DELETE /cluster/members/m3", wire.Removed{Index: 80, ID: "m3"})
	f.on("DELETE /cluster/members/m2", wire.Removed{Index: 80, ID: "m2"})
	for _, tc := range []struct {
		id, typed, want string
		code            int
	}{
		{
			"m3", "y\n", "Remove m3 from mainnet-eu, leaving 2 members? It is not alive, " +
				"and can rejoin only with a new invitation. [y/N] m3 was removed", exit.OK,
		},
		{"m2", "n\n", "It is alive, a standby, and can rejoin only with a new invitation. [y/N] error: nothing was changed", exit.Failed},
		{"m2", "\n", "[y/N] error: nothing was changed", exit.Failed},
		{"m2", "\x04", "[y/N] \nerror: nothing was changed", exit.Failed}, // ^D
	} {
		f.requests = nil
		tty := newTerminal(t, 24, 200).typed(t, tc.typed)
		code, shown := tty.run(nil, "members", "remove", tc.id, "--server", f.URL)
		shown = strings.Replace(shown, strings.TrimRight(tc.typed, "\x04"), "", 1) // the terminal echoes typed-ahead input first
		if code != tc.code || !strings.Contains(shown, tc.want) {
			t.Errorf("%q: exit %d: %q", tc.typed, code, shown)
		}
		if deleted := f.changed(); deleted != (tc.code == exit.OK) {
			t.Errorf("%q: it was deleted: %v", tc.typed, deleted)
		}
	}
}

// typed queues input for the command.
func (s *terminal) typed(t *testing.T, input string) *terminal {
	t.Helper()
	_, err := s.keyboard.WriteString(input)
	must(t, err)
	return s
}

// TestPrompts: the prompts of init and takeover reach the terminal.
func TestPrompts(t *testing.T) {
	f := newFakeAPI(t)
	f.on("GET /cluster/lease", wire.Lease{Reason: "another node produces; stop it"})
	for line, want := range map[string]string{
		"init --witness --advertise h --join - --home " + t.TempDir(): "Paste the join string: ",
		"takeover --server " + f.URL:                                  "another node produces; stop it\nthe other node\n",
	} {
		code, shown := newTerminal(t, 24, 200).typed(t, "n\n").run(nil, strings.Fields(line)...)
		if code == exit.OK || !strings.Contains(shown, want) {
			t.Errorf("%s: exit %d: %s", line, code, shown)
		}
	}
}

func TestRemoveAsksOnlyAboutAnIDThatTheClusterKnows(t *testing.T) {
	f := newFakeAPI(t)
	f.on("GET /cluster", wire.Overview{Cluster: "demo", Members: []wire.Member{{ID: "m1"}}})
	f.on("GET /cluster/raft", wire.RaftStatus{Peers: []wire.RaftPeer{{ID: "m1"}, {ID: "m4"}}})
	for id, want := range map[string]string{"n1": `"n1" is not a member of demo`, "m4": "still in its raft group. Remove it?"} {
		_, shown := newTerminal(t, 24, 200).typed(t, "n\n").run(nil, "members", "remove", id, "--server", f.URL)
		if !strings.Contains(shown, want) || strings.Contains(shown, "[y/N]") != (id == "m4") {
			t.Errorf("%s: got %q, want %q", id, shown, want)
		}
	}
}
