// Package action executes action jobs so that each run takes effect exactly once on the chain.
//
// Three rules ensure this. Signed bytes leave the process only after they are committed to the raft log. While the log
// holds a transaction, every attempt sends exactly those bytes. The log drops them only after a search of every
// irreversible block up to and past the transaction's expiry.
//
// A node without a block log forgets a block when it becomes irreversible, so its blocks are cached in advance
// (recent.go). A run that may already have happened in a lost raft log signs nothing until the chain or the operator
// rules out a duplicate (proof.go). Tags such as [J6] name the rules in docs/design/jobs.md.
package action

import (
	"context"
	"errors"
	"time"

	"roundtable/api/blocktime"
	"roundtable/fsm"
	"roundtable/internal/private"
	"roundtable/jobs/runner"
	"roundtable/node/nodeapi"
)

const (
	// txLifetime is how long a transaction is valid. It outlasts a failover and a few producers that miss their turn.
	txLifetime = 30 * time.Second
	// blockPollInterval is the interval for polling the node or the log: one block time.
	blockPollInterval = 500 * time.Millisecond
	// resendInterval is well above the block time, because nodeos blocks accounts whose transactions keep failing.
	resendInterval = 3 * time.Second
	// nodeUnusableTimeout is how long a node may be unusable before the attempt is left to another member.
	nodeUnusableTimeout = 15 * time.Second
)

// The steps at which Config.Hold can stop an attempt.
const (
	StepSigned    = "job signed"    // before the commit
	StepCommitted = "job committed" // before the first send
	StepSent      = "job sent"
	StepFound     = "job found" // before the final report
)

// Caller sends a request to a chain API, as nodeapi.Client does.
type Caller interface {
	Call(ctx context.Context, path string, in, out any) error
}

// Node is the member's nodeos: a *nodeapi.Client.
type Node interface {
	Caller
	blocktime.Blocks
	Info(ctx context.Context) (nodeapi.Info, error)
	ComputeTransaction(ctx context.Context, t nodeapi.Transaction) error
	SendTransaction(ctx context.Context, t nodeapi.Transaction) (uint32, error)
}

// Cluster is the replicated log.
type Cluster interface {
	View() (*fsm.State, <-chan struct{})
	Propose(ctx context.Context, cmd fsm.Command, key string) (uint64, error)
}

// Config configures a Sender.
type Config struct {
	Node    Node
	Cluster Cluster
	Dir     string // the jobs folder, which key files are relative to
	// Data runs the job's program and returns what it printed. An error that matches ErrLater postpones the run.
	Data func(context.Context, runner.Attempt) (private.Output, error)
	// BlockKeys returns the public keys with which this member signs blocks. It may be nil.
	BlockKeys func() []string
	// MaySign returns an error if another cluster may be paying in this one's place. It may be nil, and may block.
	MaySign func(context.Context) error
	// Hold reports whether an attempt must wait at a step. It is nil outside of sandboxes.
	Hold func(step string) bool
}

// Sender checks and runs action jobs on one member. It is safe for concurrent use.
type Sender struct {
	cfg    Config
	recent blockCache
}

// New creates a Sender.
func New(cfg Config) *Sender { return &Sender{cfg: cfg, recent: blockCache{node: cfg.Node}} }

// ErrLater matches the errors that postpone a run (fsm.EndLater).
var ErrLater = errors.New("later")

// laterError wraps an error so that it matches ErrLater, without changing its message.
type laterError struct{ error }

func (laterError) Is(target error) bool { return target == ErrLater }

// ending is an outcome, from the chain or the job's program, that ends an attempt without failing it.
type ending struct {
	end  fsm.AttemptEnd
	text string
}

func (e ending) Error() string { return e.text }

// ErrRefusedNow matches the result of a check whose dry run was rejected for a possibly temporary reason.
var ErrRefusedNow = errors.New("a run would fail now")

// ErrUnchecked means that the node did not respond, so the job could be neither accepted nor rejected.
var ErrUnchecked = errors.New("cannot check the action against the chain")

// Problem is an error in a job's definition, key or account.
type Problem struct{ Text, Hint string }

func (p *Problem) Error() string {
	if p.Hint == "" {
		return p.Text
	}
	return p.Text + "; " + p.Hint
}
