package standin

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestAHardReplayKeepsTheBlocksBeforeATornOne(t *testing.T) {
	blocks := filepath.Join(t.TempDir(), "blocks")
	f := folders{blocks: blocks, retained: blocks, reversible: filepath.Join(blocks, "reversible")}
	if err := os.Mkdir(blocks, 0o755); err != nil {
		t.Fatal(err)
	}
	torn, err := createBlockLog(f, strideRule{}, []byte(defaultGenesis), 1)
	if err != nil {
		t.Fatal(err)
	}
	var previous Hash
	for range 5 {
		b := &Block{Header: Header{Previous: previous}}
		if err := torn.append(b); err != nil {
			t.Fatal(err)
		}
		previous = b.ID()
	}
	if err := errors.Join(torn.close(), os.Truncate(f.log(), torn.cur.end-20)); err != nil {
		t.Fatal(err)
	}

	if err := salvageBlocks(f, strideRule{}, blocks+"-aside"); err != nil {
		t.Fatal(err)
	}
	salvaged, err := openBlockLog(f, strideRule{})
	if err != nil {
		t.Fatal(err)
	}
	if salvaged.first() != 1 || salvaged.last() != 4 {
		t.Errorf("got blocks %d to %d, want 1 to 4", salvaged.first(), salvaged.last())
	}
	if err := salvaged.close(); err != nil {
		t.Fatal(err)
	}
}
