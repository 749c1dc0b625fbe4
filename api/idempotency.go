package api

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"unicode"
)

const maxKeyLength = 100

// idempotencyKey derives the log entry's key from the client's Idempotency-Key, or returns "" if there is none. It
// hashes the client and the whole request, so that a different request with the same key is not taken for a retry, and
// so that a client's key cannot collide with another client's or a controller's.
func (r *Request) idempotencyKey(body any) (string, error) {
	const hint = "send one key, such as a UUID"
	given := r.Header.Values("Idempotency-Key")
	switch {
	case len(given) == 0 || (len(given) == 1 && given[0] == ""):
		return "", nil
	case len(given) > 1:
		return "", badInput(hint, "the request has %d Idempotency-Key headers", len(given))
	case len(given[0]) > maxKeyLength:
		return "", badInput(hint, "the Idempotency-Key has %d characters; the limit is %d", len(given[0]), maxKeyLength)
	case strings.ContainsFunc(given[0], func(c rune) bool { return c > unicode.MaxASCII || !unicode.IsPrint(c) }):
		return "", badInput(hint, "the Idempotency-Key has characters that are not printable ASCII")
	}
	text, err := json.Marshal([]any{r.client.Actor, r.Method, r.URL.Path, given[0], withoutOmitEmpty(body)})
	if err != nil {
		return "", err
	}
	sum := sha256.Sum256(text)
	return "http-" + hex.EncodeToString(sum[:20]), nil
}

// withoutOmitEmpty makes a struct marshal with all its fields. Members of every version must derive the same key from a
// request, or a client that retries on another member during an upgrade would have it executed twice.
func withoutOmitEmpty(body any) any {
	v := reflect.ValueOf(body)
	if v.Kind() != reflect.Struct {
		return body
	}
	fields := slices.Collect(v.Type().Fields())
	for i, f := range fields {
		fields[i].Tag = reflect.StructTag(strings.Replace(string(f.Tag), ",omitempty", "", 1))
	}
	return v.Convert(reflect.StructOf(fields)).Interface()
}

// resultCache provides idempotency for changes that are not raft entries, such as a leadership transfer. It is in
// memory only, and drops half its entries when full.
type resultCache[T any] struct {
	mu      sync.Mutex
	results map[string]*cachedResult[T]
}

type cachedResult[T any] struct {
	done  chan struct{}
	value T
	err   error
}

const maxCachedResults = 256

// once calls do, or returns the result of the first call with the same key. Failures and empty keys are not cached.
func (c *resultCache[T]) once(ctx context.Context, key string, do func() (T, error)) (T, error) {
	if key == "" {
		return do()
	}
	c.mu.Lock()
	result, repeated := c.results[key]
	if !repeated {
		if len(c.results) >= maxCachedResults {
			n := 0
			maps.DeleteFunc(c.results, func(string, *cachedResult[T]) bool { n++; return n%2 == 0 })
		}
		if c.results == nil {
			c.results = map[string]*cachedResult[T]{}
		}
		result = &cachedResult[T]{done: make(chan struct{})}
		c.results[key] = result
	}
	c.mu.Unlock()
	if repeated {
		select {
		case <-result.done:
			return result.value, result.err
		case <-ctx.Done():
			var none T
			return none, ctx.Err()
		}
	}
	result.value, result.err = do()
	close(result.done)
	if result.err != nil {
		c.mu.Lock()
		delete(c.results, key)
		c.mu.Unlock()
	}
	return result.value, result.err
}
