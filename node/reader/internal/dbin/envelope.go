package dbin

import (
	"encoding/hex"
	"fmt"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/pb/field"
)

// Fields of a Timestamp and of an Any.
const (
	fieldSeconds, fieldNanos = 1, 2
	fieldTypeURL, fieldValue = 1, 2
)

// Before firehose-core 1.0, an envelope (sf.bstream.v1.Block) held a protocol number and the block as plain bytes.
const (
	fieldLegacyKind, fieldLegacyPayload = 6, 8
	legacyAntelope                      = 1
)

// appendEnvelope appends a block's sf.bstream.v1.Block, without the trailing payload bytes.
func appendEnvelope(dst []byte, b *block.Block) []byte {
	dst = appendVarint(dst, field.Envelope_Number, uint64(b.Number()))
	dst = hex.AppendEncode(appendLength(dst, field.Envelope_Id, 2*len(b.ID)), b.ID[:])
	dst = hex.AppendEncode(appendLength(dst, field.Envelope_ParentId, 2*len(b.Parent)), b.Parent[:])

	var buffer [24]byte
	stamp := appendVarint(buffer[:0], fieldSeconds, uint64(b.Time.Unix()))
	stamp = appendVarint(stamp, fieldNanos, uint64(b.Time.Nanosecond()))
	dst = append(appendLength(dst, field.Envelope_Timestamp, len(stamp)), stamp...)

	dst = appendVarint(dst, field.Envelope_LibNum, uint64(b.LIB))
	dst = appendVarint(dst, field.Envelope_ParentNum, uint64(b.Parent.Number()))

	const twoTags = 2
	size := twoTags + protowire.SizeBytes(len(block.TypeURL)) + protowire.SizeBytes(len(b.Payload))
	dst = appendLength(dst, field.Envelope_Payload, size)
	dst = append(appendLength(dst, fieldTypeURL, len(block.TypeURL)), block.TypeURL...)
	return appendLength(dst, fieldValue, len(b.Payload))
}

func appendVarint(dst []byte, n protowire.Number, value uint64) []byte {
	if value == 0 {
		return dst
	}
	return protowire.AppendVarint(protowire.AppendTag(dst, n, protowire.VarintType), value)
}

func appendLength(dst []byte, n protowire.Number, length int) []byte {
	return protowire.AppendVarint(protowire.AppendTag(dst, n, protowire.BytesType), uint64(length))
}

// message holds the last value of each field that an envelope uses.
type message [field.Envelope_Payload + 1]struct {
	varint uint64
	bytes  []byte
}

func (m *message) parse(data []byte) error {
	for len(data) > 0 {
		number, kind, n := protowire.ConsumeTag(data)
		if n < 0 {
			return protowire.ParseError(n)
		}
		data = data[n:]
		switch known := int(number) < len(m); {
		case known && kind == protowire.VarintType:
			m[number].varint, n = protowire.ConsumeVarint(data)
		case known && kind == protowire.BytesType:
			m[number].bytes, n = protowire.ConsumeBytes(data)
		default:
			n = protowire.ConsumeFieldValue(number, kind, data)
		}
		if n < 0 {
			return protowire.ParseError(n)
		}
		data = data[n:]
	}
	return nil
}

// parseEnvelope decodes an sf.bstream.v1.Block. The payload aliases data.
func parseEnvelope(data []byte) (*block.Block, error) {
	var m, stamp, payload message
	if err := m.parse(data); err != nil {
		return nil, err
	}
	if err := stamp.parse(m[field.Envelope_Timestamp].bytes); err != nil {
		return nil, fmt.Errorf("time: %w", err)
	}
	if err := payload.parse(m[field.Envelope_Payload].bytes); err != nil {
		return nil, fmt.Errorf("payload: %w", err)
	}

	b := &block.Block{Payload: payload[fieldValue].bytes}
	switch url, legacy := payload[fieldTypeURL].bytes, m[field.Envelope_Payload].bytes == nil; {
	case legacy && m[fieldLegacyKind].varint == legacyAntelope && m[fieldLegacyPayload].bytes != nil:
		b.Payload = m[fieldLegacyPayload].bytes
	case legacy:
		return nil, fmt.Errorf("%w: a block has no Antelope payload", ErrFormat)
	case !isAntelope(string(url)):
		return nil, fmt.Errorf("%w: a payload is a %.80q, not an Antelope block", ErrFormat, url)
	}
	var err error
	if b.ID, err = block.ParseID(string(m[field.Envelope_Id].bytes)); err != nil {
		return nil, err
	}
	if b.Parent, err = block.ParseID(string(m[field.Envelope_ParentId].bytes)); err != nil {
		return nil, fmt.Errorf("parent: %w", err)
	}
	number := m[field.Envelope_Number].varint
	lib := m[field.Envelope_LibNum].varint
	switch {
	case number != uint64(b.Number()) || number != uint64(b.Parent.Number())+1:
		return nil, fmt.Errorf("block %d has the id of block %d and the parent %d", number, b.Number(), b.Parent.Number())
	case lib > MaxNumber:
		return nil, fmt.Errorf("block %d has an invalid last irreversible block: %d", number, lib)
	}
	b.LIB = uint32(lib)
	b.Time = time.Unix(int64(stamp[fieldSeconds].varint), int64(stamp[fieldNanos].varint)).UTC()
	return b, nil
}

func isAntelope(name string) bool { return name == block.TypeURL || name == block.Type }
