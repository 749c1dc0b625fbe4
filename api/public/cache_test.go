package public

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

func TestCacheable(t *testing.T) {
	id := "0000000a" + strings.Repeat("b", 56)
	later := "0000000b" + strings.Repeat("b", 56)
	for _, c := range []struct{ path, body, canonical string }{
		{"get_block", `{"block_num_or_id":10}`, `{"block_num_or_id":"10"}`},
		{"get_block", ` { "block_num_or_id" : "10" } `, `{"block_num_or_id":"10"}`},
		{"get_raw_block", `{"block_num_or_id":"` + id + `"}`, `{"block_num_or_id":"` + id + `"}`},
		{"get_block_info", `{"block_num":"9"}`, `{"block_num":9}`},
		{"get_block", `{"block_num_or_id":11}`, ""},
		{"get_block", `{"block_num_or_id":"` + later + `"}`, ""},
		{"get_block", `{"block_num_or_id":4294967297}`, ""},
		{"get_block", `{"block_num_or_id":1,"block_num_or_id":2}`, ""},
		{"get_block", `{"block_num_or_id":"1}`, ""},
		{"get_block", `{"block_num_or_id":01}`, ""},
		{"get_block", `{"block_num_or_id":1}}`, ""},
		{"get_block", `{"block_num":1}`, ""},
		{"get_block", ``, ""},
		{"get_block_info", `{"block_num":"` + id + `"}`, ""},
		{"get_account", `{"block_num_or_id":1}`, ""},
		{"send_transaction", `{}`, ""},
	} {
		got, ttl := cacheable("/v1/chain/"+c.path, []byte(c.body), 10)
		if got != c.canonical || (ttl != 0) != (c.canonical != "") {
			t.Errorf("%s %s: %q for %s, want %q", c.path, c.body, got, ttl, c.canonical)
		}
	}
	for body, want := range map[string]time.Duration{"": infoTTL, "{}": infoTTL, `{"a":1}`: 0, `{"abcdefgh":1}`: 0} {
		if _, ttl := cacheable("/v1/chain/get_info", []byte(body), 10); ttl != want {
			t.Errorf("get_info %q: %s, want %s", body, ttl, want)
		}
	}
}

func TestCacheIsBounded(t *testing.T) {
	now := time.Now()
	c := new(cache)
	c.setLimit(10 * (1000 + entryOverhead + 2))
	put := func(key string) {
		c.put(&entry{key: key, response: response{body: make([]byte, 1000)}, until: now.Add(time.Second)})
	}
	for i := range 10 {
		put(fmt.Sprintf("%02d", i))
	}
	if c.get("00", now) == nil {
		t.Fatal("the first is gone before the limit")
	}
	put("10")
	put("10")
	if c.get("01", now) != nil || c.get("00", now) == nil || c.get("10", now) == nil || len(c.entries) != 10 || c.order.Len() != 10 || c.size != c.limit {
		t.Errorf("%d entries of %d bytes; the one used longest ago must be gone", len(c.entries), c.size)
	}
	if c.get("00", now.Add(2*time.Second)) != nil {
		t.Error("an old answer counts")
	}
	if c.setLimit(0); c.size != 0 || len(c.entries) != 0 {
		t.Errorf("%d bytes are left", c.size)
	}
}

// TestOneFlight: of many equal reads at a time one gets to the node, and errors are not kept.
func TestOneFlight(t *testing.T) {
	w := newWorld(t)
	w.sync()
	w.set(Settings{Connections: 100, Timeout: 9 * time.Second, Cache: 1 << 24})
	const clients = 20
	var waiting sync.WaitGroup
	w.node.answers(func(rw http.ResponseWriter, _ *http.Request) {
		time.Sleep(50 * time.Millisecond) // for the others to come; those that do not, find the answer
		rw.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(rw, "the block")
	})
	for range clients {
		waiting.Go(func() {
			code, text, header := w.ask(http.MethodPost, "/v1/chain/get_block", `{"block_num_or_id":7}`)
			if code != http.StatusOK || text != "the block" || header.Get("Content-Type") != "application/json" {
				t.Errorf("%d %s %v", code, text, header)
			}
		})
	}
	waiting.Wait()
	if asked := w.node.taken(); len(asked) != 1 {
		t.Errorf("the node was asked %d times", len(asked))
	}
	w.expect(http.StatusOK, "the block", http.MethodPost, "/v1/chain/get_block", `{"block_num_or_id": "7"}`)
	if asked := w.node.taken(); len(asked) != 0 {
		t.Errorf("the node was asked again: %q", asked)
	}
	w.node.answers(func(rw http.ResponseWriter, _ *http.Request) { http.Error(rw, "Unknown block", http.StatusBadRequest) })
	for range 2 {
		w.expect(http.StatusBadRequest, "Unknown block", http.MethodPost, "/v1/chain/get_block", `{"block_num_or_id":8}`)
	}
	if asked := w.node.taken(); len(asked) != 2 {
		t.Errorf("an error was kept: the node was asked %q", asked)
	}
	large := strings.Repeat("x", maxEntrySize+1)
	w.node.answers(func(rw http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(rw, large) })
	w.expect(http.StatusOK, large, http.MethodPost, "/v1/chain/get_block", `{"block_num_or_id":9}`)
}

func TestLargeResponseIsFetchedOnce(t *testing.T) {
	w := newWorld(t)
	w.sync()
	w.set(Settings{Connections: 100, Timeout: 9 * time.Second, Cache: 1 << 24})
	large := strings.Repeat("0123456789", maxEntrySize/5)
	for _, withLength := range []bool{true, false} {
		w.node.answers(func(rw http.ResponseWriter, _ *http.Request) {
			if withLength {
				rw.Header().Set("Content-Length", strconv.Itoa(len(large)))
			}
			_, _ = io.WriteString(rw, large)
		})
		for _, clients := range []int{1, 12} {
			var all sync.WaitGroup
			for range clients {
				all.Go(func() {
					_, got, _ := w.ask(http.MethodPost, "/v1/chain/get_block", `{"block_num_or_id":9}`)
					if got != large {
						t.Errorf("got %d bytes, want the node's %d", len(got), len(large))
					}
				})
			}
			all.Wait()
			if got := len(w.node.taken()); got != clients {
				t.Errorf("with length %t: the node got %d requests, want %d", withLength, got, clients)
			}
			w.until("the node is released", func() bool { return !w.Busy() })
		}
	}
}
