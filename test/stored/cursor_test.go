package stored

import (
	"bytes"
	"encoding/binary"
	"io"
	"net/http"
	"slices"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"roundtable/api/wire"
	"roundtable/test/kit"
)

// cursorBlock is the block whose cursor freeze.sh saves.
const cursorBlock = 20

// Field numbers in Firehose's messages.
const (
	requestCursor    = 2
	requestStopBlock = 3
	responseBlock    = 1
	responseCursor   = 10
	anyValue         = 2
	blockNumber      = 2
)

// resumeStream checks that the reader continues a stream after a cursor that the released program issued.
func (r release) resumeStream(t *testing.T) {
	t.Helper()
	cursor := field(t, firstMessage(t, []byte(kit.ReadFile(t, r.path("reported", "stream")))), responseCursor)
	message := protowire.AppendTag(nil, requestCursor, protowire.BytesType)
	message = append(message, cursor...)
	message = protowire.AppendTag(message, requestStopBlock, protowire.VarintType)
	message = protowire.AppendVarint(message, cursorBlock+1)
	body := slices.Concat(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message)
	list := reported[[]wire.Member](t, r, "m1/members")
	reader := list[slices.IndexFunc(list, func(m wire.Member) bool { return m.Firehose != "" })]
	address := "https://" + reader.Firehose + "/sf.firehose.v2.Stream/Blocks"
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, address, bytes.NewReader(body))
	must(t, err)
	request.Header.Set("Content-Type", "application/grpc")
	request.Header.Set("Authorization", "Bearer "+r.token(t, "read"))

	transport := &http.Transport{TLSClientConfig: r.tlsConfig(t), ForceAttemptHTTP2: true}
	defer transport.CloseIdleConnections()
	response, err := transport.RoundTrip(request)
	must(t, err)
	defer response.Body.Close()
	stream, err := io.ReadAll(response.Body)
	must(t, err)

	wrapped, _ := protowire.ConsumeBytes(field(t, firstMessage(t, stream), responseBlock))
	block, _ := protowire.ConsumeBytes(field(t, wrapped, anyValue))
	number, _ := protowire.ConsumeVarint(field(t, block, blockNumber))
	checkEqual(t, "the block after the cursor", number, cursorBlock+1)
}

// firstMessage returns the first message of a stream, in which each follows a byte of flags and its length.
func firstMessage(t *testing.T, stream []byte) []byte {
	t.Helper()
	const headerSize = 5
	if len(stream) < headerSize || stream[0] != 0 {
		t.Fatalf("got the stream %q, want a block", stream)
	}
	return stream[headerSize:][:binary.BigEndian.Uint32(stream[1:])]
}

// field returns the encoded value of a field in a protobuf message.
func field(t *testing.T, message []byte, wanted protowire.Number) []byte {
	t.Helper()
	for {
		number, _, size := protowire.ConsumeField(message)
		if size < 0 {
			t.Fatalf("the message has no field %d", wanted)
		}
		if number == wanted {
			return message[protowire.SizeTag(number):size]
		}
		message = message[size:]
	}
}
