package public

import (
	"bytes"
	"container/list"
	"context"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	infoTTL       = 100 * time.Millisecond // a fifth of the block interval
	blockTTL      = 10 * time.Minute       // blocks never change, but nodeos decodes their actions with the current ABI
	maxEntrySize  = 1 << 20                // bytes; larger responses are not cached
	entryOverhead = 512                    // bytes of an entry besides the response
)

// blockPaths maps each endpoint that reads one block to the field that identifies the block.
var blockPaths = map[string]string{
	"/v1/chain/get_block":        "block_num_or_id",
	"/v1/chain/get_block_header": "block_num_or_id",
	"/v1/chain/get_raw_block":    "block_num_or_id",
	"/v1/chain/get_block_info":   "block_num",
}

// blockBody matches a request for one block, such as {"block_num_or_id":7}. Its groups are the field name, followed by
// three alternatives: a number, a quoted number or an id.
var blockBody = regexp.MustCompile(`^\s*\{\s*"([a-z_]+)"\s*:\s*(?:([1-9]\d*)|"([1-9]\d{0,9})"|"([0-9a-f]{64})")\s*\}\s*$`)

// cacheable returns the canonical body to send to the node, and how long the response may be cached (0 if uncacheable).
// JSON parsers may disagree about a non-canonical body, which would let one client poison the cache.
func cacheable(path string, body []byte, final uint32) (canonical string, ttl time.Duration) {
	if path == "/v1/chain/get_info" {
		if text := strings.TrimSpace(string(body[:min(len(body), 8)])); len(body) < 8 && (text == "" || text == "{}") {
			return "", infoTTL
		}
		return "", 0
	}
	field := blockPaths[path]
	if field == "" || len(body) > 256 {
		return "", 0
	}
	match := blockBody.FindStringSubmatch(string(body))
	if match == nil || match[1] != field {
		return "", 0
	}
	number := match[2] + match[3]
	id := match[4]
	base := 10
	if id != "" {
		// an id begins with the block's number
		number = id[:8]
		base = 16
	}
	n, err := strconv.ParseUint(number, base, 32)
	switch {
	case err != nil || uint32(n) > final:
		return "", 0
	case field == "block_num" && id != "":
		return "", 0
	case field == "block_num":
		return `{"block_num":` + number + `}`, blockTTL
	case id != "":
		return `{"block_num_or_id":"` + id + `"}`, blockTTL
	}
	return `{"block_num_or_id":"` + number + `"}`, blockTTL
}

type entry struct {
	response
	key   string
	until time.Time
}

func (e *entry) size() int64 { return int64(len(e.key) + len(e.body) + entryOverhead) }

// cache is an LRU cache with a limit in bytes.
type cache struct {
	mu      sync.Mutex
	limit   int64
	size    int64
	entries map[string]*list.Element
	order   list.List // most recently used first
}

// get returns an entry that has not expired, or nil.
func (c *cache) get(key string, now time.Time) *entry {
	c.mu.Lock()
	defer c.mu.Unlock()
	at, ok := c.entries[key]
	if !ok {
		return nil
	}
	e, _ := at.Value.(*entry)
	if now.After(e.until) {
		return nil
	}
	c.order.MoveToFront(at)
	return e
}

func (c *cache) put(e *entry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if old, ok := c.entries[e.key]; ok {
		c.drop(old)
	}
	if c.entries == nil {
		c.entries = map[string]*list.Element{}
	}
	c.entries[e.key] = c.order.PushFront(e)
	c.size += e.size()
	c.shrink()
}

func (c *cache) setLimit(bytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.limit = bytes
	c.shrink()
}

// shrink drops the least recently used entries. The caller holds the lock.
func (c *cache) shrink() {
	for c.size > c.limit {
		c.drop(c.order.Back())
	}
}

func (c *cache) drop(at *list.Element) {
	e, _ := c.order.Remove(at).(*entry)
	delete(c.entries, e.key)
	c.size -= e.size()
}

// fromCache serves a cacheable read, given its canonical body. Concurrent identical requests share one call to the
// node. A response that is too large to share goes to the first client; for the others, fromCache returns false.
func (s *Server) fromCache(ctx context.Context, q query, canonical string, ttl time.Duration) (response, bool) {
	key := q.path + canonical
	if e := s.cache.get(key, time.Now()); e != nil {
		s.outcomes.Add(outcomeCache, 1)
		return e.response, true
	}
	flight := key
	switch { // never share a call that may be waiting on the member that sent q
	case q.shed:
		flight = shedHeader + key
	case q.forwarded:
		flight = forwardedHeader + key
	}
	q.body = []byte(canonical)
	var own response // set only for the first client
	found, err, _ := s.flights.Do(flight, func() (_ any, err error) {
		own, err = s.fetch(context.WithoutCancel(ctx), q) // the first client may disconnect while others are waiting
		if err != nil || own.stream != nil {
			return nil, err
		}
		e := &entry{response: own, key: key, until: time.Now().Add(ttl)}
		if e.status == http.StatusOK {
			s.cache.put(e)
		}
		return e, nil
	})
	if err != nil {
		return s.fail(q, err), true
	}
	if e, _ := found.(*entry); e != nil {
		return e.response, true
	}
	return own, own.stream != nil
}

// fetch returns a node's response with its whole body, or as a stream if it is too large to cache.
func (s *Server) fetch(ctx context.Context, q query) (response, error) {
	resp, err := s.relay.send(ctx, q)
	if err != nil || resp.length > maxEntrySize {
		return resp, err
	}
	body := bytes.Clone(resp.body) // its buffer may be much larger
	if resp.stream != nil {
		if body, err = io.ReadAll(io.LimitReader(resp.stream, maxEntrySize+1)); err == nil && len(body) > maxEntrySize {
			// Hide WriteTo, which would give a slow client a single deadline for the whole buffer.
			resp.stream = struct{ io.Reader }{io.MultiReader(bytes.NewReader(body), resp.stream)}
			return resp, nil
		}
	}
	resp.close()
	return response{status: resp.status, contentType: resp.contentType, body: body}, q.cause(ctx, err)
}
