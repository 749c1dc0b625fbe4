package deepmind

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"slices"
	"unique"

	"roundtable/node/reader/internal/unpack"
)

// A saved state is stateMagic, the fields in nodeos' binary format, and a CRC-32 of both. An ABI is written as a
// number: 0 for none, n for the nth Catalog entry. In format 1, the ABI's bytes followed the first use of its number.
const (
	stateMagic    = "deep-mind state 2\n"
	oldStateMagic = "deep-mind state 1\n"
)

var errStateDamaged = errors.New("the decoder's saved state is damaged")

// Save writes the state that Load needs to resume at the next line, and appends any ABIs missing from the catalog to
// abis. It fails inside a block or an ABI dump, so call it right after Decode returns a block. After an error, the
// catalog no longer matches what was written.
func (d *Decoder) Save(w, abis io.Writer, catalog *Catalog) error {
	switch {
	case d.err != nil:
		return d.err
	case d.open.number != 0 || d.dump != nil:
		return errors.New("the decoder's state can be saved only between blocks")
	}
	sum := crc32.NewIEEE()
	s := stateWriter{out: bufio.NewWriter(io.MultiWriter(w, sum)), abis: bufio.NewWriter(abis), catalog: catalog}
	catalog.startCount()
	s.raw(stateMagic)
	s.flag(d.sawVersion)
	s.number(uint64(d.head))
	s.raw(string(d.headID[:]))
	s.flag(d.genesis.recording)
	s.blob(string(d.genesis.lines))
	s.number(uint64(d.abis.lastFinalChange))
	s.number(uint64(len(d.abis.current)))
	for _, account := range slices.Sorted(maps.Keys(d.abis.current)) {
		s.contract(account, d.abis.current[account])
	}
	s.number(uint64(len(d.abis.changes)))
	for _, c := range d.abis.changes {
		s.number(uint64(c.block))
		s.contract(c.account, c.previous)
	}
	if err := errors.Join(s.abis.Flush(), s.out.Flush()); err != nil {
		return err
	}
	_, err := w.Write(sum.Sum(nil))
	return err
}

// stateWriter ignores write errors; Flush reports them.
type stateWriter struct {
	out, abis *bufio.Writer
	catalog   *Catalog
}

func (s stateWriter) raw(text string) { _, _ = s.out.WriteString(text) }

func (s stateWriter) number(v uint64) {
	_, _ = s.out.Write(binary.AppendUvarint(s.out.AvailableBuffer(), v))
}

func (s stateWriter) flag(v bool) {
	if v {
		s.number(1)
	} else {
		s.number(0)
	}
}

func (s stateWriter) blob(text string) {
	s.number(uint64(len(text)))
	s.raw(text)
}

func (s stateWriter) contract(account unpack.Name, c *abiVersion) {
	_, _ = s.out.Write(binary.LittleEndian.AppendUint64(s.out.AvailableBuffer(), uint64(account)))
	if c == nil {
		s.number(0)
	} else {
		s.number(uint64(s.catalog.use(c.raw, s.abis)))
	}
}

// Load restores a Decoder from Save's output and its catalog. It reads r until EOF.
func Load(r io.Reader, catalog *Catalog) (*Decoder, error) {
	data, err := io.ReadAll(r)
	if err != nil {
		return nil, err
	}
	end := len(data) - crc32.Size
	if end < 0 || crc32.ChecksumIEEE(data[:end]) != binary.BigEndian.Uint32(data[end:]) {
		return nil, fmt.Errorf("%w: its checksum is wrong", errStateDamaged)
	}
	fields, ok := bytes.CutPrefix(data[:end], []byte(stateMagic))
	inline := !ok
	if inline {
		fields, ok = bytes.CutPrefix(data[:end], []byte(oldStateMagic))
	}
	if !ok {
		return nil, errors.New("the decoder's saved state has an unknown format: a newer Roundtable may have written it")
	}
	const minEntrySize = 9
	s := stateReader{Reader: unpack.NewReader(fields), abis: slices.Clip(catalog.abis), inline: inline}
	d := NewDecoder()
	d.sawVersion, d.head = s.Bool(), s.Varuint()
	copy(d.headID[:], s.Digest())
	d.genesis = genesis{recording: s.Bool(), lines: bytes.Clone(s.Bytes())}
	d.abis.lastFinalChange = s.Varuint()
	for range s.Count(minEntrySize) {
		d.abis.current.set(s.Name(), s.contract())
	}
	for range s.Count(minEntrySize) {
		d.abis.changes = append(d.abis.changes, change{s.Varuint(), s.Name(), s.contract()})
	}
	if err := s.Finish(); err != nil {
		return nil, fmt.Errorf("%w: %w", errStateDamaged, err)
	}
	return d, nil
}

type stateReader struct {
	unpack.Reader
	abis   []unique.Handle[string]
	inline bool // format 1, which has no catalog
}

func (s *stateReader) contract() *abiVersion {
	number := uint64(s.Varuint())
	known := uint64(len(s.abis))
	switch {
	case number == 0:
		return nil
	case number == known+1 && s.inline:
		s.abis = append(s.abis, unique.Make(string(s.Bytes())))
	case number > known:
		s.Fail(fmt.Errorf("ABI %d is used before it is defined", number))
		return nil
	}
	return &abiVersion{raw: s.abis[number-1]}
}
