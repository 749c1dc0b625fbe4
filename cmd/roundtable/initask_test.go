package main

import (
	"bufio"
	"io"
	"strings"
	"testing"
	"time"

	"roundtable/cmd/roundtable/setup"
	"roundtable/cmd/roundtable/term"
	"roundtable/internal/hint"
	"roundtable/internal/security"
)

func TestInitHidesASnapshotURLThatLacksItsScheme(t *testing.T) {
	const source = "user:hunter2@host/snapshot.bin"
	opts := setup.Options{NoProducer: true, Start: setup.StartOptions{Template: "-", Snapshot: source}}
	_, flagErr := interview{home: t.TempDir()}.askInputs(&opts)
	for name, err := range map[string]error{"flag": flagErr, "answer": checkSnapshot(source)} {
		if err == nil || strings.Contains(hint.Text(err), "hunter2") || !strings.Contains(hint.Of(err), "https://") {
			t.Errorf("%s: got %v, want an error that suggests https:// and has no password", name, err)
		}
	}
}

// converse runs an interview on a terminal. The dialog alternates between a question and what is typed once it shows.
func converse(t *testing.T, ask func(interview), dialog ...string) (shown string) {
	t.Helper()
	tty := newTerminal(t, 24, 200)
	con := &console{err: &term.Printer{Writer: tty.File}}
	con.stdin = tty.File
	v, done := interview{con, bufio.NewReader(tty.File), t.TempDir()}, make(chan struct{})
	go func() {
		defer close(done)
		ask(v)
		tty.Close()
	}()
	for i := 0; i < len(dialog); i += 2 {
		deadline := time.Now().Add(20 * time.Second)
		for !strings.HasSuffix(tty.output.String(), ": ") || !strings.Contains(tty.output.String(), dialog[i]) {
			if time.Now().After(deadline) {
				t.Fatalf("got %q, want the question %q", tty.output.String(), dialog[i])
			}
			time.Sleep(time.Millisecond)
		}
		tty.typed(t, dialog[i+1])
	}
	<-done
	<-tty.ended
	return tty.output.String()
}

func exampleJoinString() string {
	invite, _, _ := security.NewInvite()
	return security.Join{
		Member: "m2", APIs: []string{"https://bp1:9080"}, CAs: []string{strings.Repeat("ab", 32)}, Invite: invite,
	}.Text()
}

func TestInitAsksForTheJoinStringFirstAndNeverShowsIt(t *testing.T) {
	join := exampleJoinString()
	o := setup.Options{Join: "-", NoProducer: true}
	var got []byte
	shown := converse(t, func(v interview) {
		got, _ = io.ReadAll(v.askJoin(o))
		v.askCluster(&o)
		_, _ = v.askInputs(&o)
	},
		"Paste the join string", join+"\n",
		"Name or address", "bp2\n",
		"config.ini", "\n",
		"Chain snapshot", " "+join+"\n",
		"that is a join string", "\n")
	if strings.TrimSpace(string(got)) != join || o.Advertise != "bp2" || o.Start.Snapshot != "" {
		t.Errorf("got the join string %q and %+v, want %q, the host bp2 and no snapshot", got, o, join)
	}
	if strings.Contains(shown, join[5:15]) || !strings.Contains(shown, "bp2") {
		t.Errorf("got %q, want the host's name and no part of the join string", shown)
	}
}

func TestAJoinStringInPlaceOfAClustersNameJoins(t *testing.T) {
	join := exampleJoinString()
	o := setup.Options{Advertise: "bp2"}
	shown := converse(t, func(v interview) { v.askCluster(&o) }, "Name of the new cluster", join+"\n")
	if o.Join != join || o.Cluster != "" || strings.Contains(shown, join[5:15]) {
		t.Errorf("got the cluster %q and the screen %q, want a join that is not shown", o.Cluster, shown)
	}
}

func TestEveryPromptForTheJoinStringHidesIt(t *testing.T) {
	join := exampleJoinString()
	shown := converse(t, func(v interview) {
		_, _ = setup.ReadJoinString(setup.Host{Stdin: v.stdin, Stderr: v.err}, "-")
	}, "Paste the join string", join+"\n")
	if strings.Contains(shown, join[5:15]) {
		t.Errorf("got %q, want no part of the join string", shown)
	}
}
