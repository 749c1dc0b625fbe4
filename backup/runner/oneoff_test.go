package runner

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"roundtable/fsm"
	"roundtable/node"
)

func TestAnOmittedReplayRunsOnceItCan(t *testing.T) {
	t.Parallel()
	d := newDataFolder(t)
	d.putLog("blocks/blocks", "a", 10, 20)
	d.put("state/shared_memory.bin", "good")
	if got := d.start(optReplay); got != "" {
		t.Fatalf("got %q without the first blocks, want no options", got)
	}
	d.starter.forgetReplays() // the node is up

	const withSnapshot = "--snapshot FILE --replay-blockchain"
	if got := d.start(withSnapshot); got != withSnapshot {
		t.Errorf("got %q, want %q", got, withSnapshot)
	}
	if got := d.start(withSnapshot); got != "" {
		t.Errorf("got %q at the next start, want no options", got)
	}
}

func TestAReplayCountsOnlyIfItBegan(t *testing.T) {
	t.Parallel()
	const state = "state/shared_memory.bin"
	for name, tc := range map[string]struct {
		cause node.Cause
		run   func(d dataFolder)
		want  string // the options of the next start
	}{
		"another option was rejected": {node.CauseConfig, func(dataFolder) {}, optReplay},
		"the program is missing":      {node.CauseCannotStart, func(dataFolder) {}, optReplay},
		"it deleted the state":        {node.CauseConfig, func(d dataFolder) { d.must(os.Remove(d.paths.Data(state))) }, ""},
		"it wrote a new state":        {node.CauseUnknown, func(d dataFolder) { d.put(state, "new") }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDataFolder(t)
			d.putLog("blocks/blocks", "a", 1, 20)
			d.put(state, "good")
			yesterday := time.Now().Add(-24 * time.Hour)
			d.must(os.Chtimes(d.paths.Data(state), yesterday, yesterday))
			if got := d.start(optReplay); got != optReplay {
				t.Fatalf("got %q at the first start, want the replay", got)
			}
			earlier := &node.Exit{Cause: node.CauseConfig, At: yesterday}
			d.starter.observe(t.Context(), node.Status{State: node.StateStarting, LastExit: earlier})

			tc.run(d)
			exit := &node.Exit{Cause: tc.cause, At: time.Now().Add(time.Second)}
			d.starter.observe(t.Context(), node.Status{State: node.StateBackoff, LastExit: exit})
			d.put(state, "any") // so that the next start need not look for one
			if got := d.start(optReplay); got != tc.want {
				t.Errorf("got %q at the next start, want %q", got, tc.want)
			}
		})
	}
}

func TestABusyNodeUsesUpNoAttemptToReplay(t *testing.T) {
	t.Parallel()
	s := newDataFolder(t).starter
	before := dirtyState{reason: "dirty", since: time.Now().Add(-restoreTimeout)}
	s.dirty.Store(new(before))
	s.node.Changing.Lock()
	defer s.node.Changing.Unlock()
	if busy := s.replay(); !busy {
		t.Error("got a replay while an operation uses the node")
	}
	if got := *s.dirty.Load(); got != before {
		t.Errorf("got %+v, want %+v", got, before)
	}
}

// The node itself starts without a genesis file that is gone.
func TestATestRestoreOfDataOmitsOneOffOptions(t *testing.T) {
	t.Parallel()
	r, made, _ := backedUp(t)
	r.runner.backups.chosenProgram = func() (node.Program, error) {
		p, err := r.updater.Chosen()
		p.Args, _ = splitOneOffs(p.Args)
		p.Args = append(p.Args, optGenesis, filepath.Join(t.TempDir(), "gone.json"))
		return p, err
	}
	check := task(2, fsm.KindVerify, fsm.CopiesData, dataID)
	check.Trial = true
	check.Record.Of = made
	if _, err := r.runner.Check(t.Context(), check, quiet); err != nil {
		t.Errorf("got %v, want a sound backup to pass", err)
	}
}
