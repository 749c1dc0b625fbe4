package firehose

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/pb/firehose"
)

func TestFetch(t *testing.T) {
	main := newChain("main", 100, 0)
	lost := main.fork("lost", 11, 11)
	m := newMemory(lost[5:]...)
	r := serve(t, Config{Source: m})
	lostCursor := cursorAt(t, r.Client, 11)
	m.add(main[11:]...)
	m.change(func() { m.gap[30] = true })
	undoCursor := pull(t, r.Client, Request{Cursor: lostCursor})().Cursor

	byHash := func(number, hash string) string {
		return `{"block_hash_and_number": {"num": ` + number + `, "hash": "` + hash + `"}}`
	}
	for _, test := range []struct {
		request string
		want    *block.Block
		code    connect.Code
	}{
		{request: `{"block_number": {"num": 11}}`, want: main[11]},
		{request: `{"block_number": {"num": 100}}`, want: main[100]},
		{request: byHash("11", lost[11].ID.String()), want: lost[11]},
		{request: byHash("11", "0x"+strings.ToUpper(main[11].ID.String())), want: main[11]},
		{request: `{"cursor": {"cursor": "` + lostCursor + `"}}`, want: lost[11]},
		{request: `{"cursor": {"cursor": "` + undoCursor + `"}}`, want: lost[11]},
		{request: `{"block_number": {"num": 4}}`, code: connect.CodeNotFound},
		{request: `{"block_number": {"num": 101}}`, code: connect.CodeNotFound},
		{request: `{"block_number": {"num": 4294967307}}`, code: connect.CodeNotFound},
		{request: `{"block_number": {"num": 30}}`, code: connect.CodeUnavailable},
		{request: byHash("12", main[11].ID.String()), code: connect.CodeNotFound},
		{request: byHash("11", main.fork("unseen", 11, 11)[11].ID.String()), code: connect.CodeNotFound},
		{request: byHash("11", "abc"), code: connect.CodeInvalidArgument},
		{request: `{"cursor": {"cursor": "abc"}}`, code: connect.CodeInvalidArgument},
		{request: `{}`, code: connect.CodeInvalidArgument},
	} {
		var req pbfirehose.SingleBlockRequest
		if err := protojson.Unmarshal([]byte(test.request), &req); err != nil {
			t.Fatal(err)
		}
		res, err := unary[pbfirehose.SingleBlockResponse](t.Context(), r.Client, fetchPath, &req)
		if test.want == nil {
			if err == nil || connect.CodeOf(err) != test.code {
				t.Errorf("%s: got %v, want %v", test.request, err, test.code)
			}
			continue
		}
		if err != nil {
			t.Fatalf("%s: %v", test.request, err)
		}
		got, err := parseBlock(res.Block, res.Metadata)
		if err != nil {
			t.Fatal(err)
		}
		held{got}.mustEqual(t, []*block.Block{test.want})
	}
}

func TestUnimplemented(t *testing.T) {
	r := serve(t, Config{Source: newMemory()})
	transforms := []*anypb.Any{{TypeUrl: "type.googleapis.com/sf.antelope.transform.v1.Filter"}}
	_, err := unary[pbfirehose.SingleBlockResponse](t.Context(), r.Client, fetchPath,
		&pbfirehose.SingleBlockRequest{Transforms: transforms})
	wantError(t, err, connect.CodeUnimplemented, "not support transforms")
	_, err = unary[pbfirehose.Response](t.Context(), r.Client, streamPath, &pbfirehose.Request{Transforms: transforms})
	wantError(t, err, connect.CodeUnimplemented, "not support transforms")
	_, err = unary[pbfirehose.Response](t.Context(), r.Client, "/sf.firehose.v1.Stream/Blocks", &pbfirehose.Request{})
	wantError(t, err, connect.CodeUnimplemented, "reflection")
}

func TestInfo(t *testing.T) {
	main := newChain("main", 20, 0)
	lost := main.fork("lost", 7, 7)
	m := newMemory()
	r := serve(t, Config{Source: m, ChainName: "jungle4"})
	_, err := unary[pbfirehose.InfoResponse](t.Context(), r.Client, infoPath, &pbfirehose.InfoRequest{})
	wantError(t, err, connect.CodeUnavailable, "no blocks yet")
	for _, blocks := range [][]*block.Block{lost[7:], main[7:]} {
		m.add(blocks...)
		got, err := unary[pbfirehose.InfoResponse](t.Context(), r.Client, infoPath, &pbfirehose.InfoRequest{})
		want := &pbfirehose.InfoResponse{
			ChainName: "jungle4", FirstStreamableBlockNum: 7, FirstStreamableBlockId: blocks[0].ID.String(),
			BlockIdEncoding: pbfirehose.InfoResponse_BLOCK_ID_ENCODING_HEX,
		}
		if err != nil || !proto.Equal(got, want) {
			t.Errorf("got %v, %v; want %v", got, err, want)
		}
	}
}

func TestClientFinalGivesAllBlocksOrAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newChain("main", 100, 0)
		m := newMemory(c[10:]...)
		m.gap[60] = true
		r := serveInBubble(t, Config{Source: m})
		for _, test := range []struct {
			from, to, end uint32 // end is the first block that is not received
			problem       string
		}{
			{10, 59, 60, ""},
			{9, 20, 9, "begins at 10"},
			{50, 70, 60, "gap"},
			{90, 99, 99, "block 99 from reader:1: not sent within 30s"},
		} {
			var got held
			var failure error
			for b, err := range r.Final(t.Context(), test.from, test.to) {
				if failure = err; err == nil {
					got = append(got, b)
				}
			}
			got.mustEqual(t, c[test.from:test.end])
			if (failure == nil) != (test.problem == "") || failure != nil && !strings.Contains(failure.Error(), test.problem) {
				t.Errorf("%+v: got %v", test, failure)
			}
		}
		if _, err := r.ByID(t.Context(), c[9].ID); !errors.Is(err, block.ErrNotFound) {
			t.Errorf("an absent block: got %v", err)
		}
		m.change(func() { m.byID[c[9].ID] = c[10] })
		if _, err := r.ByID(t.Context(), c[9].ID); err == nil || errors.Is(err, block.ErrNotFound) {
			t.Errorf("another block than requested: got %v", err)
		}
	})
}
