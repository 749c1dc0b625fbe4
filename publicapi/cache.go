package publicapi

import (
	"bytes"
	"container/list"
	"context"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	infoTime  = 100 * time.Millisecond // a fifth of the time between two blocks
	blockTime = 10 * time.Minute       // blocks stay as they are, but nodeos shows the data of their actions as the contract's present ABI has it
	maxEntry  = 1 << 20                // bytes of an answer; larger ones are not kept
	overhead  = 512                    // bytes that an entry takes beside the answer
)

// blockPaths are the reads of one block, with the field that names it.
var blockPaths = map[string]string{
	"/v1/chain/get_block":        "block_num_or_id",
	"/v1/chain/get_block_header": "block_num_or_id",
	"/v1/chain/get_raw_block":    "block_num_or_id",
	"/v1/chain/get_block_info":   "block_num",
}

// blockBody takes the body of a read of one block apart, such as {"block_num_or_id":7}: an object with one field, whose value is a number that may be
// quoted, or an id.
func blockBody(body []byte) (field, number, id string, ok bool) {
	const space = " \t\n\f\r"
	after := func(mark string) {
		if body = bytes.TrimLeft(body, space); ok {
			body, ok = bytes.CutPrefix(body, []byte(mark))
		}
	}
	word := func(letters func(byte) bool) string {
		n := 0
		for n < len(body) && letters(body[n]) {
			n++
		}
		defer func() { body = body[n:] }()
		return string(body[:n])
	}
	ok = true
	after("{")
	after(`"`)
	field = word(func(c byte) bool { return c >= 'a' && c <= 'z' || c == '_' })
	var quoted bool
	if body, quoted = bytes.CutPrefix(body, []byte(`"`)); !quoted || field == "" {
		return "", "", "", false
	}
	after(":")
	body = bytes.TrimLeft(body, space)
	body, quoted = bytes.CutPrefix(body, []byte(`"`))
	value := word(func(c byte) bool { return c >= '0' && c <= '9' || c >= 'a' && c <= 'f' })
	if quoted {
		var closed bool
		body, closed = bytes.CutPrefix(body, []byte(`"`))
		ok = ok && closed
	}
	after("}")
	if len(bytes.TrimLeft(body, space)) > 0 || !ok {
		return "", "", "", false
	}
	if quoted && len(value) == 64 {
		return field, "", value, true
	}
	return field, value, "", value != "" && len(value) <= 10 && value[0] != '0' && strings.Trim(value, "0123456789") == ""
}

// keep returns for how long the answer to a request may be kept, 0 for not at all, and the body in the one spelling that the node is asked with:
// two readers of JSON may differ on others, and one client's answer would be another's.
func keep(path string, body []byte, final uint32) (canonical string, ttl time.Duration) {
	if path == "/v1/chain/get_info" {
		if text := strings.TrimSpace(string(body[:min(len(body), 8)])); len(body) < 8 && (text == "" || text == "{}") {
			return "", infoTime
		}
		return "", 0
	}
	field := blockPaths[path]
	if field == "" || len(body) > 256 {
		return "", 0
	}
	name, number, id, ok := blockBody(body)
	if !ok || name != field {
		return "", 0
	}
	base := 10
	if id != "" {
		number, base = id[:8], 16 // an id begins with the block's number
	}
	n, err := strconv.ParseUint(number, base, 32)
	switch {
	case err != nil || uint32(n) > final:
		return "", 0
	case field == "block_num" && id != "":
		return "", 0
	case field == "block_num":
		return `{"block_num":` + number + `}`, blockTime
	case id != "":
		return `{"block_num_or_id":"` + id + `"}`, blockTime
	}
	return `{"block_num_or_id":"` + number + `"}`, blockTime
}

// entry is a kept answer.
type entry struct {
	answer
	key   string
	until time.Time
}

func (e *entry) size() int64 { return int64(len(e.key) + len(e.body) + overhead) }

// cache keeps the answers used last, up to a limit in bytes.
type cache struct {
	mu      sync.Mutex
	limit   int64
	size    int64
	entries map[string]*list.Element
	order   list.List // the one used last in front
}

// get returns an answer that still counts; nil: there is none.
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

// bound sets the limit.
func (c *cache) bound(bytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.limit = bytes
	c.shrink()
}

// shrink drops the answers that were not used for longest. The caller holds the lock.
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

// fromCache answers a cacheable read, given its canonical body. Of concurrent equal requests, one reaches the node. It returns false if the
// response is too large to share.
func (s *Server) fromCache(ctx context.Context, q query, canonical string, ttl time.Duration) (answer, bool) {
	key := q.path + canonical
	if e := s.cache.get(key, time.Now()); e != nil {
		s.outcomes.Add(byCache, 1)
		return e.answer, true
	}
	flight := key
	if q.forwarded {
		flight = forwarded + key // it must not wait for an answer that comes from the member that asks
	}
	q.body = []byte(canonical)
	found, err, _ := s.flights.Do(flight, func() (any, error) {
		e, err := s.fetch(context.WithoutCancel(ctx), q) // the first client may leave while the others still wait
		if e != nil && e.status == http.StatusOK {
			e.key, e.until = key, time.Now().Add(ttl)
			s.cache.put(e)
		}
		return e, err
	})
	if err != nil {
		return s.fail(q, err), true
	}
	if e, _ := found.(*entry); e != nil {
		return e.answer, true
	}
	return answer{}, false
}

// fetch reads a node's whole response. It returns nil if that is too large.
func (s *Server) fetch(ctx context.Context, q query) (*entry, error) {
	a, err := s.relay.ask(ctx, q)
	if err != nil {
		return nil, err
	}
	defer a.close()
	if a.stream != nil {
		if a.body, err = io.ReadAll(io.LimitReader(a.stream, maxEntry+1)); err != nil || len(a.body) > maxEntry {
			return nil, q.cause(ctx, err)
		}
	}
	return &entry{answer: answer{status: a.status, kind: a.kind, body: a.body}}, nil
}
