package node

import "context"

// Call sends a request that has no method here and is safe to repeat, and decodes the answer into out.
func (c *Client) Call(ctx context.Context, path string, in, out any) error {
	return c.read(ctx, path, in, out)
}
