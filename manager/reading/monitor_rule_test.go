package reading

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

var now = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// alertsOf evaluates a cluster whose reader r1 reports the same for some time. Its node is at block 1000.
func alertsOf(t *testing.T, r *health.Reader, alive bool, lasts time.Duration) (list []wire.Alert) {
	t.Helper()
	tracker, err := status.NewTracker(rule().Types...)
	if err != nil {
		t.Fatal(err)
	}
	s := &status.Snapshot{
		State: &fsm.State{Members: map[string]fsm.Member{"m1": {ID: "m1"}, "r1": {ID: "r1", Reader: true}}},
		Peers: map[string]health.Peer{
			"m1": {Alive: true},
			"r1": {Alive: alive, Report: health.Report{Node: "running", Head: chain.Block{Num: 1000}, Reader: r}},
		},
	}
	for passed := time.Duration(0); passed <= lasts; passed += time.Second {
		s.Now = now.Add(passed)
		list = tracker.Evaluate(s.Now, func(alerts *status.Alerts) { check(s, alerts) })
	}
	return list
}

// TestRule also requires a case for every code, and a row in the manual for every alert.
func TestRule(t *testing.T) {
	manual, err := os.ReadFile("../../docs/reference/status.md")
	if err != nil {
		t.Fatal(err)
	}
	const running = wire.ReaderRunning
	untested := rule().Types
	for name, c := range map[string]struct {
		report *health.Reader
		lasts  time.Duration
		want   string
	}{
		"healthy":         {&health.Reader{State: running, Head: 980, SpoolSeconds: 300}, time.Minute, ""},
		"before start":    {&health.Reader{State: running, StartBlock: 5000}, time.Minute, ""},
		"awaiting a stop": {&health.Reader{State: running, Head: 700, StopBlock: 700}, time.Minute, ""},
		"finished":        {&health.Reader{State: wire.ReaderFinished, Head: 700, Held: wire.HeldForStopBlock}, 0, ""},
		"just starting": {
			&health.Reader{State: wire.ReaderStarting}, 0, "info reader_down: reader r1 is not running: it is starting",
		},
		"no report": {nil, time.Minute, "warning reader_down: reader r1 does not report its state"},
		"a newer state": {
			&health.Reader{State: "dancing", Missing: 1}, time.Minute,
			"warning reader_down: reader r1 does not report its state",
		},
		"crashed": {
			&health.Reader{State: wire.ReaderStopped, Error: "no space left", Head: 5}, 0,
			"warning reader_down: reader r1 is not running: it is stopped: no space left",
		},
		"failed": {
			&health.Reader{State: wire.ReaderFailed, Error: "line 7: 100%d wrong", Held: wire.HeldForFailure}, 0,
			"warning reader_down: reader r1 has failed: line 7: 100%d wrong; its node stays stopped meanwhile",
		},
		"too much printed": {
			&health.Reader{State: running, Head: 1000, Advice: wire.AdviceNoConsole}, 0,
			"warning reader_setting: the node of reader r1 cannot pass a block: " +
				"a contract has printed more than nodeos can write to the deep-mind log; " +
				"set console = false under [reader] in its config.toml, and run there: roundtable reload",
		},
		"a relayer": {
			&health.Reader{State: running, Head: 1000, Advice: wire.AdviceOneBlocks}, 0,
			"warning reader_setting: reader r1 serves a relayer without one-block files: " +
				"a relayer that misses blocks for too long stops permanently; " +
				"set one_blocks = true and prune_one_blocks = true under [reader] in its config.toml",
		},
		"port in use": {
			&health.Reader{State: running, Head: 1000, ListenFailed: true}, 0,
			"warning reader_not_listening: reader r1 cannot listen for gRPC clients; it keeps reading",
		},
		"behind": {
			&health.Reader{State: running, Head: 979}, time.Minute,
			"warning reader_behind: reader r1 is behind its node by 21 blocks",
		},
		"no block": {
			&health.Reader{State: running, StartBlock: 500}, 0,
			"info reader_behind: reader r1 is behind its node: it has no block yet, and the node is at 1000",
		},
		"a gap": {
			&health.Reader{State: running, Head: 1001, Missing: 1}, 0,
			"warning reader_gap: reader r1 has a gap: it is missing 1 block",
		},
		"a gap in repair": {
			&health.Reader{State: running, Head: 2000, Missing: 70, Replaying: true}, 0,
			"info reader_gap: reader r1 has a gap: it is missing 70 blocks, which its node is replaying",
		},
		"store away": {
			&health.Reader{State: running, Head: 1000, SpoolSeconds: 600}, 0,
			"warning reader_uploads_late: the uploads of reader r1 are late: a file has been waiting for 10 min",
		},
		"conflict": {
			&health.Reader{State: running, Head: 1000, Conflicts: 2}, 0,
			"warning reader_conflict: the store of reader r1 has damaged or foreign blocks in 2 files; nothing is overwritten",
		},
		"held": {
			&health.Reader{State: running, Head: 1000, Held: wire.HeldForSpool}, 0,
			"warning reader_node_held: the node of reader r1 is held until the waiting files are uploaded",
		},
	} {
		var got []string
		for _, a := range alertsOf(t, c.report, true, c.lasts) {
			got = append(got, a.Severity+" "+a.Code+": "+a.Text)
			untested = slices.DeleteFunc(untested, func(typ status.AlertType) bool { return typ.Code == a.Code })
			_, phrase, _ := strings.Cut(a.Summary, "reader r1 ")
			if a.Member != "r1" || !strings.Contains(string(manual), phrase+"` |") {
				t.Errorf("%s: the alert is about %q, or status.md has no row for `%s`", name, a.Member, phrase)
			}
		}
		if got := strings.Join(got, "\n"); got != c.want {
			t.Errorf("%s:\ngot  %s\nwant %s", name, got, c.want)
		}
	}
	if len(untested) > 0 {
		t.Errorf("no case raises %+v", untested)
	}
}

func TestADeadMemberIsLeftToMemberDown(t *testing.T) {
	if list := alertsOf(t, &health.Reader{State: wire.ReaderFailed}, false, 0); len(list) > 0 {
		t.Errorf("got %+v", list)
	}
}
