// Package firehose serves a block.Source over gRPC, with the services of the Firehose ecosystem, and reads blocks from
// other readers.
//
// Each stream pulls from the Source at its own position, so there is no queue to overflow and no switchover from files
// to live blocks. Payloads are passed on without being decoded. A cursor holds the whole position, and is valid on
// every reader of the chain, and on Firehose's own server.
//
// Read cursor.go first, then follower.go and undo.go, which decide what a stream sends next.
package firehose

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"time"

	"roundtable/node/reader/internal/block"
)

// Config describes a Server. Only Source is required.
type Config struct {
	Source    block.Source
	ChainName string
	// TLS is nil for plaintext HTTP/2. If it asks for client certificates, it must verify them.
	TLS *tls.Config
	// Authorize returns nil to admit a client, or an error that the client sees. It is called for every request
	// except health checks, and again during a stream, so it must be fast. If unset, all are admitted.
	Authorize func(Credentials) error
	// AskPeers asks other readers for a block on an abandoned fork that Source lacks. It returns block.ErrNotFound only
	// if every reader does. It may be nil.
	AskPeers func(context.Context, block.ID) (*block.Block, error)
	// Restarted means that an earlier process may have sent the Source's blocks to Firehose relayers.
	Restarted bool
	Limits    Limits
	Log       *slog.Logger
}

// Credentials are what a client presented. Both fields can be empty.
type Credentials struct {
	Token       string            // from "authorization: Bearer" or "x-api-key"
	Certificate *x509.Certificate // as verified by Config.TLS
}

// ErrNotReady is returned or wrapped by Authorize if it cannot check credentials. The client is told to retry.
var ErrNotReady = errors.New("this reader cannot check credentials now")

// Limits bound what clients can use. Zero fields use their defaults.
type Limits struct {
	Streams     int           // block streams, including relayers; default DefaultStreams
	Connections int           // default twice Streams, but at least 256
	SendTimeout time.Duration // a client that reads nothing for this long is dropped; default 1 minute
	GapTimeout  time.Duration // how long a stream waits for a missing block; default 10 seconds
}

// DefaultStreams is the default of Limits.Streams.
const DefaultStreams = 100

const (
	minCalls        = 128      // concurrent calls per non-stream service, unless Limits.Streams is higher
	maxRequest      = 16 << 10 // one message, after decompression
	maxRequestBody  = 1 << 20  // all messages of a call; only reflection has several
	maxHeader       = 16 << 10
	requestTimeout  = 10 * time.Second // for the handshake, and to receive a request
	idleTimeout     = 2 * time.Minute  // for a connection without calls
	pingInterval    = time.Minute      // detects dead peers while no blocks flow
	recheckInterval = 5 * time.Second  // detects credentials that expire during a stream
	shutdownTimeout = time.Second      // for the final status to reach clients
)

func (l Limits) withDefaults() Limits {
	l.Streams = cmp.Or(l.Streams, DefaultStreams)
	l.Connections = cmp.Or(l.Connections, max(2*l.Streams, 256))
	l.SendTimeout = cmp.Or(l.SendTimeout, time.Minute)
	l.GapTimeout = cmp.Or(l.GapTimeout, 10*time.Second)
	return l
}

// Why a client is refused or dropped: the keys of Status.Refused.
const (
	ReasonCredentials = "credentials" // missing or not accepted
	ReasonRevoked     = "revoked"     // no longer accepted during a call
	ReasonStreams     = "streams"
	ReasonCalls       = "calls"
	ReasonConnections = "connections"
	ReasonSlow        = "slow" // the client exceeded Limits.SendTimeout
)

var reasons = []string{ReasonCredentials, ReasonRevoked, ReasonStreams, ReasonCalls, ReasonConnections, ReasonSlow}

// Status holds a Server's current state and its counters since it started.
type Status struct {
	Connections int
	Streams     int // including relayers
	MaxStreams  int
	Relayers    int
	Draining    bool

	Opened  uint64            // streams opened
	Blocks  uint64            // sent by streams and by Fetch, including undos
	Undos   uint64            // responses with STEP_UNDO
	Bytes   uint64            // sent, after compression
	Refused map[string]uint64 // by reason; every reason is present
}
