package main

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/doctor"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
)

func TestAQuestionHasOneItemALine(t *testing.T) {
	const plan = "- made: /var/lib/roundtable\n- cost: 12 slots\nContinue?"
	tty := newTerminal(t, 24, 80).typed(t, "y\n")
	defer tty.Close()
	var shown strings.Builder
	con := &console{machine: machine{stdin: tty.File}, err: &term.Printer{Writer: &shown, Width: 80}}
	must(t, con.confirm("attach", func() (string, error) { return plan, nil }))
	if got, want := shown.String(), plan+" [y/N] "; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestMembersHasOneLineAMember(t *testing.T) {
	for _, host := range []string{"bp1.example.org", "ec2-203-0-113-25.eu-central-1.compute.amazonaws.com"} {
		members := exampleMembers()
		for i := range members {
			members[i].API = "https://" + host + ":9080"
		}
		members[1].Priority, members[1].NoFailover, members[1].Maintenance = 5, true, true
		f := newFakeAPI(t)
		f.on("GET /cluster/members", members)
		_, shown := newTerminal(t, 24, 80).run(nil, "members", "--color", "never", "--server", f.URL)
		const tables = 2 // each has a header, and ends with an empty line
		lines := strings.Split(shown, "\n")
		if got, want := len(lines), tables*(len(members)+2); got != want || !strings.Contains(lines[1], host[:15]) {
			t.Errorf("got %d lines, want %d, with the hosts:\n%s", got, want, shown)
		}
		for _, l := range lines {
			if length(l) > 80 {
				t.Errorf("got %d columns, want at most 80: %s", length(l), l)
			}
		}
	}
}

func TestDoctorOnATerminalShowsWhatIsNotOK(t *testing.T) {
	r := doctor.Report{
		Passed: 1, Warnings: 1, Unknown: 1,
		Checks: []doctor.Check{
			{Name: "config", Status: doctor.OK, Detail: "it is valid"},
			{Name: "clock", Status: doctor.Warning, Detail: "it drifts", Fix: "timedatectl set-ntp true"},
			{Name: "chain", Status: doctor.Unknown, Detail: "no answer"},
		},
		HostLosses: []wire.HostLoss{{Member: "m1", Risks: []wire.Risk{{Severity: wire.Warning, Text: "no quorum"}}}},
	}
	for width, wantAll := range map[int]bool{0: true, 80: false} {
		var out strings.Builder
		r.Print(&term.Printer{Writer: &out, Width: width})
		for text, want := range map[string]bool{
			"it drifts": true, "Fix: timedatectl set-ntp true": true, "no answer": true, "without m1: no quorum": true,
			"1 passed": true, "it is valid": wantAll, "WITHOUT": wantAll, "| cat": !wantAll,
		} {
			if got := strings.Contains(out.String(), text); got != want {
				t.Errorf("width %d: %q is shown: got %v, want %v:\n%s", width, text, got, want, &out)
			}
		}
	}
}

// TestHelpKeepsCommandsWhole also wants every line that has no command to fit the terminal.
func TestHelpKeepsCommandsWhole(t *testing.T) {
	broken := regexp.MustCompile(`"roundtable[^"\n]*\n|\\\n`)
	for _, c := range commands(rootCommand()) {
		_, shown := newTerminal(t, 24, 80).run(nil, append(strings.Fields(c.CommandPath())[1:], "--help")...)
		if got := broken.FindString(shown); got != "" {
			t.Errorf("%s: got %q, want the whole command", c.CommandPath(), got)
		}
		for l := range strings.SplitSeq(shown, "\n") {
			if length(l) > 80 && !strings.Contains(l, "roundtable ") {
				t.Errorf("%s: got %d columns, want at most 80: %s", c.CommandPath(), length(l), l)
			}
		}
	}
}

func TestTakeoverNeedsMoreThanAYWhileTheOtherNodeIsSeen(t *testing.T) {
	ago := func(d time.Duration) string { return wire.FormatMillis(testNow.Add(-d).UnixMilli()) }
	signs := &wire.OtherNode{Seen: true, Block: 77, SignedAt: ago(9 * time.Second)}
	votes := &wire.OtherNode{Seen: true, VotedAt: ago(2 * time.Second)}
	silent := &wire.OtherNode{VotedAt: ago(5 * time.Minute)}
	for _, c := range []struct {
		other        *wire.OtherNode
		typed, shows string
		takesOver    bool
	}{
		{signs, "y", "last signed  9 s ago (block 77", false},
		{signs, "yes", "last voted   unknown", false},
		{signs, "stopped", `type "stopped": `, true},
		{votes, "y", "last voted   2 s ago", false},
		{votes, "--yes", "", true},
		{silent, "y", "last signed  unknown", true},
		{silent, "n", "last voted   5 min ago", false},
		{&wire.OtherNode{Blind: true}, "y", "cannot tell", false},
		{&wire.OtherNode{Seen: true}, "y", "has signed alongside the cluster", false},
		{nil, "y", "last signed  unknown", false},
		{nil, "stopped", "last voted   unknown", true},
	} {
		f := newFakeAPI(t)
		f.on("GET /cluster/lease", wire.Lease{Reason: "production is elsewhere", OtherNode: c.other})
		f.on("POST /cluster/takeover", wire.TakenOver{})
		tty, args := newTerminal(t, 24, 80), []string{"takeover", "--server", f.URL}
		if tty.now = func() time.Time { return testNow }; c.typed == "--yes" {
			args = append(args, c.typed)
		} else {
			tty.typed(t, c.typed+"\n")
		}
		code, shown := tty.run(nil, args...)
		if f.changed() != c.takesOver || (code == exit.OK) != c.takesOver || !strings.Contains(shown, c.shows) {
			t.Errorf("%+v, %q: got exit %d and\n%s\nwant %q, and a takeover: %v", c.other, c.typed, code, shown, c.shows, c.takesOver)
		}
	}
}

func TestNoTakeoverWhileItIsUnknownWhetherTheClusterIsHeld(t *testing.T) {
	f := newFakeAPI(t)
	delete(f.reply, "GET /cluster")
	f.on("POST /cluster/takeover", wire.TakenOver{})
	code, shown := newTerminal(t, 24, 80).run(nil, "takeover", "--yes", "--server", f.URL)
	if code == exit.OK || f.changed() {
		t.Errorf("got exit %d and\n%s\nwant a failure without a takeover", code, shown)
	}
}
