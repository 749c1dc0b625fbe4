package standin

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	"roundtable/chain/snapshotfile"
	product "roundtable/node"
)

func (r *rig) holds() product.Contents {
	r.t.Helper()
	c, err := product.Holds(r.path("data"))
	if err != nil {
		r.t.Fatal(err)
	}
	return c
}

func TestAPrunedLogOutrunsASnapshot(t *testing.T) {
	t.Parallel()
	const retain = "--block-log-retain-blocks=2"
	r := newRig(t, "a", writeGenesis(t), keyConfig, "sim-block-bytes = 20000")
	p := r.start("-e", "--genesis-json", r.genesis)
	p.produced(2)
	p.post("/v1/producer/create_snapshot", "")
	p.term()
	p = r.start("-e", retain)
	p.produced(6)
	p.term()
	pruned := r.holds()
	if !pruned.Pruned || pruned.Unindexed || pruned.Last != pruned.First+1 {
		t.Fatalf("got %+v, want a pruned log of 2 blocks", pruned)
	}
	var st syscall.Stat_t
	if err := syscall.Stat(r.path("data/blocks/blocks.log"), &st); err != nil || st.Blocks*512 > st.Size/2 {
		t.Errorf("got %d of %d bytes on the disk and the error %v, want at most half", st.Blocks*512, st.Size, err)
	}

	p = r.start("-e")
	p.produced(1)
	_, body := p.post("/v1/chain/get_block_info", fmt.Sprintf(`{"block_num":%d}`, pruned.First))
	p.term()
	if got := r.holds(); got.Pruned || got.First != pruned.First || !strings.Contains(body, `"block_num":`) {
		t.Errorf("without the option: got %+v and %s, want a plain log from block %d", got, body, pruned.First)
	}

	if err := os.RemoveAll(r.path("data/state")); err != nil {
		t.Fatal(err)
	}
	for arg, want := range map[string]string{
		"--snapshot=" + pruned.Snapshots[0].Path: "is outside the block log",
		"--blocks-log-stride=10":                 "conflicts with the options",
	} {
		if log, code := r.run(retain, arg); code == 0 || !strings.Contains(log, want) {
			t.Errorf("%s: got the exit code %d and %s, want %q", arg, code, tail(log), want)
		}
	}
}

func TestAMainNetSnapshot(t *testing.T) {
	t.Parallel()
	r := newRig(t, "a", writeGenesis(t), keyConfig, "sim-profile = mainnet")
	p := r.start("-e", "--chain-state-db-size-mb=128", "--genesis-json", r.genesis)
	p.produced(2)
	p.post("/v1/producer/create_snapshot", "")
	p.kill()
	s := r.holds().Snapshots[0]
	if s.Size < 21e6 || s.Size > 23e6 {
		t.Errorf("got %d bytes, want about 22 MB", s.Size)
	}
	if num, id := snapshotfile.Block(s.Path); num != s.Num || id != s.ID {
		t.Errorf("got block %d with the id %q from its content, want %d and %q", num, id, s.Num, s.ID)
	}
	loading, log := r.command("--delete-all-blocks", "--snapshot", s.Path), newWatched()
	loading.Stderr = log
	if err := loading.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = loading.Process.Kill(), loading.Wait() }()
	log.wait(t, 1, "Snapshot initialization 33% complete")
}
