package worker

import (
	"log/slog"

	"roundtable/fsm"
	"roundtable/internal/security"
)

// Job is the child's configuration, sent as a line of JSON on stdin. The manager resends it whenever ChainID or a later
// field changes; the other fields are read only from the first line.
type Job struct {
	Dir      string // the reader's own folder, HOME/reader
	Member   string
	LogLevel slog.Level

	Store          string // a store URL (see package store)
	EnvFile        string // holds the store's credentials; may be empty
	StartBlock     uint32
	StopBlock      uint32 // 0 = no limit
	OneBlocks      bool   // upload one-block files too
	PruneOneBlocks bool   // delete one-block files once bundled

	Listen     string // host:port; empty disables gRPC
	ChainName  string
	MaxStreams int  // 0 = the server's default
	Open       bool // clients need no credentials

	// Identity is the member's certificate, which readers use to authenticate each other. It is zero without cluster
	// TLS.
	Identity security.Files
	// TLS requires clients to use TLS. The server presents Cert if set, otherwise the member's certificate.
	TLS       bool
	Cert, Key string

	ChainID     string               // empty until the cluster knows it
	Tokens      map[string]fsm.Token // by id
	TokensKnown bool                 // Tokens is complete; if false, clients with unknown tokens are told to retry
	Admitted    map[string]int64     // when each member was admitted, in Unix ms, or 0; see fsm.State.Admitted
	Removed     []string             // members whose certificates are no longer accepted
	Peers       map[string]string    // the gRPC addresses of the other readers, by member
}
