package reader

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/http"

	"google.golang.org/protobuf/encoding/protowire"
)

var errUnauthenticated = errors.New("gRPC status 16")

// fetch returns the id of a block from sf.firehose.v2.Fetch. It shares no code with the server.
func (r *rig) fetch(ctx context.Context, number uint32) (id string, err error) {
	const blockNumber, num, metadata, metadataID = 3, 1, 2, 2 // field numbers
	inner := protowire.AppendVarint(protowire.AppendTag(nil, num, protowire.VarintType), uint64(number))
	request := protowire.AppendBytes(protowire.AppendTag(nil, blockNumber, protowire.BytesType), inner)
	response, err := r.call(ctx, "/sf.firehose.v2.Fetch/Block", request)
	if err != nil {
		return "", fmt.Errorf("block %d: %w", number, err)
	}
	return string(field(field(response, metadata), metadataID)), nil
}

// call makes a unary gRPC call.
func (r *rig) call(ctx context.Context, method string, request []byte) ([]byte, error) {
	const prefix = 5 // a flag for compression, and the length
	frame := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(request))), request...)
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, r.url+method, bytes.NewReader(frame))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/grpc")
	if r.token != "" {
		req.Header.Set("Authorization", "Bearer "+r.token)
	}
	res, err := r.client.Do(req)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	trailer := func(name string) string { return cmp.Or(res.Trailer.Get(name), res.Header.Get(name)) }
	switch status := trailer("Grpc-Status"); {
	case err != nil:
		return nil, err
	case status == "16":
		return nil, errUnauthenticated
	case status != "0" || len(body) < prefix:
		return nil, fmt.Errorf("%s, gRPC status %s: %s", res.Status, status, trailer("Grpc-Message"))
	}
	return body[prefix:], nil
}

// field returns a length-delimited field of a message; nil if there is none.
func field(message []byte, want protowire.Number) []byte {
	for {
		number, _, size := protowire.ConsumeField(message)
		if size < 0 {
			return nil
		}
		if number == want {
			value, _ := protowire.ConsumeBytes(message[protowire.SizeTag(number):])
			return value
		}
		message = message[size:]
	}
}
