package box

import (
	"context"
	"net/http"
	"time"

	"roundtable/api/client"
	"roundtable/api/wire"
)

// Fields are a JSON object. Only test/public still uses it.
type Fields map[string]any

// Done is Complete for an untyped request.
func (b *Box) Done(path string, body Fields, limit time.Duration) {
	b.Complete(func(ctx context.Context, c *client.Client, key client.Option) (s wire.Started, err error) {
		r, err := c.Do(ctx, http.MethodPost, path, body, key)
		if err == nil {
			err = r.Decode(&s)
		}
		return s, err
	}, limit)
}
