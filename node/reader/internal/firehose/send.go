package firehose

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"runtime"
	"sync"
	"weak"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"roundtable/node/reader/internal/block"
)

const (
	sendBuffer      = 64 << 10
	minCompressSize = 1 << 10
)

// sender writes block responses directly, because connect would copy the payload for each client and flush after each
// message. connect still writes the headers and the status.
type sender struct {
	call     *call
	buffer   *bufio.Writer
	encoding string // as negotiated by connect; empty for none
	head     []byte
	packed   bytes.Buffer
}

// startResponse sends the response headers.
func startResponse[Res any](ctx context.Context, out *connect.ServerStream[Res]) (*sender, error) {
	if err := out.Send(nil); err != nil {
		return nil, err
	}
	c := ctx.Value(callKey{}).(*call)
	s := &sender{call: c, buffer: bufio.NewWriterSize(c, sendBuffer)}
	if encoding := c.Header().Get("Grpc-Encoding"); c.server.compressors[encoding] != nil {
		s.encoding = encoding
	}
	return s, nil
}

// send writes a message made of rest plus b, as an Any in field. It may stay buffered until the next flush.
func (s *sender) send(rest proto.Message, field protowire.Number, b *block.Block) (err error) {
	defer runtime.KeepAlive(b) // other clients can share b while it is in memory
	if s.head, err = appendHead(s.head[:0], rest, field, len(b.Payload)); err != nil {
		return err
	}
	switch size := len(b.Payload); {
	case s.encoding == "" || size < minCompressSize:
		return s.writeFrame(0, s.head, b.Payload)
	case size < block.Large:
		s.packed.Reset()
		if err := s.compress(&s.packed, b); err != nil {
			return err
		}
		return s.writeFrame(1, nil, s.packed.Bytes())
	}
	shared := s.call.server.packed.find(s.encoding + string(s.head))
	defer runtime.KeepAlive(shared)
	message, err := shared.Get(func() (*bytes.Buffer, error) {
		message := new(bytes.Buffer)
		return message, s.compress(message, b)
	})
	if err != nil {
		return err
	}
	defer runtime.KeepAlive(message)
	return s.writeFrame(1, nil, message.Bytes())
}

// appendHead appends an encoded message without its trailing payload bytes.
func appendHead(dst []byte, rest proto.Message, field protowire.Number, payload int) ([]byte, error) {
	const fieldTypeURL, fieldValue, twoTags = 1, 2, 2
	dst, err := proto.MarshalOptions{}.MarshalAppend(dst, rest)
	dst = protowire.AppendTag(dst, field, protowire.BytesType)
	dst = protowire.AppendVarint(dst, uint64(twoTags+protowire.SizeBytes(len(block.TypeURL))+protowire.SizeBytes(payload)))
	dst = protowire.AppendString(protowire.AppendTag(dst, fieldTypeURL, protowire.BytesType), block.TypeURL)
	return protowire.AppendVarint(protowire.AppendTag(dst, fieldValue, protowire.BytesType), uint64(payload)), err
}

func (s *sender) compress(to *bytes.Buffer, b *block.Block) error {
	pool := s.call.server.compressors[s.encoding]
	w := pool.Get().(connect.Compressor)
	defer pool.Put(w)
	w.Reset(to)
	defer w.Reset(nil)
	for _, part := range [][]byte{s.head, b.Payload} {
		if _, err := w.Write(part); err != nil {
			return err
		}
	}
	return w.Close()
}

func (s *sender) writeFrame(compressed byte, head, body []byte) error {
	frame := binary.BigEndian.AppendUint32(append(s.buffer.AvailableBuffer(), compressed), uint32(len(head)+len(body)))
	_, _ = s.buffer.Write(append(frame, head...)) // the next Write returns the same error
	_, err := s.buffer.Write(body)
	return err
}

func (s *sender) flush() error {
	err := s.buffer.Flush()
	s.call.Flush()
	return err
}

// packedMessages lets clients share large in-flight compressed messages. The key is the encoding plus the bytes before
// the payload, which identify the block.
type packedMessages struct {
	mu       sync.Mutex
	messages map[string]weak.Pointer[block.Shared[bytes.Buffer]]
}

func (p *packedMessages) find(key string) *block.Shared[bytes.Buffer] {
	p.mu.Lock()
	defer p.mu.Unlock()
	if shared := p.messages[key].Value(); shared != nil {
		return shared
	}
	for key, m := range p.messages {
		if m.Value() == nil {
			delete(p.messages, key)
		}
	}
	shared := new(block.Shared[bytes.Buffer])
	p.messages[key] = weak.Make(shared)
	return shared
}
