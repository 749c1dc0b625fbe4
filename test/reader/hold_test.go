package reader

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
)

func TestAGapIsFilledByAReplay(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, "max_replay = 0\n")
	status, body, err := box.HTTP(t.Context(), http.MethodPost, r.reader.NodeHTTP()+"/v1/producer/create_snapshot")
	if err != nil || status != http.StatusCreated {
		t.Fatalf("a chain snapshot: %d %s, %v", status, body, err)
	}
	r.servesAll(2)
	r.signalChild(syscall.SIGSTOP)
	lost, head := r.piece(), r.Head()
	r.awaitSeen("blocks that only the node has", func(_ drill.Overview, m wire.Member) bool { return m.Head.Num > head+4 })
	r.RunOperation(box.Restart(wire.RestartRequest{Member: r.reader.ID}), patience)
	box.Must(t, os.Remove(lost))
	r.signalChild(syscall.SIGKILL)

	r.awaitAlert(wire.AlertReaderGap, true)
	r.await("why the gap stays", func(s wire.Reader) bool { return strings.Contains(s.FillError, "reader.max_replay") })
	box.EditConfig(t, r.reader, map[string]string{`max_replay = 0\n`: ""})
	r.await("the gap is filled", func(s wire.Reader) bool { return len(s.Gaps) == 0 && !s.Replaying })
	r.awaitAlert(wire.AlertReaderGap, false)
	// The manager logs this once the node answers, which can be after the replay has filled the gap.
	r.Eventually(patience, "the replay began at the snapshot", func(context.Context) error {
		if log := kit.ReadFile(t, filepath.Join(r.reader.Home, "manager.log")); !strings.Contains(log, `from="the chain snapshot`) {
			return errors.New("the log names no chain snapshot")
		}
		return nil
	})
	r.servesAll(2)
}

func TestTheNodeIsHeld(t *testing.T) {
	t.Parallel()
	whole := newRig(t, 2, "")
	box.EditConfig(t, whole.reader, map[string]string{`\[reader\]\n`: "${0}max_backlog = \"1MiB\"\n"}) // the key is live
	step := func(name string, do func(r *rig)) {
		if !t.Run(name, func(t *testing.T) { do(whole.in(t)) }) {
			t.FailNow()
		}
	}
	// filler returns lines that the reader skips.
	filler := func(kib int) string { return strings.Repeat(strings.Repeat("-", 1023)+"\n", kib) }

	step("not for a rotation", func(r *rig) {
		pid, piece := r.nodePID(), r.piece()
		r.print(filler(300))
		r.await("a new piece", func(wire.Reader) bool { return r.piece() != piece })
		r.servesAll(2)
		r.await("the node prints to the new piece", func(wire.Reader) bool {
			info, err := os.Stat(r.piece())
			return err == nil && info.Size() > 0
		})
		if got := r.nodePID(); got != pid {
			r.T.Errorf("got the node's pid %d, want still %d", got, pid)
		}
	})
	step("for a backlog", func(r *rig) {
		r.signalChild(syscall.SIGSTOP)
		r.print(filler(1100))
		r.awaitHeld(wire.HeldForBacklog)
		r.awaitAlert(wire.AlertReaderHeld, true)
		r.signalChild(syscall.SIGCONT)
		r.servesAll(2)
	})
	step("after the stop block", func(r *rig) {
		stop := r.Head() + 6
		box.EditConfig(r.T, r.reader, map[string]string{`\[reader\]\n`: fmt.Sprintf("[reader]\nstop_block = %d\n", stop)})
		r.awaitHeld(wire.HeldForStopBlock)
		files, err := filepath.Glob(filepath.Join(r.reader.Home, "reader", "store", "one-blocks", "*.dbin.zst"))
		box.Must(r.T, err)
		// The store may have later blocks too, if the chain passed the stop block before the reader knew of it.
		bundle := fmt.Sprintf("%010d.dbin.zst", stop/100*100)
		_, err = os.Stat(filepath.Join(r.reader.Home, "reader", "store", "merged-blocks", bundle))
		bundled := err == nil
		if !bundled && !strings.Contains(strings.Join(files, ""), fmt.Sprintf("/%010d-", stop)) {
			r.T.Errorf("block %d is not in the store: %q", stop, files)
		}

		r.RunOperation(box.Restart(wire.RestartRequest{Rolling: true}), patience) // of the other nodes
		r.Stop(r.reader)
		box.Must(r.T, r.StartMember(r.reader))
		r.await("it is still finished", func(s wire.Reader) bool { return s.Held == wire.HeldForStopBlock })
		r.awaitHeld(wire.HeldForStopBlock)
	})
	step("no longer without a stop block", func(r *rig) {
		box.EditConfig(r.T, r.reader, map[string]string{`stop_block = \d+\n`: ""})
		head := r.Head()
		r.await("it has caught up", func(s wire.Reader) bool { return s.Head > head && len(s.Gaps) == 0 && !s.Replaying })
		r.servesAll(2)
	})
	step("for a line that cannot be understood", func(r *rig) {
		r.print("DMLOG NO_SUCH_LINE 1\n")
		r.awaitHeld(wire.HeldForFailure)
		r.await("the cause", func(s wire.Reader) bool { return strings.Contains(s.Error, "NO_SUCH_LINE") })
	})
}
