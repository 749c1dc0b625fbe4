package cluster

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"slices"
)

// A document is a part of a member's state that may not fit into one packet, so it is sent in chunks. IP fragmentation
// is not an option, because some networks drop fragments. Each heartbeat acknowledges, by checksum, the documents that
// its sender has received from the recipient. A document is sent with every heartbeat until it is acknowledged.

// The kinds of document. Their values are part of the gossip format; a member ignores those that it does not know.
const (
	docDetails       = iota // a health.Report without the heartbeat's fields
	docAlerts               // a list of health.Alert
	docNotifications        // health.Report.Told
	numDocuments
)

const (
	// A chunk consists of this marker, the kind, the checksum, its index, the number of chunks, the length of the
	// sender's ID, that ID, and the data. Heartbeats are JSON, and never start with the marker.
	chunkMarker     = 1
	chunkHeaderSize = 9
	chunkDataSize   = 1000
	maxDocumentSize = 255 * chunkDataSize
)

// checksums holds one checksum per kind of document. An empty document has checksum 0, so it is not sent initially.
type checksums [numDocuments]uint32

// versions names one version of each document by its checksum. In JSON, it is shorter than checksums.
type versions []byte

func versionsOf(documents [numDocuments]document) (v versions) {
	for _, d := range documents {
		v = binary.BigEndian.AppendUint32(v, d.sum)
	}
	return v
}

func (v versions) has(kind int, d document) bool {
	return len(v) >= (kind+1)*crc32.Size && binary.BigEndian.Uint32(v[kind*crc32.Size:]) == d.sum
}

type document struct {
	data []byte
	sum  uint32
}

func newDocument(data []byte) document { return document{data, crc32.ChecksumIEEE(data)} }

// packets splits a document, which must not exceed maxDocumentSize, into chunks.
func (d document) packets(sender string, kind int) [][]byte {
	packets := make([][]byte, max(1, (len(d.data)+chunkDataSize-1)/chunkDataSize))
	for i := range packets {
		header := binary.BigEndian.AppendUint32([]byte{chunkMarker, byte(kind)}, d.sum)
		header = append(header, byte(i), byte(len(packets)), byte(len(sender)))
		packets[i] = slices.Concat(header, []byte(sender),
			d.data[i*chunkDataSize:min(len(d.data), (i+1)*chunkDataSize)])
	}
	return packets
}

// chunk is one packet of a document.
type chunk struct {
	sender             string
	kind, index, count int
	sum                uint32
	data               []byte
}

// parseChunk is safe on arbitrary input. The result does not alias packet.
func parseChunk(packet []byte) (c chunk, ok bool) {
	if len(packet) < chunkHeaderSize || packet[0] != chunkMarker {
		return c, false
	}
	c.kind, c.sum = int(packet[1]), binary.BigEndian.Uint32(packet[2:])
	c.index = int(packet[6])
	c.count = int(packet[7])
	start := chunkHeaderSize + int(packet[8])
	if c.kind >= numDocuments || c.index >= c.count || start > len(packet) || len(packet)-start > chunkDataSize {
		return c, false
	}
	c.sender = string(packet[chunkHeaderSize:start])
	c.data = append([]byte{}, packet[start:]...)
	return c, true
}

// assembly collects the chunks of the document that is arriving.
type assembly struct {
	sum    uint32
	chunks [][]byte
}

// add returns the document once a chunk completes it. A chunk from a different version restarts the assembly.
func (a *assembly) add(c chunk) (d document, complete bool) {
	if a.sum != c.sum || len(a.chunks) != c.count {
		*a = assembly{c.sum, make([][]byte, c.count)}
	}
	a.chunks[c.index] = c.data
	if slices.ContainsFunc(a.chunks, func(data []byte) bool { return data == nil }) {
		return d, false
	}
	d = newDocument(bytes.Join(a.chunks, nil))
	*a = assembly{}
	return d, d.sum == c.sum
}
