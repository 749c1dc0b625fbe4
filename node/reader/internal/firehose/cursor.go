package firehose

import (
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"time"

	"connectrpc.com/connect"

	"roundtable/node/reader/internal/block"
)

// position is what a client has received and not undone: the chain from block number start to tip.
type position struct {
	start uint32
	tip   block.ID // zero while the client has no block
	// final is the newest irreversible block that tip is or descends from; zero if none is known. It identifies the
	// chain, and no reader may undo it, not even one that is on a losing fork.
	final     block.ID
	finalTime time.Time
}

func (p position) empty() bool { return p.tip == block.ID{} }

// next returns the number of the block that the client needs next.
func (p position) next() uint32 {
	if p.empty() {
		return p.start
	}
	return p.tip.Number() + 1
}

// advance adds a block of the branch that has the given final block.
func (p *position) advance(b, final block.Header) {
	p.tip = b.ID
	if b.Number() < final.Number() {
		final = b
	}
	if final.Number() > p.final.Number() {
		p.final, p.finalTime = final.ID, final.Time
	}
}

// retreat removes the tip.
func (p *position) retreat(tip block.Header) {
	p.tip = tip.Parent
	if tip.Number() <= p.start {
		p.tip = block.ID{}
	}
}

// cursor is the position after a response, and that response's block.
type cursor struct {
	position
	block block.ID // differs from tip after an undo
}

// A cursor's text is URL-safe base64 of: the version, start, finalTime in Unix milliseconds, final, tip, block unless
// it equals tip, and a CRC-32 of all that. Clients store cursors, so a new layout needs a new version.
const (
	cursorVersion = 1
	idSize        = len(block.ID{})
	cursorSize    = 1 + 4 + 8 + 2*idSize + crc32.Size
)

func (c cursor) String() string {
	var millis int64
	if c.final != (block.ID{}) {
		millis = c.finalTime.UnixMilli()
	}
	raw := append(make([]byte, 0, cursorSize+idSize), cursorVersion)
	raw = binary.BigEndian.AppendUint32(raw, c.start)
	raw = binary.BigEndian.AppendUint64(raw, uint64(millis))
	raw = append(raw, c.final[:]...)
	raw = append(raw, c.tip[:]...)
	if c.block != c.tip {
		raw = append(raw, c.block[:]...)
	}
	raw = binary.BigEndian.AppendUint32(raw, crc32.ChecksumIEEE(raw))
	return base64.RawURLEncoding.EncodeToString(raw)
}

func parseCursor(text string) (cursor, error) {
	raw, err := base64.RawURLEncoding.Strict().DecodeString(text)
	if err != nil || len(raw) <= crc32.Size {
		return cursor{}, errBadCursor()
	}
	body, sum := raw[:len(raw)-crc32.Size], raw[len(raw)-crc32.Size:]
	switch {
	case crc32.ChecksumIEEE(body) != binary.BigEndian.Uint32(sum):
		return cursor{}, errBadCursor()
	case body[0] != cursorVersion:
		return cursor{}, errorf(connect.CodeInvalidArgument,
			"the cursor has version %d, and this reader knows only %d: use a newer reader", body[0], cursorVersion)
	case len(raw) != cursorSize && len(raw) != cursorSize+idSize:
		return cursor{}, errBadCursor()
	}
	var c cursor
	c.start = binary.BigEndian.Uint32(body[1:])
	c.finalTime = time.UnixMilli(int64(binary.BigEndian.Uint64(body[5:])))
	ids := body[13:]
	c.final, c.tip, c.block = block.ID(ids), block.ID(ids[idSize:]), block.ID(ids[len(ids)-idSize:])
	if c.next() < max(c.start, c.final.Number()+1, block.First) {
		return cursor{}, errBadCursor()
	}
	return c, nil
}

func errBadCursor() error {
	return errorf(connect.CodeInvalidArgument, "the cursor is damaged or is not from a Roundtable reader: "+
		"send one exactly as you received it, or leave it out and set start_block_num")
}
