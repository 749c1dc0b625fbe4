package cluster

import (
	"encoding/binary"
	"fmt"
	"io"
	"time"
)

// A frame of a report stream consists of a header, the documents that have changed since the last frame, and a
// heartbeat. The header is binary, so that a copy is recognized without decoding it.

// unchanged is the size of a document that a frame omits.
const unchanged = -1

type frameHeader struct {
	Sent time.Duration // since the sender opened its end of the stream
	Echo time.Duration // Sent of the last frame that the sender has received
	Held time.Duration // how long ago it received that frame

	Serial    int64         // of the heartbeat
	Reported  int64         // serial of the first heartbeat with the same report; 0: there is no report yet
	ReportAge time.Duration // since that heartbeat

	DocumentSizes [numDocuments]int32
	BeatSize      int32
}

type reportFrame struct {
	frameHeader
	documents [numDocuments]document // the sender's newest, including those that were omitted
	beat      []byte
}

// write sends the frame. known are the documents that the other end has, and is updated.
func (f reportFrame) write(w io.Writer, known *checksums) error {
	var body []byte
	for kind, d := range f.documents {
		f.DocumentSizes[kind] = unchanged
		if d.sum != known[kind] && len(d.data) <= maxDocumentSize {
			f.DocumentSizes[kind] = int32(len(d.data))
			body = append(body, d.data...)
			known[kind] = d.sum
		}
	}
	f.BeatSize = int32(len(f.beat))
	data, err := binary.Append(make([]byte, 0, frameHeaderSize+len(body)+len(f.beat)), binary.BigEndian, &f.frameHeader)
	if err != nil {
		return err
	}
	data = append(data, body...)
	_, err = w.Write(append(data, f.beat...))
	return err
}

var frameHeaderSize = binary.Size(frameHeader{})

// readNext replaces the frame with the next one of its stream. It is safe on arbitrary input.
func (f *reportFrame) readNext(r io.Reader) (err error) {
	if err := binary.Read(r, binary.BigEndian, &f.frameHeader); err != nil {
		return err
	}
	for kind, size := range f.DocumentSizes {
		if size == unchanged {
			continue
		}
		data, err := readSized(r, size)
		if err != nil {
			return err
		}
		f.documents[kind] = newDocument(data)
	}
	f.beat, err = readSized(r, f.BeatSize)
	return err
}

func readSized(r io.Reader, size int32) ([]byte, error) {
	if size < 0 || size > maxDocumentSize {
		return nil, fmt.Errorf("size %d is outside the range 0 to %d", size, maxDocumentSize)
	}
	data := make([]byte, size)
	_, err := io.ReadFull(r, data)
	return data, err
}
