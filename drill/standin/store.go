package standin

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// folders holds the paths of nodeos' data directory and its subfolders.
type folders struct{ data, blocks, reversible, retained, archive, state, snapshots string }

func newFolders(o *options) folders {
	blocks := o.path(o.dataDir, o.get("blocks-dir"))
	f := folders{
		data: o.dataDir, blocks: blocks, reversible: filepath.Join(blocks, "reversible"), retained: o.path(blocks, o.get("blocks-retained-dir")),
		state: o.path(o.dataDir, o.get("state-dir")), snapshots: o.path(o.dataDir, o.get("snapshots-dir")),
	}
	if archive := o.get("blocks-archive-dir"); archive != "" {
		f.archive = o.path(blocks, archive)
	}
	return f
}

func (f folders) log() string    { return filepath.Join(f.blocks, "blocks.log") }
func (f folders) index() string  { return filepath.Join(f.blocks, "blocks.index") }
func (f folders) forkDB() string { return filepath.Join(f.reversible, "fork_db.dat") }
func (f folders) head() string   { return filepath.Join(f.state, "chain_head.dat") }
func (f folders) memory() string { return filepath.Join(f.state, "shared_memory.bin") }
func (f folders) exists(p string) bool {
	_, err := os.Stat(p)
	return err == nil
}

// savedNode is a fork database node as stored in fork_db.dat, chain_head.dat and snapshots.
type savedNode struct {
	Block        *Block            `json:"block"`
	Lib          uint32            `json:"lib"`
	LastProduced map[string]uint32 `json:"last_produced,omitempty"`
	LastImplied  map[string]uint32 `json:"last_implied,omitempty"`
	Effects      effects           `json:"effects,omitzero"`
}

func save(n *node) savedNode {
	return savedNode{n.block, n.lib, n.lastProduced, n.lastImplied, n.effects}
}

func (s savedNode) node() *node {
	return &node{block: s.Block, id: s.Block.ID(), num: s.Block.Num(), lib: s.Lib, certified: s.Lib,
		lastProduced: s.LastProduced, lastImplied: s.LastImplied, effects: s.Effects}
}

type savedForks struct {
	Root   savedNode `json:"root"`
	Blocks []*Block  `json:"blocks"` // parents before children

	Head *savedHead `json:"head,omitempty"` // only Leap stores the head here
}

type savedHead struct {
	Head Hash      `json:"head"`
	Num  uint32    `json:"num"`
	Node savedNode `json:"node"`
}

// snapshotFile is the JSON line that precedes the state data in a chain snapshot's last section. The header, block and
// chain sections start with the same fields as in Spring's source. Snapshots from an earlier version of this program
// have only the last section.
type snapshotFile struct {
	Magic   string          `json:"magic"`
	Genesis json.RawMessage `json:"genesis"`
	Chain   Hash            `json:"chain_id"`
	Head    savedNode       `json:"head"`
	Size    int64           `json:"size"` // size of the state data
	Sum     uint32          `json:"sum"`
	Leap    bool            `json:"leap,omitempty"` // written by Leap, so Leap can read it
}

const snapshotMagic = "SIMSNAP1"

// snapshotHead returns what precedes a chain snapshot's data: nodeos' magic and version, three nodeos sections, and our
// own section, which contains line.
func snapshotHead(line []byte, chain Hash, block *Block, data int64, leap bool) []byte {
	le := binary.LittleEndian
	section := func(b []byte, name string, row []byte, more int64) []byte {
		b = le.AppendUint64(b, uint64(int64(8+len(name)+1+len(row))+more))
		return append(append(append(le.AppendUint64(b, 1), name...), 0), row...)
	}
	b := le.AppendUint32(le.AppendUint32(nil, nodeosSnapshotMagic), 1)
	// as under Savanna
	version := uint32(8)
	beforeID := []byte{0, 1}
	if leap {
		version, beforeID = 6, le.AppendUint32(nil, block.Num())
	}
	b = section(b, "eosio::chain::chain_snapshot_header", le.AppendUint32(nil, version), 0)
	id := block.ID()
	b = section(b, "eosio::chain::block_state", slices.Concat(beforeID, id[:], block.pack()), 0)
	b = section(b, "eosio::chain::global_property_object", chain[:], 0)
	return section(b, ownSection, line, data)
}

const (
	nodeosSnapshotMagic = 0x30510550
	ownSection          = "simnodeos"
)

// skipToOwnSection advances to the row of ownSection. The caller detects a truncated file.
func skipToOwnSection(in *bufio.Reader) {
	for skip := 8; ; {
		var head struct{ Size, Rows int64 }
		if _, err := in.Discard(skip); err != nil || binary.Read(in, binary.LittleEndian, &head) != nil {
			return
		}
		name, err := in.ReadString(0)
		if err != nil || name == ownSection+"\x00" {
			return
		}
		skip = int(head.Size) - 8 - len(name)
	}
}

// snapshotEnd follows the last section.
var snapshotEnd = bytes.Repeat([]byte{0xff}, 8)

func readSnapshot(path string) (*snapshotFile, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	bad := func(what string, line int) error {
		return newError(3240000, "snapshot_exception", "Snapshot exception", what, "", site{"snapshot.cpp", line, "validate"})
	}
	in := bufio.NewReader(file)
	var s snapshotFile
	if first, err := in.Peek(4); err == nil && binary.LittleEndian.Uint32(first) == nodeosSnapshotMagic {
		skipToOwnSection(in)
	}
	line, err := in.ReadBytes('\n')
	if err != nil || json.Unmarshal(line, &s) != nil || s.Magic != snapshotMagic || s.Head.Block == nil {
		return nil, bad("Binary snapshot has unexpected magic number!", 265)
	}
	h := crc32.New(castagnoli)
	if n, err := io.CopyN(h, in, s.Size); err != nil || n != s.Size || h.Sum32() != s.Sum {
		return nil, bad("Binary snapshot is truncated or damaged", 270) // not recorded from a real nodeos
	}
	return &s, nil
}

func writeJSON(path string, v any) error {
	data, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return os.WriteFile(path, data, 0o644)
}

func readJSON(path string, v any) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return json.Unmarshal(data, v)
}

func (f folders) removeState() error {
	return errors.Join(removeInside(f.state), removeIfExists(f.forkDB()))
}

func removeInside(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, e.Name())))
	}
	return err
}

func removeIfExists(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}

// ledger is the append-only record of every block this process signed. The drills' checker reads it.
type ledger struct{ file *os.File }

type ledgerLine struct {
	Slot     uint32 `json:"slot"`
	Num      uint32 `json:"num"`
	ID       Hash   `json:"id"`
	Digest   Hash   `json:"digest"`
	Node     string `json:"node"`
	SignedAt string `json:"signed_at"`
	TookUS   int64  `json:"took_us"` // how long the signers took, in microseconds
}

func openLedger(path string) (*ledger, error) {
	if path == "" {
		return nil, nil
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	return &ledger{f}, nil
}

// record appends a line in a single write.
func (l *ledger) record(line ledgerLine) error {
	if l == nil {
		return nil
	}
	data, err := json.Marshal(line)
	if err != nil {
		return err
	}
	_, err = l.file.Write(append(data, '\n'))
	return err
}

func quoteJSON(s string) string {
	data, _ := json.Marshal(s) // a string always marshals
	return strings.NewReplacer(`\u003c`, "<", `\u003e`, ">", `\u0026`, "&").Replace(string(data))
}
