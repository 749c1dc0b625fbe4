package firehose

import (
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"time"

	"connectrpc.com/connect"

	"roundtable/node/reader/internal/block"
)

// Earlier releases issued their own cursors, which clients have stored. Such a cursor is the URL-safe base64 encoding
// of: the version, start, finalTime in Unix milliseconds, final, tip, block unless it equals tip, and a CRC-32 of
// everything before it.
const (
	cursorVersion = 1
	idSize        = len(block.ID{})
	cursorSize    = 1 + 4 + 8 + 2*idSize + crc32.Size
)

func parseOldCursor(text string) (cursor, error) {
	raw, err := base64.RawURLEncoding.Strict().DecodeString(text)
	if err != nil || len(raw) <= crc32.Size {
		return cursor{}, errBadCursor()
	}
	body := raw[:len(raw)-crc32.Size]
	sum := raw[len(raw)-crc32.Size:]
	switch {
	case crc32.ChecksumIEEE(body) != binary.BigEndian.Uint32(sum):
		return cursor{}, errBadCursor()
	case body[0] != cursorVersion:
		return cursor{}, errorf(connect.CodeInvalidArgument,
			"the cursor has version %d, but this reader supports only %d: use a newer reader", body[0], cursorVersion)
	case len(raw) != cursorSize && len(raw) != cursorSize+idSize:
		return cursor{}, errBadCursor()
	}
	var c cursor
	c.start = binary.BigEndian.Uint32(body[1:])
	c.finalTime = time.UnixMilli(int64(binary.BigEndian.Uint64(body[5:])))
	ids := body[13:]
	c.final = block.ID(ids)
	c.tip = block.ID(ids[idSize:])
	c.block = block.ID(ids[len(ids)-idSize:])
	return c, nil
}
