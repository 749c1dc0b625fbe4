package operations

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/test/box"
)

// TestAnInterruptedStartIsRepaired kills a standby's nodeos at several points of each kind of start.
func TestAnInterruptedStartIsRepaired(t *testing.T) {
	t.Attr("ci", "real-alone")
	t.Attr("clusters", "4")
	t.Parallel()
	for name, start := range map[string]struct {
		snapshot bool
		deleted  []string
	}{
		"a plain start":          {},
		"a replay":               {deleted: []string{"state"}},
		"a snapshot with blocks": {snapshot: true, deleted: []string{"state"}},
		"a snapshot alone":       {snapshot: true, deleted: []string{"state", "blocks"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := layOut(t, drill.Options{Producers: 3, Nodeos: os.Getenv("ROUNDTABLE_TEST_NODEOS")})
			b.up()
			m := b.Other(b.View().Holder())
			if start.snapshot {
				status, body, err := box.HTTP(t.Context(), "POST", m.NodeHTTP()+"/v1/producer/create_snapshot")
				if err != nil || status/100 != 2 {
					t.Fatalf("got %d, %q and %v, want a snapshot", status, body, err)
				}
			}
			for _, at := range moments(start.deleted) {
				b.Stop(m)
				for _, folder := range start.deleted {
					box.Must(t, os.RemoveAll(box.DataPath(m, folder)))
				}
				box.Must(t, b.StartMember(m))
				b.killNodeAt(m, at)
				b.Eventually(endTime, fmt.Sprintf("the node is back after a kill at %+v", at), func(ctx context.Context) error {
					return b.CheckHead(ctx, m)
				})
				b.AwaitHealthy()
			}
			if len(start.deleted) > 0 { // a kill rarely hits this moment
				b.Stop(m)
				state := box.DataPath(m, "state")
				memory := filepath.Join(state, "shared_memory.bin")
				box.Must(t, errors.Join(os.RemoveAll(state), os.Mkdir(state, 0o700), os.WriteFile(memory, nil, 0o600),
					os.Truncate(memory, 1<<30), b.StartMember(m)))
				b.Eventually(endTime, "the node is back from a state without a header", func(ctx context.Context) error {
					return b.CheckHead(ctx, m)
				})
			}
			b.CheckSlots(false)
		})
	}
}

// startMoment is a time after the node's process, and a file in its data folder, have appeared.
type startMoment struct {
	file  string
	after time.Duration
}

func moments(deleted []string) []startMoment {
	list := []startMoment{{}, {after: 30 * time.Millisecond}, {after: 150 * time.Millisecond}}
	firstFile := map[string]string{"state": "state/shared_memory.bin", "blocks": "blocks/blocks.log"}
	for _, folder := range deleted {
		list = append(list, startMoment{file: firstFile[folder]})
	}
	return list
}

// killNodeAt polls without a pause, since the moment is short.
func (b *sandbox) killNodeAt(m *drill.Member, at startMoment) {
	b.T.Helper()
	file := box.DataPath(m, at.file)
	var process *os.Process
	for deadline := time.Now().Add(endTime); time.Now().Before(deadline); {
		if process == nil {
			if pid, err := b.NodePID(m); err == nil {
				process, _ = os.FindProcess(pid) // it never fails on Linux
			}
		} else if _, err := os.Stat(file); err == nil {
			if time.Sleep(at.after); process.Kill() == nil {
				return
			}
			process = nil // it only printed its version
		}
	}
	b.T.Fatalf("got no node of %s with %s, want one", m.ID, file)
}
