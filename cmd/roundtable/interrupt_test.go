package main

import (
	"context"
	"io"
	"net/http"
	"os"
	"syscall"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster/operations"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
)

func TestCtrlCEndsTheQuestionAboutDowntime(t *testing.T) {
	f := newFakeAPI(t)
	f.answer("POST /cluster/restart", http.StatusConflict,
		wire.ErrorBody{Error: &wire.Error{Code: operations.ErrDowntime.Rule, Message: "no node can cover for m1"}})
	tty := newTerminal(t, 24, 80)
	ended := make(chan int, 1)
	go func() {
		ended <- run([]string{"restart", "m1", "--server", f.URL}, machine{
			stdin: tty.File, stdout: tty.File, stderr: tty.File, getenv: os.Getenv, now: time.Now, socket: "/nowhere",
		})
	}()
	defer func() {
		_, err := tty.keyboard.WriteString("\n") // ends the abandoned read
		must(t, err)
		tty.Close()
		<-tty.ended
	}()
	tty.output.await(t, "Continue?")
	must(t, syscall.Kill(os.Getpid(), syscall.SIGINT))
	select {
	case code := <-ended:
		if code != exit.Failed {
			t.Errorf("got exit %d, want %d", code, exit.Failed)
		}
	case <-time.After(10 * time.Second):
		t.Error("got a command that still waits for an answer, want it to end")
	}
}

func TestInterruptedWatchOnceIsUnknown(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	discard := &term.Printer{Writer: io.Discard}
	con := &console{format: "table", out: discard, err: discard}
	con.now = time.Now
	err := watchNode(ctx, con, watchOptions{node: frozen(t), once: true})
	if got, want := report(err, io.Discard, clusterSelector{}), nagios["unknown"].code; got != want {
		t.Errorf("got exit %d, want %d", got, want)
	}
}
