package reading

import (
	"bytes"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"roundtable/api/wire"
	"roundtable/cluster/control/controltest"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/child"
)

func TestTheChildIsRestarted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		if s := r.Status(); s.State != wire.ReaderStarting {
			t.Errorf("at first: %+v", s)
		}
		r.pass(time.Second, func() { r.says.Head = 7 })
		r.pass(0, func() { r.says = nil })
		for i, pause := range []time.Duration{minRestartDelay, 2 * minRestartDelay, 4 * minRestartDelay} {
			r.exit <- &child.HelperError{Text: "exit code 2"}
			if r.pass(pause-time.Millisecond, nil); r.starts != i+1 {
				t.Fatalf("%d starts before pause %d is over", r.starts, i)
			}
			r.pass(time.Millisecond, nil)
			s := r.Status()
			if r.starts != i+2 || s.State != wire.ReaderStopped || s.Error != "exit code 2: panic: out of luck" || s.Head != 7 {
				t.Fatalf("%d starts after pause %d: %+v", r.starts, i, s)
			}
		}
		r.pass(time.Second, func() { r.says = &wire.Reader{State: wire.ReaderRunning} })
		if s := r.Status(); s.State != wire.ReaderRunning || s.Error != "" || s.Restarts != 3 || r.cycles != 0 {
			t.Errorf("in the end: %+v, %d restarts of the node", s, r.cycles)
		}
	})
}

func TestASilentChildIsUnknownAndThenReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.pass(time.Second, nil)
		r.pass(staleAfter, func() { r.says = nil })
		if s := r.Status(); s.State != wire.ReaderUnknown || r.starts != 1 {
			t.Errorf("%d starts: %+v", r.starts, s)
		}
		r.pass(3*hungAfter, nil) // the second one may take as long as it needs to open its archive
		if s := r.Status(); s.Error != errHung.Error() || r.starts != 2 {
			t.Errorf("%d starts: %+v", r.starts, s)
		}
	})
}

func TestTheChildFollowsTheClusterAndTheConfiguration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.pass(time.Millisecond, nil)
		if job := r.jobs(t, 1); job.TokensKnown || job.Open {
			t.Errorf("before the state is known: %+v", job)
		}
		s, _ := controltest.World()
		s.Members["b"] = fsm.Member{ID: "b", Reader: true, Firehose: "b:1"}
		s.Members["c"] = fsm.Member{ID: "c", Reader: true, Firehose: "c:1"}
		s.Tokens, s.Banned = map[string]fsm.Token{"t": {Hash: "h"}}, map[string]int64{"gone": 1}
		s.Invites = map[string]fsm.Invite{"i": {Member: "c", Used: 9}}
		r.pass(time.Second, func() { r.cluster = s })
		want := r.configuredJob()
		want.ChainID = s.Cluster.ChainID
		want.Tokens, want.TokensKnown, want.Removed = s.Tokens, true, []string{"gone"}
		want.Peers, want.Admitted = map[string]string{"c": "c:1"}, map[string]int64{"c": 9}
		if d := cmp.Diff(want, r.jobs(t, 1)); d != "" || r.starts != 1 {
			t.Errorf("%d starts: %s", r.starts, d)
		}

		r.configure(func(c *config.Reader) { c.MaxBacklog++ })
		r.pass(2*time.Second, nil)
		r.configure(func(c *config.Reader) { c.StopBlock, c.PruneOneBlocks = 500, true })
		r.pass(2*time.Second, nil)
		want.StopBlock, want.PruneOneBlocks = 500, true
		if d := cmp.Diff(want, r.jobs(t, 1)); d != "" || r.starts != 2 || r.Status().Restarts != 0 {
			t.Errorf("%d starts, %+v: %s", r.starts, r.Status(), d)
		}
	})
}

func TestNeeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		if blocks, known := r.Needs(); known {
			t.Errorf("before any block: %v", blocks)
		}
		for uploaded, want := range map[uint32][]uint32{0: {350, 320}, 499: {350, 500}} {
			r.pass(time.Second, func() {
				r.says.First, r.says.Head, r.says.LastUploaded = 320, 520, uploaded
				r.says.Gaps = []wire.BlockRange{{From: 350, To: 360}}
			})
			if blocks, known := r.Needs(); !known || !slices.Equal(blocks, want) {
				t.Errorf("uploaded up to %d: %v, %t", uploaded, blocks, known)
			}
		}
	})
}

func TestRelay(t *testing.T) {
	var out bytes.Buffer
	r := logForwarder{log: slog.New(slog.NewTextHandler(&out, nil))}
	for _, line := range []string{
		`{"time":"2026-01-01T00:00:00Z","level":"DEBUG","msg":"hidden"}`,
		`{"time":"2026-01-01T00:00:00Z","level":"WARN","msg":"no upload","block":123456789,"err":"a\nb","again":true}`,
		"", "panic: oops", "goroutine 1",
	} {
		r.line([]byte(line))
	}
	var got []string
	for line := range strings.Lines(out.String()) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		got = append(got, rest)
	}
	want := []string{
		`level=WARN msg="no upload" again=true block=123456789 err="a\nb"`,
		`level=WARN msg="the reader printed" line="panic: oops"`,
		`level=WARN msg="the reader printed" line="goroutine 1"`,
	}
	if d := cmp.Diff(want, got); d != "" || !strings.HasSuffix(r.explain(nil).Error(), ": panic: oops") {
		t.Error(d, r.explain(nil))
	}
}
