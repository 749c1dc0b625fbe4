package client

import (
	"context"
	"maps"
	"net/http"
	"net/url"
)

func call[T any](ctx context.Context, c *Client, method, path string, body any, opts []Option) (T, error) {
	var result, zero T
	resp, err := c.Do(ctx, method, path, body, opts...)
	if err == nil {
		err = resp.Decode(&result)
	}
	if err != nil {
		return zero, err
	}
	return result, nil
}

func get[T any](ctx context.Context, c *Client, path string, opts []Option) (T, error) {
	return call[T](ctx, c, http.MethodGet, path, nil, opts)
}

// withQuery appends the nonempty parameters to path.
func withQuery(path string, query url.Values) string {
	maps.DeleteFunc(query, func(_ string, values []string) bool { return values[0] == "" })
	if len(query) == 0 {
		return path
	}
	return path + "?" + query.Encode()
}
