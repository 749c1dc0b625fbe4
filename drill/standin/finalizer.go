package standin

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// safetyFile is finalizers/safety.dat of a node with BLS keys, in nodeos' format. As in a real nodeos, it is created
// at the first vote, is overwritten in place at each later vote, and keeps the records of the node's former keys.
// The voting logic does not read it. With --sim-finalizer, every block gets a vote. Tests use the file to check
// that no backup includes it and no restore touches it.
type safetyFile struct {
	path    string
	ownKeys []string
	always  bool
	records map[string][]byte // keyed by the 96-byte form of the key
}

const (
	safetyMagic      = 0x5AFE11115AFE1111
	safetyHeaderSize = 24
	safetyKeySize    = 96
	safetyRecordSize = 2*(32+4+32) + 4 // last vote and lock (id, slot, digest), then time of last vote on another branch
)

func (n *Node) finalizerKeys() (keys []string) {
	for _, spec := range n.opts.all("signature-provider") {
		if key, _, _ := strings.Cut(spec, "="); strings.HasPrefix(key, "PUB_BLS_") {
			keys = append(keys, key)
		}
	}
	return keys
}

func (n *Node) openSafety() (*safetyFile, error) {
	own := n.finalizerKeys()
	always := n.opts.flag("sim-finalizer")
	if len(own) == 0 && !always {
		return nil, nil
	}
	if len(own) == 0 {
		own = []string{""}
	}
	s := &safetyFile{filepath.Join(n.opts.path(n.opts.dataDir, n.opts.get("finalizers-dir")), "safety.dat"), own, always, map[string][]byte{}}
	data, err := os.ReadFile(s.path)
	if errors.Is(err, fs.ErrNotExist) {
		n.logInfo(site{"finalizer.cpp", 320, "load_finalizer_safet"}, "finalizer safety persistence file %s does not exist (which is expected on the first use of a BLS finalizer key)", s.path)
		return s, nil
	}
	if err != nil || !s.load(data) {
		context := fmt.Sprintf(`{"p":%q}`, s.path)
		return nil, newError(3260001, "finalizer_safety_exception", "Finalizer safety file exception", "bad magic number in finalizer safety persistence file: "+s.path,
			context, site{"finalizer.cpp", 339, "load_finalizer_safety_info"}).
			with("corrupted finalizer safety persistence file "+s.path, context, site{"finalizer.cpp", 375, "load_finalizer_safety_info"}).
			with("", "", site{"producer_plugin.cpp", 1680, "plugin_startup"})
	}
	return s, nil
}

func (s *safetyFile) load(data []byte) bool {
	end := len(data) - crc32.Size
	if end < safetyHeaderSize || binary.LittleEndian.Uint64(data) != safetyMagic || binary.LittleEndian.Uint32(data[end:]) != crc32.ChecksumIEEE(data[:end]) {
		return false
	}
	for r := range slices.Chunk(data[safetyHeaderSize:end], 1+safetyKeySize+safetyRecordSize) {
		s.records[string(r[1:1+safetyKeySize])] = bytes.Clone(r[1+safetyKeySize:])
	}
	return true
}

// safetyKeyOf returns a key as 96 bytes: a real key loses its checksum, and a short test key is zero-padded.
func safetyKeyOf(key string) string {
	b, _ := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(key, "PUB_BLS_"))
	return string(append(b, make([]byte, safetyKeySize)...)[:safetyKeySize])
}

// vote records this node's votes for a new head, if there are any. Main thread only.
func (s *safetyFile) vote(n *node, votes []vote) error {
	if s == nil || (!s.always && len(votes) == 0) {
		return nil
	}
	for _, key := range s.ownKeys {
		at := safetyKeyOf(key)
		if s.records[at] == nil {
			s.records[at] = make([]byte, safetyRecordSize)
		}
		if s.always || slices.ContainsFunc(votes, func(v vote) bool { return v.Key == key }) {
			binary.LittleEndian.PutUint32(s.records[at][copy(s.records[at], n.id[:]):], n.block.Slot)
		}
	}
	b := binary.LittleEndian.AppendUint64(nil, safetyMagic)
	b = binary.LittleEndian.AppendUint64(b, 1)
	b = binary.LittleEndian.AppendUint64(b, uint64(len(s.records)))
	for _, key := range slices.Sorted(maps.Keys(s.records)) {
		b = append(append(append(b, safetyKeySize), key...), s.records[key]...)
	}
	b = binary.LittleEndian.AppendUint32(b, crc32.ChecksumIEEE(b))
	if err := os.MkdirAll(filepath.Dir(s.path), 0o755); err != nil {
		return err
	}
	f, err := os.OpenFile(s.path, os.O_WRONLY|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(b, 0)
	return errors.Join(err, f.Close())
}
