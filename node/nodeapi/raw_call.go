package nodeapi

import "context"

// Call sends an idempotent request that has no dedicated method, and decodes the response into out.
func (c *Client) Call(ctx context.Context, path string, in, out any) error {
	return c.read(ctx, path, in, out)
}
