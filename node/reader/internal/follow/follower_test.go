package follow

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/node/reader/internal/readertest"
)

func TestReadsAcrossRotationsAfterAnyLine(t *testing.T) {
	f := newFixture(t)
	f.start(1)
	for line := range bytes.Lines(f.chain.Run(2, 6)) {
		f.piece(line[:9])
		f.write(line[9:])
	}
	f.expect([2]uint32{2, 6})
	if s := f.Status(); s.Blocks != 5 || s.Lines != 4+5*6 {
		t.Errorf("status: %+v", s)
	}
	action := readertest.Message(t, f.sink.all()[0].Payload).UnfilteredTransactionTraces[0].ActionTraces[0].Action
	if action.JsonData != `{"amount":131073}` { // or these tests would not notice a lost ABI
		t.Errorf("the action's JSON is %q", action.JsonData)
	}
}

func TestStaysWithAPieceUntilNodeosHasMoved(t *testing.T) {
	f := newFixture(t)
	f.piece(f.chain.Run(2, 3))
	nodeos, err := os.OpenFile(f.folder.Link(), os.O_WRONLY|os.O_APPEND, 0)
	f.must(err)
	defer nodeos.Close()
	f.must(f.folder.Rotate())
	f.must(f.folder.Rotate())
	f.start(1)
	f.awaitBlock(3)
	_, err = nodeos.Write(f.chain.Blocks(4, 5))
	f.must(err)
	f.write(f.chain.Blocks(6, 7))
	f.expect([2]uint32{2, 7})
}

func TestResumesAfterTheCheckpointAndFreesTheLines(t *testing.T) {
	f := newFixture(t)
	f.piece(f.chain.Run(2, 10))
	f.piece(f.chain.Blocks(11, 200))
	piece, backlog, err := f.folder.Measure()
	if err != nil || piece != int64(len(f.chain.Blocks(11, 200))) || backlog != int64(len(f.chain.Run(2, 200))) {
		t.Errorf("Measure: %d, %d, %v", piece, backlog, err)
	}
	f.start(100 << 10)
	f.awaitBlock(200)
	f.stop()
	if numbers, _ := f.folder.pieces(); !slices.Equal(numbers, []uint64{2}) || f.sink.synced != 199 {
		t.Errorf("pieces %v, %d blocks synced", numbers, f.sink.synced)
	}
	info, err := os.Stat(f.folder.Link())
	f.must(err)
	used := info.Sys().(*syscall.Stat_t).Blocks * 512
	if !errors.Is(f.folder.punchHole(position{Piece: 2, Offset: 1}), unix.EOPNOTSUPP) && used > info.Size()/2 {
		t.Errorf("the piece still takes %d of its %d bytes", used, info.Size())
	}

	more := f.chain.Blocks(201, 205)
	f.write(more)
	if _, backlog, err := f.folder.Measure(); err != nil || backlog != int64(len(more)) {
		t.Errorf("backlog %d, %v; want %d", backlog, err, len(more))
	}
	f.start(0)
	f.expect([2]uint32{2, 205})
	f.await("an empty backlog", func() bool { return f.Status().Backlog == 0 })
}

func TestWritesACheckpointWhenIdle(t *testing.T) {
	if testing.Short() {
		t.Skip("takes five seconds")
	}
	f := newFixture(t)
	f.piece(f.chain.Run(2, 10))
	f.start(0)
	f.await("a checkpoint", func() bool {
		_, backlog, err := f.folder.Measure()
		return err == nil && backlog == 0
	})
}

func TestKeepsTheLinesAfterTheStopBlockWhenIdle(t *testing.T) {
	f := newFixture(t)
	f.piece(f.chain.Run(2, 8))
	f.create(0)
	f.cfg.Stop = 5
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), idleCheckpointDelay+time.Second)
		defer cancel()
		s := &session{Follower: f.Follower, changes: &watcher{}} // inotify would stop the bubble's clock
		if err := s.run(ctx); err != nil {
			t.Error(err)
		}
	})
	if got, want := f.folder.checkpointPosition().Offset, int64(len(f.chain.Run(2, 5))); got != want {
		t.Errorf("the checkpoint is at byte %d, want %d, the end of the stop block", got, want)
	}
}

func TestKeepsTheLinesAfterTheStopBlockWhenAFailureClears(t *testing.T) {
	for name, lastRead := range map[string]uint32{"at the next block": 5, "when idle": 8} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.piece(f.chain.Run(2, 8))
			f.create(0)
			f.cfg.Stop = 5
			f.failure.Store(&Failure{At: position{Piece: 1, Offset: int64(len(f.chain.Run(2, lastRead)))}})
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				s := &session{Follower: f.Follower, changes: &watcher{}} // inotify would stop the bubble's clock
				if err := s.run(ctx); err != nil {
					t.Error(err)
				}
			})
			if got := f.Status().Failure; got != nil {
				t.Errorf("got the failure %+v, want none", *got)
			}
			if got, want := f.folder.checkpointPosition().Offset, int64(len(f.chain.Run(2, 5))); got != want {
				t.Errorf("the checkpoint is at byte %d, want %d, the end of the stop block", got, want)
			}
		})
	}
}

func TestFreesTheOutputOfANodeosThatKeepsCrashing(t *testing.T) {
	f := newFixture(t)
	f.piece(f.chain.Run(2, 5))
	for range 4 {
		f.piece(readertest.StartupOutput(5), []byte("DMLOG START_BLOCK 6\n"))
	}
	f.start(1)
	f.await("an empty backlog", func() bool { return f.Status().Backlog == 0 })
	f.stop()
	if got, err := f.folder.pieces(); err != nil || !slices.Equal(got, []uint64{5}) {
		t.Errorf("got the pieces %v, %v; want only 5", got, err)
	}
	f.write(f.chain.Blocks(6, 7))
	f.start(1)
	f.expect([2]uint32{2, 7})
}

func TestKilledNodeos(t *testing.T) {
	f := newFixture(t)
	f.start(1)
	torn := f.chain.Blocks(6, 6)
	f.piece(f.chain.Run(2, 5), torn[:len(torn)-1])
	f.piece()                       // it died before it printed anything
	f.piece(f.chain.Run(4, 4)[:20]) // and then in its first line
	f.piece(f.chain.Run(4, 8))
	f.expect([2]uint32{2, 5}, [2]uint32{4, 8})
}

func TestOpening(t *testing.T) {
	f := newFixture(t)
	for lines, want := range map[string]pieceStart{
		"":                               undecided,
		"DMLOG FEATURE_OP ACTIVATE 00\n": undecided,
		"DMLOG DEEP_MIND_VERSION spring": undecided,
		"DMLOG FEATURE_OP ACTIVATE 00\nDMLOG DEEP_MIND_VERSION spring 1 0\n": withStartupLines,
		"DMLOG RLIMIT_OP CONFIG INS {}\n":                                    withStartupLines,
		"DMLOG RLIMIT_OP CONFIG UPD {}\nDMLOG START_BLOCK 5\n":               withoutStartupLines,
		"DMLOG FEATURE_OP\x00":                                               withoutStartupLines,
	} {
		f.piece([]byte(lines))
		if got, err := f.folder.pieceStart(f.folder.linked()); err != nil || got != want {
			t.Errorf("%q: got %d, %v; want %d", lines, got, err, want)
		}
	}
}

func TestPowerLoss(t *testing.T) {
	zeros := make([]byte, 4096)
	for name, damage := range map[string]func(f *fixture){
		"shorter than the checkpoint": func(f *fixture) { f.must(os.Truncate(f.folder.Link(), 100)) },
		"empty":                       func(f *fixture) { f.must(os.Truncate(f.folder.Link(), 0)) },
		"missing":                     func(f *fixture) { f.must(os.Remove(f.folder.piece(1))) },
		"ends in zeros":               func(f *fixture) { f.write(append(f.chain.Blocks(6, 6)[:99], zeros...)) },
		"more zeros than a line":      func(f *fixture) { f.must(os.Truncate(f.folder.Link(), 1<<30)) },
		"zeros before more lines":     func(f *fixture) { f.write(append(zeros, f.chain.Blocks(7, 8)...)) },
		"next piece has only zeros":   func(f *fixture) { f.piece(zeros) },
		"torn before the next piece": func(f *fixture) {
			f.write(f.chain.Blocks(6, 6)[:99])
			f.piece(f.chain.Blocks(7, 8))
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.piece(f.chain.Run(2, 5))
			f.start(0)
			f.awaitBlock(5)
			f.stop()
			damage(f)
			for range 2 { // a restarted reader must remember it
				f.stop()
				f.start(0)
				f.awaitNeedsRestart()
			}
			if _, backlog, err := f.folder.Measure(); err != nil || backlog != 0 || f.Status().Failure != nil {
				t.Errorf("the manager would hold the node: backlog %d, %v, %v", backlog, err, f.Status().Failure)
			}
			f.piece(f.chain.Run(10, 12))
			f.expect([2]uint32{2, 5}, [2]uint32{10, 12})
		})
	}
}

func TestBadLine(t *testing.T) {
	f := newFixture(t)
	good := f.chain.Blocks(5, 6)
	lines := slices.Concat(good, []byte("DMLOG NOVELTY 1\n"), f.chain.Blocks(7, 8))
	f.piece(f.chain.Run(2, 4))
	f.piece(lines)
	f.piece(f.chain.Blocks(9, 9))
	f.start(1)
	failure := f.awaitFailure()
	want := fmt.Sprintf(`%s, line 13 (at byte %d): unknown kind of line "NOVELTY"`, f.folder.piece(2), len(good))
	if !strings.HasPrefix(failure.Text, want) || !strings.Contains(failure.Hint, "move it out") {
		t.Errorf("got %q with the hint %q\nwant %q", failure.Text, failure.Hint, want)
	}
	f.stop()
	if kept, _ := os.ReadFile(f.folder.piece(2)); !bytes.HasSuffix(kept, lines[len(good):]) || f.sink.synced != 5 {
		t.Errorf("the lines are not kept, or the blocks before them not synced (%d)", f.sink.synced)
	}

	f.create(1)
	if again := f.Status().Failure; again == nil || again.Text != failure.Text {
		t.Errorf("before it reads, a restarted reader reports %v", again)
	}
	f.start(1)
	f.must(os.Rename(f.folder.piece(2), t.TempDir()+"/damaged"))
	f.awaitRecovery()
	f.awaitNeedsRestart()
	f.piece(f.chain.Run(10, 12))
	f.expect([2]uint32{2, 6}, [2]uint32{10, 12})
	f.stop()
	if f.create(1); f.Status().Failure != nil {
		t.Errorf("the failure is back: %v", f.Status().Failure)
	}
}

func TestRepairedPieceIsReadWithoutAGap(t *testing.T) {
	f := newFixture(t)
	f.piece(f.chain.Run(2, 4))
	f.piece([]byte("DMLOG NOVELTY 1\n"), f.chain.Blocks(5, 6))
	f.start(1)
	_ = f.awaitFailure()
	repaired := f.folder.path("repaired")
	f.must(os.WriteFile(repaired, f.chain.Blocks(5, 6), 0o600))
	f.must(os.Rename(repaired, f.folder.piece(2)))
	f.expect([2]uint32{2, 6})
}

func TestDamagedCheckpoint(t *testing.T) {
	f := newFixture(t)
	f.piece(f.chain.Run(2, 4))
	f.piece(f.chain.Blocks(5, 6))
	f.start(0)
	f.awaitBlock(6)
	f.stop()
	path := f.folder.path(checkpointName)
	good, err := os.ReadFile(path)
	f.must(err)
	for i := range good {
		flipped := slices.Clone(good)
		flipped[i] ^= 1
		for _, damaged := range [][]byte{flipped, good[:i]} {
			if _, err := parseRecord(damaged); !errors.Is(err, errDamaged) {
				t.Fatalf("damage at byte %d: %v", i, err)
			}
		}
	}

	f.must(os.WriteFile(path, good[:len(good)-1], 0o600))
	f.write(f.chain.Blocks(7, 8))
	f.start(0)
	if failure := f.awaitFailure(); !strings.Contains(failure.Text, path) || !strings.Contains(failure.Hint, "delete") {
		t.Errorf("got %+v", failure)
	}
	f.must(os.Remove(path))
	f.awaitNeedsRestart()
	f.piece(f.chain.Run(9, 12))
	f.expect([2]uint32{2, 6}, [2]uint32{9, 12})
}

func TestFullDisk(t *testing.T) {
	for name, errs := range map[string][2]error{"append": {unix.ENOSPC, nil}, "sync": {nil, unix.ENOSPC}} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.piece(f.chain.Run(2, 2))
			f.piece(f.chain.Blocks(3, 6))
			f.sink.reset(errs[0], errs[1])
			f.start(1)
			if failure := f.awaitFailure(); !strings.Contains(failure.Text, "no space") || failure.Hint == "" {
				t.Errorf("got %+v", failure)
			}
			if at := f.folder.checkpointPosition(); at != (position{}) {
				t.Errorf("a checkpoint at %+v, although no block is safe", at)
			}
			f.sink.reset(nil, nil)
			f.expect([2]uint32{2, 6})
		})
	}
}

func TestAVeryLongLine(t *testing.T) {
	if testing.Short() {
		t.Skip("writes 250 MiB")
	}
	f := newFixture(t)
	const limit = 250 << 20
	f.piece(f.chain.Run(2, 3))
	f.start(0)
	padding := bytes.Repeat([]byte("ab"), limit/2)
	row := "DMLOG DB_OP INS 0 payer counter scope table key "
	if len(row)%2 != 0 {
		t.Fatal("the row needs an even number of hex digits")
	}
	lines := f.chain.Blocks(4, 4)
	at := bytes.Index(lines, []byte("DMLOG APPLIED_TRANSACTION"))
	for _, part := range [][]byte{lines[:at], []byte(row), padding[len(row):], []byte("\n"), lines[at:]} {
		f.write(part)
	}
	f.await("the block", func() bool { return len(f.sink.all()) == 3 || f.Status().Failure != nil })
	if blocks := f.sink.all(); len(blocks) != 3 || len(blocks[2].Payload) < limit/2 {
		t.Fatalf("%d blocks: %v", len(blocks), f.Status().Failure)
	}
}
