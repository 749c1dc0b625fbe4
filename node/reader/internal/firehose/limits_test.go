package firehose

import (
	"context"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/emptypb"

	"roundtable/node/reader/internal/pb/firehose"
)

// bigBlock is large enough for a few dozen to fill the 4 MiB that a Go client buffers for a stream.
const bigBlock = 128 << 10

func own(*ClientConfig) {}

func TestClientThatNeverReadsHarmsNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newChain("main", 121, bigBlock)
		m := newMemory(c[2:121]...)
		r := serveInBubble(t, Config{Source: m})
		pull(t, r.client(t, own), Request{})()
		synctest.Wait()

		// No time passes for the others.
		live, final := watch(t, r.Client, Request{Start: -1}), watch(t, r.Client, Request{Start: -3, FinalOnly: true})
		old := watch(t, r.Client, Request{Stop: 30})
		m.add(c[121])
		live.expect("+119 +120 +121")
		final.expect("=117 =118 =119")
		old.expect("+2..30 end")

		time.Sleep(r.limits.SendTimeout)
		synctest.Wait()
		if s := r.Status(); s.Streams != 2 || s.Refused[ReasonSlow] != 1 {
			t.Errorf("after the timeout: %+v", s)
		}
	})
}

// deafConn stops reading when told to, like a frozen process.
type deafConn struct {
	net.Conn
	deaf *atomic.Bool
	done <-chan struct{}
}

func (c deafConn) Read(p []byte) (int, error) {
	if c.deaf.Load() {
		<-c.done
	}
	return c.Conn.Read(p)
}

func TestClientWhoseSocketIsFullIsDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newChain("main", 10, bigBlock)
		m := newMemory(c[2])
		r := serveInBubble(t, Config{Source: m, Limits: Limits{SendTimeout: time.Second}})
		var deaf atomic.Bool
		watch(t, r.client(t, func(c *ClientConfig) {
			c.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := r.dial.Dial(ctx, network, address)
				return deafConn{conn, &deaf, t.Context().Done()}, err
			}
		}), Request{}).expect("+2")
		deaf.Store(true)
		m.add(c[3:]...)
		time.Sleep(5 * time.Second)
		if s := r.Status(); s.Streams != 0 || s.Connections != 0 || s.Refused[ReasonSlow] != 1 {
			t.Errorf("got %+v", s)
		}
	})
}

func TestSlowClientsGetAllOfHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newChain("main", 90, bigBlock)
		m := newMemory(c[2:]...)
		r := serveInBubble(t, Config{Source: m})
		var clients sync.WaitGroup
		chains := make([]held, 4)
		for i := range chains {
			client := r.client(t, own)
			clients.Go(func() {
				for e, err := range client.Stream(t.Context(), Request{Stop: 90}) {
					if err != nil {
						t.Error(err)
						return
					}
					chains[i] = append(chains[i], e.Block)
					time.Sleep(r.limits.SendTimeout / 4)
				}
			})
		}
		clients.Wait()
		for _, got := range chains {
			got.mustEqual(t, c[2:])
		}
	})
}

func TestLimitsOfStreamsAndConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newChain("main", 3, 0)
		m := newMemory(c[2])
		r := serveInBubble(t, Config{Source: m, Limits: Limits{Streams: 2, Connections: 1}})
		watch(t, r.Client, Request{Stop: 3}).expect("+2")
		relayer(t, r.Client, 1)(c[2])
		_, err := collect(t.Context(), r.Client, Request{})
		wantError(t, err, connect.CodeResourceExhausted, "max_streams")
		if _, err := r.ByID(t.Context(), c[2].ID); err != nil {
			t.Errorf("Fetch beside full streams: %v", err)
		}
		if _, err := r.client(t, own).ByID(t.Context(), c[2].ID); err == nil {
			t.Error("a second connection was served")
		}
		m.add(c[3])
		synctest.Wait()
		watch(t, r.Client, Request{}).expect("+2 +3")
		s := r.Status()
		if s.Streams != 2 || s.Opened != 3 || s.Connections != 1 || s.Blocks != 7 || s.Refused[ReasonStreams] != 1 ||
			s.Refused[ReasonConnections] == 0 {
			t.Errorf("got %+v", s)
		}
	})
}

func TestLimitOfCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := serveInBubble(t, Config{Source: newMemory()})
		watcher := connect.NewClient[emptypb.Empty, emptypb.Empty](authClient{r.Client}, r.url+healthWatchPath,
			connect.WithGRPC())
		for i := range minCalls + 1 {
			stream, err := watcher.CallServerStream(t.Context(), connect.NewRequest(&emptypb.Empty{}))
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = stream.Close() })
			if stream.Receive() != (i < minCalls) {
				t.Fatalf("call %d: %v", i, stream.Err())
			}
		}
		if _, err := unary[emptypb.Empty](t.Context(), r.Client, healthCheckPath, &emptypb.Empty{}); err != nil {
			t.Errorf("a check beside the watches: %v", err)
		}
	})
}

var compressions = map[string][]connect.ClientOption{
	"identity": {connect.WithAcceptCompression("gzip", nil, nil)},
	"gzip":     {connect.WithSendGzip()},
	"zstd": {
		connect.WithAcceptCompression("zstd", zstdReaders(maxResponse), newZstdWriter), connect.WithSendCompression("zstd"),
	},
}

func TestCompressionAndRequestSize(t *testing.T) {
	c := newChain("main", 2, bigBlock)
	for name, options := range compressions {
		t.Run(name, func(t *testing.T) {
			r := serve(t, Config{Source: newMemory(c[2])})
			res, err := unary[pbfirehose.Response](t.Context(), r.Client, streamPath,
				&pbfirehose.Request{StopBlockNum: 2}, options...)
			if err != nil || string(res.Block.Value) != string(c[2].Payload) {
				t.Fatalf("the block did not arrive: %v", err)
			}
			if sent := r.Status().Bytes; (sent > bigBlock) != (name == "identity") {
				t.Errorf("sent %d bytes for a block of %d zeros", sent, bigBlock)
			}
			_, err = unary[pbfirehose.Response](t.Context(), r.Client, streamPath,
				&pbfirehose.Request{Cursor: strings.Repeat("A", 8*maxRequest)}, options...)
			wantError(t, err, connect.CodeResourceExhausted, "larger than")
		})
	}
}

func TestClientAsksForCompression(t *testing.T) {
	c := newChain("main", 2, bigBlock)
	r := serve(t, Config{Source: newMemory(c[2])})
	b, err := r.client(t, func(c *ClientConfig) { c.Compress = true }).ByID(t.Context(), c[2].ID)
	if err != nil {
		t.Fatal(err)
	}
	held{b}.mustEqual(t, c[2:])
	if sent := r.Status().Bytes; sent > bigBlock/10 {
		t.Errorf("sent %d bytes", sent)
	}
}

func TestClientsShareALargeBlock(t *testing.T) {
	const size, clients = 16 << 20, 8
	c := newChain("main", 2, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(c[2].Payload)
	for _, encoding := range []string{"identity", "gzip", "zstd"} {
		t.Run(encoding, func(t *testing.T) {
			r := serve(t, Config{Source: newMemory(c[2])})
			before := heapSize()
			var bodies []io.Reader
			for range clients { // each gets as far as its window allows
				req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, r.url+streamPath,
					strings.NewReader("\x00\x00\x00\x00\x00"))
				if err != nil {
					t.Fatal(err)
				}
				req.Header = http.Header{"Content-Type": {"application/grpc"}, "Grpc-Accept-Encoding": {encoding}}
				res, err := authClient{r.client(t, own)}.Do(req)
				if err != nil {
					t.Fatal(err)
				}
				defer res.Body.Close()
				bodies = append(bodies, res.Body)
			}
			for _, body := range bodies {
				if _, err := body.Read(make([]byte, 1)); err != nil {
					t.Fatal(err)
				}
			}
			const clientBuffer = 4 << 20
			if grown := heapSize() - before; grown > 3*size+clients*clientBuffer {
				t.Errorf("%d clients need %d MiB for a block of %d", clients, grown>>20, size>>20)
			}
			b, err := r.client(t, func(c *ClientConfig) { c.Compress = encoding == "zstd" }).ByID(t.Context(), c[2].ID)
			if err != nil {
				t.Fatal(err)
			}
			held{b}.mustEqual(t, c[2:])
		})
	}
}

func heapSize() int {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}
