package follow

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"os"
	"strings"
	"testing"

	"roundtable/node/reader/internal/readertest"
)

// The checkpoint follows the blocks 2 to 6.
func TestTheFirstFormatOfCheckpoints(t *testing.T) {
	f := newFixture(t)
	f.piece(f.chain.Run(2, 6))
	old, err := os.ReadFile("testdata/checkpoint-v1")
	f.must(err)
	f.must(os.WriteFile(f.folder.path(checkpointName), old, 0o600))
	for last := uint32(7); last <= 8; last++ { // the second start finds the new format
		f.write(f.chain.Blocks(last, last))
		f.start(0)
		f.expect([2]uint32{7, last})
		f.stop()
	}
}

// An earlier release sees no state, as here.
func TestNoBlockIsLostWithoutTheStateIfNodeosStartsAgain(t *testing.T) {
	f := newFixture(t)
	f.piece(f.chain.Run(2, 3))
	f.piece(f.chain.Blocks(4, 6))
	f.start(0)
	f.awaitBlock(6)
	f.stop()
	if r, err := f.folder.readRecord(checkpointName); err != nil || r.Magic != 0x52544301 || len(r.rest) > 0 {
		t.Fatalf("the checkpoint is %+v, %v", r, err)
	}
	f.must(f.folder.removeState())
	f.piece(f.chain.Run(7, 9))
	f.start(0)
	f.expect([2]uint32{2, 6}, [2]uint32{7, 9})
}

// startWithABIs is a start of nodeos whose chain also has some ABIs of 1 MiB.
func startWithABIs(head uint32, count int, fill byte) []byte {
	var lines strings.Builder
	for i := range count {
		abi := append(bytes.Repeat([]byte{fill}, 1<<20), byte(i))
		fmt.Fprintf(&lines, "DMLOG ABIDUMP ABI big%c %s\n", 'a'+i, base64.StdEncoding.EncodeToString(abi))
	}
	const end = "DMLOG ABIDUMP END"
	return bytes.Replace(readertest.StartupOutput(head), []byte(end), []byte(lines.String()+end), 1)
}

func TestEachABIIsWrittenOnce(t *testing.T) {
	f := newFixture(t)
	mebibytes := func(name string) int64 {
		info, err := os.Stat(f.folder.path(name))
		if err != nil {
			return -1
		}
		return info.Size() >> 20
	}
	last := uint32(1)
	step := func(start []byte, a, b int64) {
		t.Helper()
		f.piece(start, f.chain.Blocks(last+1, last+2))
		last += 2
		f.start(1)
		f.expect([2]uint32{2, last})
		f.stop()
		if got := [3]int64{mebibytes(stateName), mebibytes("abis-a"), mebibytes("abis-b")}; got != [3]int64{0, a, b} {
			t.Fatalf("after block %d the state and its two files of ABIs have %v MiB", last, got)
		}
	}
	step(startWithABIs(last, 20, 'x'), 20, -1)
	step(nil, 20, -1)
	step(startWithABIs(last, 21, 'x'), 21, -1)
	step(startWithABIs(last, 2, 'y'), -1, 2) // the others were replaced
	step(nil, -1, 2)

	file, err := os.OpenFile(f.folder.path("abis-b"), os.O_WRONLY, 0)
	f.must(err)
	defer file.Close()
	_, err = file.WriteAt([]byte("z"), 1000)
	f.must(err)
	f.start(0)
	if failure := f.awaitFailure(); !strings.Contains(failure.Text, "abis-b") {
		t.Errorf("got %+v", failure)
	}
}

func TestUnreadableABIsAreNotTakenForDamage(t *testing.T) {
	f := newFixture(t)
	f.piece(f.chain.Run(2, 3))
	f.start(0)
	f.awaitBlock(3)
	f.stop()
	path := f.folder.path("abis-a")
	f.must(os.Rename(path, path+".good"))
	f.must(os.Symlink(path, path)) // unlike a lack of permission, a loop also stops root
	f.write(f.chain.Blocks(4, 5))
	f.start(0)
	if hint := f.awaitFailure().Hint; !strings.Contains(hint, "tries again") {
		t.Fatalf("got the hint %q, want one that says that the reader tries again", hint)
	}
	f.must(os.Rename(path+".good", path))
	f.expect([2]uint32{2, 5})
}
