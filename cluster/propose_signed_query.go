package cluster

import (
	"context"
	"errors"

	"roundtable/chain"
)

// Gossip reports of signed blocks are not authenticated. Where it matters, the member is asked over an authenticated
// stream.

// Signs sets the function that answers other members' queries about signed blocks. Without it the answer is empty.
func (c *Cluster) Signs(blocks func(chain.Slot) []chain.Block) { c.forwarding.signs.Store(&blocks) }

// Signed asks a member which blocks it reported as signed for a slot; a member remembers its last 64 blocks. An error
// means that the member is unreachable, or runs a version that does not support the query.
func (c *Cluster) Signed(ctx context.Context, member string, slot chain.Slot) ([]chain.Block, error) {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	if _, ok := c.server(member); !ok || c.banned(member) {
		return nil, ErrUnknownMember
	}
	resp, err := c.call(ctx, member, request{Op: opSigned, Slot: slot})
	if err == nil && resp.Code != "" {
		err = errors.New(resp.Text)
	}
	return resp.Blocks, err
}

func (f *forwarding) signed(slot chain.Slot) []chain.Block {
	if blocks := f.signs.Load(); blocks != nil {
		return (*blocks)(slot)
	}
	return nil
}
