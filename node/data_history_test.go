package node

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"os"
	"slices"
	"testing"
	"time"
)

func TestBlockID(t *testing.T) {
	le := binary.LittleEndian
	log, index := le.AppendUint32(le.AppendUint32(nil, 3), 5), []byte(nil)
	id := [32]byte{3: 4, 9: 9}
	want := map[uint32]string{3: "", 4: hex.EncodeToString(id[:]), 7: ""}
	for num := uint32(5); num <= 6; num++ {
		const extensions = "\x01\x02\x00\x03abc"
		header := slices.Concat(make([]byte, 14), id[:], make([]byte, 2*32+4+1), []byte(extensions))
		id = sha256.Sum256(header)
		binary.BigEndian.PutUint32(id[:], num)
		want[num] = hex.EncodeToString(id[:])
		at := uint64(len(log))
		log, index = le.AppendUint64(slices.Concat(log, header, []byte("signature")), at), le.AppendUint64(index, at)
	}
	l := DefaultLayout(t.TempDir())
	err := errors.Join(os.Mkdir(l.Blocks, 0o700), os.WriteFile(l.log(), log, 0o600), os.WriteFile(l.index(), index, 0o600))
	if err != nil {
		t.Fatal(err)
	}
	for num, id := range want {
		if got := l.BlockID(num); got != id {
			t.Errorf("block %d: got the id %q, want %q", num, got, id)
		}
	}

	le.PutUint32(log, 3|logPruned)
	put(t, l, "blocks/blocks.log", le.AppendUint32(log, 1))
	want[4] = ""
	for num, id := range want {
		if got := l.BlockID(num); got != id {
			t.Errorf("block %d of a log that is pruned to block 6: got the id %q, want %q", num, got, id)
		}
	}
}

func TestATornHistoryRightAfterARebuildWaitsItsTurn(t *testing.T) {
	s := &Supervisor{cfg: Config{Rescue: func(Exit) (bool, string) { return true, "" }}}
	exit := Exit{Cause: CauseTornHistory, up: true}
	if !s.waitOrRescue(t.Context(), exit) {
		t.Error("got no rescue of a torn history, want one")
	}
	exit.rebuildTime = time.Minute
	if next, _ := s.planRecovery(plan{}, exit); s.waitOrRescue(t.Context(), exit) || next.replay {
		t.Error("got another rebuild at once, want a pause first")
	}
}

func TestAFailedWriteOfTheStateHistory(t *testing.T) {
	const thrown = "3140002 state_history_write_exception: State history write exception"
	for why, want := range map[string]Cause{
		"block 61 skips over block 36 in trace_history.log": CauseTornHistory,
		"write failure on file: No space left on device":    CauseDiskFull,
	} {
		got, _, _ := classify(0, 0, []string{why, thrown})
		if damaged := (Exit{Cause: got}).Damaged(); got != want || damaged != (want == CauseTornHistory) {
			t.Errorf("%s: got the cause %s (damaged: %v), want %s", why, got, damaged, want)
		}
	}
}
