package worker

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"roundtable/api/wire"
	"roundtable/internal/backoff"
	"roundtable/internal/clock"
	"roundtable/internal/logkey"
	"roundtable/node/reader/internal/archive"
	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/firehose"
)

// Backoff between failed attempts to fill gaps.
const (
	minFillDelay = 500 * time.Millisecond
	maxFillDelay = 10 * time.Second
)

// fillGaps fetches missing blocks from other readers until ctx ends.
func (c *child) fillGaps(ctx context.Context) {
	pause := backoff.Backoff{First: minFillDelay, Max: maxFillDelay}
	for clock.Sleep(ctx, pause.Next()) == nil {
		problem := strings.Join(c.fillFromAll(ctx), "; ")
		if ctx.Err() != nil {
			return
		}
		if problem == "" {
			pause.Reset()
		}
		if c.update(func(s *wire.Reader) { s.FillError = problem }) && problem != "" {
			c.log.Warn("cannot fill a gap from other readers", logkey.Err, problem)
		}
	}
}

// fillFromAll asks each reader for the missing blocks. If a gap remains, it returns each reader's last error.
func (c *child) fillFromAll(ctx context.Context) (problems []string) {
	peers := c.job.Load().Peers
	for _, peer := range slices.Sorted(maps.Keys(peers)) {
		var last error
		for _, gap := range c.archive.Status().Gaps {
			if err := c.fill(ctx, peer, peers[peer], gap); err != nil {
				last = fmt.Errorf("%s, blocks %d to %d: %w", peer, gap.First, gap.Last, err)
			}
		}
		if last != nil {
			problems = append(problems, last.Error())
		}
	}
	if len(c.archive.Status().Gaps) == 0 {
		return nil
	}
	return problems
}

// fill fetches as much of a gap as a reader has at its start and at its end.
func (c *child) fill(ctx context.Context, peer, address string, gap archive.Range) error {
	client, err := c.dial(peer, address)
	if err != nil {
		return err
	}
	defer client.Close()
	rest := gap
	for b, err := range client.Final(ctx, gap.First, gap.Last) {
		if err != nil {
			return cmp.Or(c.fillBackward(ctx, client, rest), err)
		}
		if err := c.keep(ctx, b); err != nil {
			return err
		}
		rest.First++
	}
	c.log.Info("fetched missing blocks", logkey.Peer, peer, "first", gap.First, "last", gap.Last)
	return nil
}

// fillBackward fetches the end of a gap whose first block a reader has not sent. Nothing tells where that reader's
// blocks begin, so it follows the parents of the gap's last block until one is missing. It fails only if it cannot keep
// a block.
func (c *child) fillBackward(ctx context.Context, client *firehose.Client, gap archive.Range) error {
	var b *block.Block
	for last, err := range client.Final(ctx, gap.Last, gap.Last) {
		if err == nil { // the caller reports why the gap remains
			b = last
		}
	}
	for b != nil {
		if err := c.keep(ctx, b); err != nil || b.Number() == gap.First {
			return err
		}
		b, _ = client.ByID(ctx, b.Parent) // the caller reports why the gap remains
	}
	return nil
}

// keep adds a block from another reader to the archive.
func (c *child) keep(ctx context.Context, b *block.Block) error {
	if err := c.archive.Fill(b); err != nil {
		return err
	}
	// The upload backlog is normally limited by stopping the node, but that does not stop blocks from peers.
	return c.archive.Throttle(ctx)
}

// askPeers asks other readers for a forked block that this reader never saw.
func (c *child) askPeers(ctx context.Context, id block.ID) (*block.Block, error) {
	var clients []*firehose.Client
	defer func() {
		for _, client := range clients {
			client.Close()
		}
	}()
	for peer, address := range c.job.Load().Peers {
		client, err := c.dial(peer, address)
		if err != nil {
			return nil, err
		}
		clients = append(clients, client)
	}
	return firehose.AskAll(ctx, clients, id)
}

// dial returns a new client each time, because requests are rare and certificates and addresses change.
func (c *child) dial(peer, address string) (*firehose.Client, error) {
	config, err := c.certificates.client(peer)
	if err != nil {
		return nil, err
	}
	return firehose.NewClient(firehose.ClientConfig{Address: address, TLS: config, Compress: true}), nil
}
