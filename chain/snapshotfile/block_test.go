package snapshotfile

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestBlock(t *testing.T) {
	le, be := binary.LittleEndian, binary.BigEndian
	id := append(be.AppendUint32(nil, 300), bytes.Repeat([]byte{7}, 28)...)
	block := slices.Concat(id, make([]byte, 14), be.AppendUint32(nil, 299), make([]byte, 28))
	legacy := slices.Concat(le.AppendUint32(nil, 300), be.AppendUint32(nil, 300), make([]byte, 90), block)
	for name, c := range map[string]struct {
		version uint32
		state   []byte
		want    uint32
	}{
		"Leap":           {6, legacy, 300},
		"before Savanna": {8, append([]byte{1}, legacy...), 300},
		"Savanna":        {8, append([]byte{0, 1}, block...), 300},
		"cut off":        {8, append([]byte{0, 1}, id...), 0},
	} {
		file := []byte(Magic + "\x01\x00\x00\x00")
		header := headerSection + string(le.AppendUint32(nil, c.version))
		for _, s := range []string{header, "other\x00", blockSection + string(c.state)} {
			file = append(le.AppendUint64(le.AppendUint64(file, uint64(8+len(s))), 1), s...)
		}
		path := filepath.Join(t.TempDir(), "today.bin")
		if err := os.WriteFile(path, file, 0o600); err != nil {
			t.Fatal(err)
		}
		if num, got := Block(path); num != c.want || num != 0 && got != hex.EncodeToString(id) {
			t.Errorf("%s: got block %d with the id %q, want %d and %x", name, num, got, c.want, id)
		}
	}
}
