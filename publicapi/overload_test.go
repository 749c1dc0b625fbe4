package publicapi

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"testing"
	"time"
)

// stall opens a connection, sends the requests one after the other, and never reads the last answer.
func (w *world) stall(paths ...string) {
	w.Helper()
	conn, err := net.Dial("tcp", w.addr)
	if err != nil {
		w.Fatal(err)
	}
	w.Cleanup(func() { conn.Close() })
	for i, path := range paths {
		fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: a\r\n\r\n", path)
		if i < len(paths)-1 {
			if _, err := conn.Read(make([]byte, 4096)); err != nil {
				w.Fatal(err)
			}
		}
	}
}

// answerHuge answers get_table_rows with more than a socket buffers.
func answerHuge() http.HandlerFunc {
	huge := bytes.Repeat([]byte{'x'}, 16<<20)
	return func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v1/chain/get_table_rows" {
			_, _ = io.WriteString(w, "{}")
			return
		}
		w.Header().Set("Content-Length", strconv.Itoa(len(huge)))
		_, _ = w.Write(huge)
	}
}

func TestClientsThatStopReading(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for timeouts")
	}
	for name, requests := range map[string][]string{
		"new connections":    {"/v1/chain/get_table_rows"},
		"reused connections": {"/v1/chain/get_abi", "/v1/chain/get_table_rows"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			w.set(Settings{Connections: 100, Timeout: 5 * time.Second})
			w.sync()
			w.node.answers(answerHuge())
			for range cap(w.relay.places) {
				w.stall(requests...)
			}
			w.until("the health check fails", func() bool {
				code, _, _ := w.ask(http.MethodGet, HealthPath, "")
				return code == http.StatusServiceUnavailable
			})
			w.until("all places are free again", func() bool { return len(w.relay.places) == 0 })
			w.expect(http.StatusOK, "ok", http.MethodGet, HealthPath, "")
			w.expect(http.StatusOK, "{}", http.MethodGet, "/v1/chain/get_info", "")
		})
	}
}

func TestAProducingNodeIsSpared(t *testing.T) {
	w, standby := newWorld(t), newWorld(t)
	w.sync()
	standby.sync()
	w.members.Store([]string{standby.addr})
	const read, write = "/v1/chain/get_abi", "/v1/chain/send_transaction"
	w.expect(http.StatusOK, w.node.addr(), http.MethodPost, read, "{}")
	w.producing.Store(true)
	w.expect(http.StatusOK, standby.node.addr(), http.MethodPost, read, "{}")
	w.expect(http.StatusOK, standby.node.addr(), http.MethodPost, write, "{}")
	w.expect(http.StatusOK, w.node.addr(), http.MethodPost, read, "{}", forwarded, "m3")
	standby.stopped.Store(true)
	w.expect(http.StatusOK, w.node.addr(), http.MethodPost, write, "{}")
	standby.end()
	w.expect(http.StatusOK, w.node.addr(), http.MethodPost, read, "{}")
}
