package follow

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"

	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
	"roundtable/node/reader/internal/deepmind"
)

const (
	// The checkpoint file holds only a position, in the format of earlier releases, so that a downgraded reader can
	// resume when nodeos next starts. Those releases also stored the decoder's state and all ABIs in it.
	checkpointName  = "checkpoint"
	checkpointMagic = 0x52544301 // "RTC" and the format's version
	// The state file holds a copy of the position, an abiExtent and the decoder's state. It is written before the
	// checkpoint, and is absent if lines were lost before the position.
	stateName  = "state"
	stateMagic = 0x52544302
)

var errDamaged = errors.New("it is damaged, or from a later release")

// position is a line boundary in a piece, one numbered file of the log.
type position struct {
	Piece  uint64
	Offset int64
	Line   int64 // lines of the piece before Offset
}

func (p position) after(other position) bool {
	return cmp.Or(cmp.Compare(p.Piece, other.Piece), cmp.Compare(p.Offset, other.Offset)) > 0
}

// header is at the start of the checkpoint and state files. It has its own checksum because the manager reads it often
// and the rest can be large.
type header struct {
	Magic    uint32
	Position position
	StateSum uint32
	Sum      uint32 // checksum of the header with Sum set to 0
}

func (h header) encode() []byte {
	data, _ := binary.Append(nil, binary.BigEndian, h) // fails only for types without a fixed size
	return data
}

func (h header) checksum() uint32 {
	h.Sum = 0
	return crc32.ChecksumIEEE(h.encode())
}

func readHeader(r io.Reader) (header, error) {
	var h header
	err := binary.Read(r, binary.BigEndian, &h)
	if err != nil || (h.Magic != checkpointMagic && h.Magic != stateMagic) || h.Sum != h.checksum() {
		return header{}, errDamaged
	}
	return h, nil
}

// checkpointPosition returns the zero position if there is no readable checkpoint.
func (f Folder) checkpointPosition() position {
	file, err := os.Open(f.path(checkpointName))
	if err != nil {
		return position{}
	}
	defer file.Close()
	h, _ := readHeader(file)
	return h.Position
}

type record struct {
	header
	path string
	rest []byte
}

func parseRecord(data []byte) (record, error) {
	rest := bytes.NewBuffer(data)
	h, err := readHeader(rest)
	if err != nil || h.StateSum != crc32.ChecksumIEEE(rest.Bytes()) {
		return record{}, errDamaged
	}
	return record{header: h, rest: rest.Bytes()}, nil
}

// readRecord returns the zero record if the file does not exist.
func (f Folder) readRecord(name string) (record, error) {
	data, err := os.ReadFile(f.path(name))
	if errors.Is(err, fs.ErrNotExist) {
		return record{}, nil
	}
	if err != nil {
		return record{}, err
	}
	r, err := parseRecord(data)
	r.path = f.path(name)
	if err != nil {
		return record{}, badCheckpoint(r.path, err)
	}
	return r, nil
}

func (f Folder) writeRecord(name string, magic uint32, at position, rest []byte) error {
	h := header{Magic: magic, Position: at, StateSum: crc32.ChecksumIEEE(rest)}
	h.Sum = h.checksum()
	return durable.Write(f.path(name), append(h.encode(), rest...))
}

// load reads the checkpoint and its ABIs. If the decoder is nil, reading must resume at nodeos' startup lines.
func (f Folder) load(abis *abiFile) (position, *deepmind.Decoder, error) {
	newest, err := f.readRecord(checkpointName)
	if err != nil {
		return position{}, nil, err
	}
	if newest.Magic == 0 {
		return position{}, nil, f.removeState()
	}
	state, err := f.readRecord(stateName)
	if err != nil {
		return position{}, nil, err
	}
	if state.Magic != 0 && !newest.Position.after(state.Position) {
		newest = state
	}
	decoder, err := newest.decoder(abis)
	if _, isIO := errors.AsType[*fs.PathError](err); isIO && !errors.Is(err, fs.ErrNotExist) {
		return position{}, nil, err // the ABIs may be intact
	}
	if err != nil {
		return position{}, nil, badCheckpoint(newest.path, err)
	}
	return newest.Position, decoder, nil
}

// decoder returns nil if the record has no state.
func (r record) decoder(abis *abiFile) (*deepmind.Decoder, error) {
	if len(r.rest) == 0 {
		return nil, nil
	}
	rest := bytes.NewReader(r.rest)
	if r.Magic == stateMagic {
		if binary.Read(rest, binary.BigEndian, &abis.abiExtent) != nil {
			return nil, errDamaged
		}
		if err := abis.read(); err != nil {
			return nil, err
		}
	}
	return deepmind.Load(rest, abis.catalog)
}

// save replaces the checkpoint durably. decoder may be nil. After an error, abis must be loaded again.
func (f Folder) save(at position, decoder *deepmind.Decoder, abis *abiFile) error {
	if err := f.saveState(at, decoder, abis); err != nil {
		return err
	}
	abis.removeOther()
	return f.writeRecord(checkpointName, checkpointMagic, at, nil)
}

func (f Folder) saveState(at position, decoder *deepmind.Decoder, abis *abiFile) error {
	if decoder == nil {
		return f.removeState()
	}
	state, err := abis.save(decoder)
	if err != nil {
		return err
	}
	extent, _ := binary.Append(nil, binary.BigEndian, abis.abiExtent) // cannot fail for a fixed-size type
	return f.writeRecord(stateName, stateMagic, at, append(extent, state...))
}

func (f Folder) removeState() error {
	if err := os.Remove(f.path(stateName)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// deleteBefore deletes the lower-numbered pieces, but never the newest, which the link points to.
func (f Folder) deleteBefore(piece uint64) error {
	numbers, err := f.pieces()
	for i, number := range numbers {
		if number < piece && i < len(numbers)-1 {
			err = errors.Join(err, os.Remove(f.piece(number)))
		}
	}
	return err
}

// punchHole frees a piece's disk space up to a position.
func (f Folder) punchHole(at position) error {
	file, err := os.OpenFile(f.piece(at.Piece), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer file.Close()
	return unix.Fallocate(int(file.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, 0, at.Offset)
}

// removeTemporary deletes the unfinished files of a process that was killed in durable.Write.
func (f Folder) removeTemporary() {
	for _, name := range []string{checkpointName, stateName, failureName} {
		for _, path := range fsutil.Glob(string(f), "."+name+".*") {
			_ = os.Remove(path) // a leftover only wastes space
		}
	}
}
