package local_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"roundtable/node"
	"roundtable/node/local"
	"roundtable/test/noderig"
)

// TestAnExitHasOnlyItsOwnLines: the gate polls nodeos' stdout, so it reads the last lines of a run after that run's end.
// They must not become the explanation for the next run's exit.
func TestAnExitHasOnlyItsOwnLines(t *testing.T) {
	t.Parallel()
	r := noderig.New(t)
	r.File("config.ini", "", r.Cfg.Node.ConfigDir)
	// Like nodeos, the first program writes a text and its newline separately. The second one outlives a poll.
	programs := []string{
		r.File("first", "#!/bin/sh\nsleep 0.1\nprintf 'from the first run'\necho\nexit 1\n"),
		r.File("second", "#!/bin/sh\necho 'from the second run' >&2\nsleep 0.5\nexit 127\n"),
	}
	var starts atomic.Int32
	r.Node = noderig.Must[*local.Node](t)(local.Open(t.Context(), r.Cfg, nil, time.Now, r.Logger()))
	noderig.Deaf(r.Node)
	program := func(context.Context) (node.Program, error) {
		return node.Program{Path: programs[(starts.Add(1)-1)%2]}, nil
	}
	if err := r.Supervise(local.Start{Program: program, Down: true}); err != nil {
		t.Fatal(err)
	}
	r.RunNode()
	for range 3 {
		for range programs {
			if r.StartNode(t.Context()) == nil {
				t.Fatal("the program exited, but the node counts as started")
			}
		}
		if exit := r.Supervisor.Status().LastExit; !slices.Equal(exit.Lines, []string{"from the second run"}) {
			t.Fatalf("the exit with code %d has the lines %q", exit.Code, exit.Lines)
		}
	}
}
