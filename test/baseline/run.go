package baseline

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"sync"
	"time"
)

// system is one of the conventional ways to select the leader.
type system interface {
	// run runs until ctx ends, or until the system fails: leave reports that. died signals a node that exited unexpectedly.
	run(ctx context.Context, died <-chan struct{})
	// holds reports whether this member wants its node to produce.
	holds() bool
	// leader is the leader according to this member; "" for none.
	leader() string
	// handoff gives production to a peer; called on the leader.
	handoff(ctx context.Context, to Peer) error
	// drain keeps this member from being elected for a moment, at the request of a leader that hands over to another one.
	drain() error
	// leave gives up production permanently and in order. Called after run has ended.
	leave(ctx context.Context) error
}

// manager is one member's process.
type manager struct {
	kind   string
	cfg    Config
	log    *slog.Logger
	node   *nodeos
	child  *node
	system system
}

// leaveTime is the limit for giving up production at the end.
const leaveTime = 5 * time.Second

// Run runs a member of a kind with its node until ctx ends; then it pauses, hands over production, and stops the node.
func Run(ctx context.Context, kind string, cfg Config, logTo io.Writer) error {
	log := slog.New(slog.NewTextHandler(logTo, nil)).With("id", cfg.ID)
	if err := os.MkdirAll(cfg.Home, 0o700); err != nil {
		return fmt.Errorf("baseline: %w", err)
	}
	m := &manager{kind: kind, cfg: cfg, log: log, node: newNodeos(cfg.NodeHTTP)}
	if err := m.node.pause(ctx); err == nil {
		log.Warn("a node was running already; it is paused")
	}
	var err error
	if m.child, err = newNode(cfg, log); err != nil {
		return err
	}
	api, err := net.Listen("tcp", cfg.API) //nolint:noctx // closed with the server
	if err != nil {
		return fmt.Errorf("baseline: api: %w", err)
	}
	switch kind {
	case Leader:
		m.system, err = newLeader(cfg, m.node, log, logTo)
	case Keepalived:
		m.system, err = newKeepalived(ctx, cfg, log, logTo)
	default:
		err = fmt.Errorf("baseline: no kind %q", kind)
	}
	if err != nil {
		return errors.Join(err, api.Close())
	}
	var all sync.WaitGroup
	server := &http.Server{Handler: m.handler(), ReadHeaderTimeout: 5 * time.Second}
	all.Go(func() { _ = server.Serve(api) }) // ends with the server
	nodeLife, stopNode := context.WithCancel(context.WithoutCancel(ctx))
	defer stopNode()
	all.Go(func() { m.child.run(nodeLife) })

	running, stop := context.WithCancel(ctx)
	all.Go(func() { m.resync(running) })
	m.system.run(running, m.child.died)
	stop()
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveTime)
	defer cancel()
	err = m.system.leave(last)
	stopNode()
	err = errors.Join(err, server.Close())
	all.Wait()
	return err
}
