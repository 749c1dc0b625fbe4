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

	"roundtable/durable"
	"roundtable/node/reader/internal/deepmind"
)

const (
	checkpointName  = "checkpoint"
	checkpointMagic = 0x52544302 // "RTC" and the format's version
	// In version 1 no abiExtent follows the header, and the state has the ABIs.
	oldCheckpointMagic = 0x52544301
)

var errDamaged = errors.New("it is damaged, or from a later release")

// position is a place between two lines.
type position struct {
	Piece  uint64
	Offset int64
	Line   int64 // lines of the piece before Offset
}

func (p position) after(other position) bool {
	return cmp.Or(cmp.Compare(p.Piece, other.Piece), cmp.Compare(p.Offset, other.Offset)) > 0
}

// header begins a checkpoint. An abiExtent and the decoder's state follow, or nothing if lines were lost before the
// position. The header has its own checksum because the manager reads it often and the state can be large.
type header struct {
	Magic    uint32
	Position position
	StateSum uint32
	Sum      uint32 // of the header with a Sum of 0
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
	if err != nil || h.Magic != checkpointMagic && h.Magic != oldCheckpointMagic || h.Sum != h.checksum() {
		return header{}, errDamaged
	}
	return h, nil
}

// checkpointed returns the checkpoint's position. It is zero if there is no readable one.
func (f Folder) checkpointed() position {
	file, err := os.Open(f.path(checkpointName))
	if err != nil {
		return position{}
	}
	defer file.Close()
	h, _ := readHeader(file)
	return h.Position
}

// load reads the checkpoint and its ABIs. Without a decoder, reading must resume at a start of nodeos.
func (f Folder) load(abis *abiFile) (position, *deepmind.Decoder, error) {
	path := f.path(checkpointName)
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return position{}, nil, nil
	}
	if err != nil {
		return position{}, nil, err
	}
	at, decoder, err := parseCheckpoint(data, abis)
	if err != nil {
		return position{}, nil, badCheckpoint(path, err)
	}
	return at, decoder, nil
}

func parseCheckpoint(data []byte, abis *abiFile) (position, *deepmind.Decoder, error) {
	rest := bytes.NewBuffer(data)
	h, err := readHeader(rest)
	if err != nil || h.StateSum != crc32.ChecksumIEEE(rest.Bytes()) {
		return position{}, nil, errDamaged
	}
	if rest.Len() == 0 {
		return h.Position, nil, nil
	}
	if h.Magic != oldCheckpointMagic {
		if binary.Read(rest, binary.BigEndian, &abis.abiExtent) != nil {
			return position{}, nil, errDamaged
		}
		if err := abis.read(); err != nil {
			return position{}, nil, err
		}
	}
	decoder, err := deepmind.Load(rest, abis.catalog)
	return h.Position, decoder, err
}

// save replaces the checkpoint durably. decoder may be nil. After an error, abis must be loaded again.
func (f Folder) save(at position, decoder *deepmind.Decoder, abis *abiFile) error {
	var rest []byte
	if decoder != nil {
		state, err := abis.save(decoder)
		if err != nil {
			return err
		}
		rest, _ = binary.Append(nil, binary.BigEndian, abis.abiExtent) // it has a fixed size
		rest = append(rest, state...)
	}
	h := header{Magic: checkpointMagic, Position: at, StateSum: crc32.ChecksumIEEE(rest)}
	h.Sum = h.checksum()
	if err := durable.Write(f.path(checkpointName), append(h.encode(), rest...)); err != nil {
		return err
	}
	abis.removeOther()
	return nil
}

// deleteBefore deletes the pieces before a number, except the newest, which the link points to.
func (f Folder) deleteBefore(piece uint64) error {
	numbers, err := f.pieces()
	for i, number := range numbers {
		if number < piece && i < len(numbers)-1 {
			err = errors.Join(err, os.Remove(f.piece(number)))
		}
	}
	return err
}

// punchHole frees the disk space of a piece before a position.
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
	for _, name := range []string{checkpointName, failureName} {
		matches, _ := fs.Glob(os.DirFS(string(f)), "."+name+".*") // the pattern is valid
		for _, match := range matches {
			_ = os.Remove(f.path(match)) // it only wastes space
		}
	}
}
