package runner

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"roundtable/chain/snapshotfile"
	"roundtable/config"
	"roundtable/test/kit"
)

// snapshotAt is a chain snapshot that reveals its block and its version.
func snapshotAt(block, version uint32) []byte {
	le, be := binary.LittleEndian, binary.BigEndian
	section := func(name string, rows []byte) []byte {
		body := slices.Concat(le.AppendUint64(nil, 1), []byte("eosio::chain::"+name+"\x00"), rows)
		return append(le.AppendUint64(nil, uint64(len(body))), body...)
	}
	state := slices.Concat(le.AppendUint32(nil, block), be.AppendUint32(nil, block), make([]byte, 42),
		be.AppendUint32(nil, block-1))
	return slices.Concat([]byte(snapshotfile.Magic+"\x01\x00\x00\x00"),
		section("chain_snapshot_header", le.AppendUint32(nil, version)), section("block_state", state),
		bytes.Repeat([]byte{0xff}, 8))
}

func gzipped(t *testing.T, content []byte) []byte {
	t.Helper()
	var out bytes.Buffer
	packInto(t, gzip.NewWriter(&out), content)
	return out.Bytes()
}

// archiveFile writes a .tar with these files, and returns its path.
func archiveFile(t *testing.T, content map[string][]byte) string {
	t.Helper()
	const endMarker = 1024
	var archive []byte
	for _, name := range slices.Sorted(maps.Keys(content)) {
		entry := tarOf(t, name, content[name])
		archive = append(archive, entry[:len(entry)-endMarker]...)
	}
	return kit.WriteFile(t, filepath.Join(t.TempDir(), "chain.tar"), append(archive, make([]byte, endMarker)...))
}

func TestEachFileOfAnArchiveIsUsedNamedOrRefused(t *testing.T) {
	t.Parallel()
	snapshot := snapshotAt(7, 6)
	text := []byte("text")
	const used, junk = "used", "junk"
	for name, c := range map[string]struct {
		content []byte
		want    string // or a part of the refusal
	}{
		"top/data/snapshots/s.bin":        {snapshot, used},
		"top/data/snapshots/local/s.bin":  {snapshot, used},
		"top/data/blocks/snapshot.bin":    {snapshot, used},
		"top/data/latest":                 {gzipped(t, snapshot), used},
		"top/snapshots/s.bin.tar.gz":      {gzipped(t, tarOf(t, "s.bin", snapshot)), used},
		"snapshot.bin":                    {snapshot, used},
		"README":                          {text, junk},
		"SHA256SUMS":                      {text, junk},
		"lost+found/#12":                  {text, junk},
		"__MACOSX/top/x":                  {text, junk},
		"top/data/blocks/._blocks.log":    {text, junk},
		"top/data/finalizers/safety.dat":  {text, junk},
		"top/data/blocks/finalizers/x":    {text, junk},
		"top/data/snapshots/cut.bin":      {snapshot[:40], "cut off"},
		"top/data/snapshots/s.bin.lz4":    {[]byte("\x04\x22\x4d\x18"), "not supported"},
		"top/data/snapshots/odd.bin":      {snapshotWith(noise(100)), "cannot tell the block"},
		"top/data/blocks/blocks.log.gz":   {gzipped(t, text), "is packed"},
		"top/data/ship/trace_history.log": {noise(100), "would not be used"},
		"top/data/retained/other":         {text, "would not be used"},
		"top/more/blocks/blocks.log":      {noise(100), "would not be used"},
		"config.ini":                      {text, "would not be used"},
	} {
		t.Run(name, func(t *testing.T) {
			r := fetcher(t, 1<<30)
			var log bytes.Buffer
			r.starter.unpacker.log = slog.New(slog.NewTextHandler(&log, nil))
			archive := archiveFile(t, map[string][]byte{"top/data/state/shared_memory.bin": text, name: c.content})
			dir, err := unpackArchive(t, r, config.Bootstrap{Archive: archive})
			want := []string{filepath.Join(dir, "state/shared_memory.bin")}
			switch c.want {
			case used:
				want = slices.Insert(want, 0, filepath.Join(dir, fmt.Sprintf("snapshots/snapshot-00000007%056d.bin", 0)))
			case junk:
				if !strings.Contains(log.String(), name) {
					t.Errorf("got the log %q, want the file's name in it", &log)
				}
			default:
				if err == nil || !strings.Contains(err.Error(), name) || !strings.Contains(err.Error(), c.want) {
					t.Errorf("got %v, want an error with the file's name and %q", err, c.want)
				}
				return
			}
			if got := filesIn(r.paths.Data()); err != nil || !slices.Equal(got, want) {
				t.Errorf("got %q and error %v, want %q", got, err, want)
			}
		})
	}
}
