package firehose

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"iter"
	"net"
	"net/http"
	"time"

	"connectrpc.com/connect"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/pb/firehose"
)

// maxResponse is larger than any block that 200 MiB of deep-mind lines is likely to produce.
const maxResponse = 1 << 30

// ClientConfig describes a Client.
type ClientConfig struct {
	Address  string      // host:port
	TLS      *tls.Config // nil for plaintext
	Token    string      // may be empty
	Compress bool        // ask for zstd
	// Timeout bounds ByID, and the wait for each block of Final; 30 seconds if zero.
	Timeout time.Duration
	// Dial replaces TCP if it is not nil.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// Client reads blocks from another reader. It connects when first used, and is safe for concurrent use.
type Client struct {
	cfg       ClientConfig
	url       string
	transport *http.Transport
	stream    *connect.Client[pbfirehose.Request, pbfirehose.Response]
	fetch     *connect.Client[pbfirehose.SingleBlockRequest, pbfirehose.SingleBlockResponse]
}

// NewClient returns a client for one reader.
func NewClient(cfg ClientConfig) *Client {
	cfg.Timeout = cmp.Or(cfg.Timeout, 30*time.Second)
	if cfg.Dial == nil {
		cfg.Dial = (&net.Dialer{Timeout: requestTimeout}).DialContext
	}
	var protocols http.Protocols
	protocols.SetHTTP2(cfg.TLS != nil)
	protocols.SetUnencryptedHTTP2(cfg.TLS == nil)
	c := &Client{cfg: cfg, url: "https://" + cfg.Address, transport: &http.Transport{
		Protocols: &protocols, DialContext: cfg.Dial, TLSClientConfig: cfg.TLS.Clone(),
		TLSHandshakeTimeout: requestTimeout, IdleConnTimeout: idleTimeout / 2,
		HTTP2: &http.HTTP2Config{SendPingTimeout: pingInterval},
	}}
	if cfg.TLS == nil {
		c.url = "http://" + cfg.Address
	}
	options := []connect.ClientOption{
		connect.WithGRPC(), connect.WithReadMaxBytes(maxResponse), connect.WithAcceptCompression("gzip", nil, nil),
	}
	if cfg.Compress {
		options = append(options, connect.WithAcceptCompression("zstd", zstdReaders(maxResponse), newZstdWriter))
	}
	c.stream = connect.NewClient[pbfirehose.Request, pbfirehose.Response](authClient{c}, c.url+streamPath, options...)
	c.fetch = connect.NewClient[pbfirehose.SingleBlockRequest, pbfirehose.SingleBlockResponse](
		authClient{c}, c.url+fetchPath, options...)
	return c
}

// authClient adds the token to a request. Unlike an http.Client, it does not follow redirects.
type authClient struct{ *Client }

func (c authClient) Do(r *http.Request) (*http.Response, error) {
	if c.cfg.Token != "" {
		r.Header.Set("Authorization", "Bearer "+c.cfg.Token)
	}
	return c.transport.RoundTrip(r)
}

// Close closes the connection. A connection that is still in use closes a minute after its call ends.
func (c *Client) Close() { c.transport.CloseIdleConnections() }

// Request selects the blocks of a stream, as sf.firehose.v2.Request does.
type Request struct {
	Start     int64
	Stop      uint64
	Cursor    string
	FinalOnly bool
}

// Event is one response of a stream.
type Event struct {
	*block.Block
	Step   Step
	Cursor string
}

// Stream yields the responses to a request. It ends after the stop block or an error; use connect.CodeOf for the
// error's gRPC code.
func (c *Client) Stream(ctx context.Context, req Request) iter.Seq2[Event, error] {
	return func(yield func(Event, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		stream, err := c.stream.CallServerStream(ctx, connect.NewRequest(&pbfirehose.Request{
			StartBlockNum: req.Start, StopBlockNum: req.Stop, Cursor: req.Cursor, FinalBlocksOnly: req.FinalOnly,
		}))
		if err != nil {
			yield(Event{}, err)
			return
		}
		defer func() {
			cancel() // otherwise Close would read the rest
			_ = stream.Close()
		}()
		for stream.Receive() {
			res := stream.Msg()
			b, err := parseBlock(res.Block, res.Metadata)
			if !yield(Event{Block: b, Step: Step(res.Step), Cursor: res.Cursor}, err) || err != nil {
				return
			}
		}
		if err := stream.Err(); err != nil {
			yield(Event{}, err)
		}
	}
}

// Final yields the final blocks in an inclusive range, verifying their parent links. It ends with an error unless it
// has yielded them all.
func (c *Client) Final(ctx context.Context, from, to uint32) iter.Seq2[*block.Block, error] {
	return func(yield func(*block.Block, error) bool) {
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		silence := time.AfterFunc(c.cfg.Timeout, func() { cancel(fmt.Errorf("not sent within %s", c.cfg.Timeout)) })
		defer silence.Stop()
		var parent block.ID
		next := from
		failure := errors.New("the stream ended early")
		for e, err := range c.Stream(ctx, Request{Start: int64(from), Stop: uint64(to), FinalOnly: true}) {
			silence.Stop()
			switch {
			case err != nil:
			case next == from && e.Number() > from:
				err = fmt.Errorf("%w: that reader begins at %d", block.ErrNotFound, e.Number())
			case e.Step != Final || e.Number() != next || (next != from && e.Parent != parent):
				err = fmt.Errorf("received %s, which is not the next final block", e.ID)
			}
			if err != nil {
				failure = cmp.Or(context.Cause(ctx), err)
				break
			}
			if !yield(e.Block, nil) || next == to {
				return
			}
			next++
			parent = e.ID
			silence.Reset(c.cfg.Timeout)
		}
		yield(nil, fmt.Errorf("block %d from %s: %w", next, c.cfg.Address, failure))
	}
}

// ByID returns a block from any branch. The error wraps block.ErrNotFound if the reader reports no such block.
func (c *Client) ByID(ctx context.Context, id block.ID) (*block.Block, error) {
	ctx, cancel := context.WithTimeout(ctx, c.cfg.Timeout)
	defer cancel()
	res, err := c.fetch.CallUnary(ctx, connect.NewRequest(&pbfirehose.SingleBlockRequest{
		Reference: &pbfirehose.SingleBlockRequest_BlockHashAndNumber_{
			BlockHashAndNumber: &pbfirehose.SingleBlockRequest_BlockHashAndNumber{
				Num: uint64(id.Number()), Hash: id.String(),
			},
		},
	}))
	var b *block.Block
	switch {
	case err == nil:
		b, err = parseBlock(res.Msg.Block, res.Msg.Metadata)
	case connect.CodeOf(err) == connect.CodeNotFound:
		err = block.ErrNotFound
	}
	if err == nil && b.ID != id {
		err = fmt.Errorf("received %s instead", b.ID)
	}
	if err != nil {
		return nil, fmt.Errorf("block %s from %s: %w", id, c.cfg.Address, err)
	}
	return b, nil
}

// AskAll asks several readers concurrently for a block, with the semantics of Config.AskPeers.
func AskAll(ctx context.Context, readers []*Client, id block.ID) (*block.Block, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type answer struct {
		block *block.Block
		err   error
	}
	answers := make(chan answer, len(readers))
	for _, c := range readers {
		go func() {
			b, err := c.ByID(ctx, id)
			answers <- answer{b, err}
		}()
	}
	err := block.ErrNotFound
	for range readers {
		a := <-answers
		if a.err == nil {
			return a.block, nil
		}
		if !errors.Is(a.err, block.ErrNotFound) {
			err = a.err
		}
	}
	return nil, err
}
