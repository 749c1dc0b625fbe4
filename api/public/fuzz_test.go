package public

import (
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
)

// FuzzRequest sends any text to the port, with any path added to the list, and looks at what gets to the node.
func FuzzRequest(f *testing.F) {
	for _, line := range []string{
		"GET /v1/chain/get_info HTTP/1.1",
		"POST /v1/producer/pause HTTP/1.0",
		"GET http://x/v1/chain/../net/status HTTP/1.1",
		"GET //v1/db_size/get HTTP/1.1",
		"GET /v1%2fproducer%2Fpause?x HTTP/1.1",
		"OPTIONS * HTTP/1.1",
		"GET /v1/trace_api/get_block HTTP/1.1",
		"POST /v1/chain/get_info;/v1/producer/pause HTTP/1.1",
		"GET\t/v1/producer/pause\tHTTP/1.1",
		"GET /v1/chain/get_info HTTP/1.1\nGET /v1/producer/pause HTTP/1.1",
		"POST /V1/Producer/Pause HTTP/1.1",
	} {
		f.Add(line+"\r\nHost: x\r\n\r\n", "/v1/trace_api/get_block")
		f.Add(line+"\r\nHost: x\r\nContent-Length: 2\r\nRoundtable-Forwarded: m2\r\n\r\n{}", "/v1/producer/pause")
		f.Add(line+"\r\nHost: x\r\nHost: /v1/producer/pause\r\nTransfer-Encoding: chunked\r\n\r\n2;a=b\r\n{}\r\n0\r\nX: y\r\n\r\n", "/v1/net/connect")
	}
	const pause = "POST /v1/producer/pause HTTP/1.1\r\nHost: x\r\n\r\n"
	f.Add("POST /v1/chain/get_block HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\nContent-Length: 47\r\n\r\n"+pause, "")
	f.Add("POST /v1/chain/get_block HTTP/1.1\r\nHost: x\r\nContent-Length: 47\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n"+pause, "")
	f.Add("POST /v1/chain/get_block HTTP/1.1\r\nHost: x\r\nContent-Length: 47\r\n\r\n"+pause, "")

	w := newWorld(f)
	w.sync()
	wrong := make(chan string, 10)
	w.node.answers(func(rw http.ResponseWriter, r *http.Request) {
		for name := range r.Header {
			if !slices.Contains([]string{"Content-Type", "Content-Length", "User-Agent"}, name) {
				wrong <- name
			}
		}
		_, _ = io.WriteString(rw, "{}")
	})
	f.Fuzz(func(t *testing.T, text, more string) {
		set := w.settings.Load()
		set.Paths, set.Cache = []string{more}, 1<<20
		w.settings.Store(set)
		w.configure(set)
		conn, err := net.Dial("tcp", w.addr)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(200 * time.Millisecond)) // for text that is not whole
		_, _ = io.WriteString(conn, text+"GET /v1/chain/get_info HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")
		_, _ = io.Copy(io.Discard, conn)
		for _, asked := range w.node.taken() {
			method, rest, _ := strings.Cut(asked, " ")
			path, _, _ := strings.Cut(rest, " ")
			if method != http.MethodPost || !slices.Contains(readPaths, path) && !slices.Contains(writePaths, path) &&
				(path != more || CheckPath(more) != nil) {
				t.Errorf("the node was asked %q", asked)
			}
			for _, part := range privateAPIs {
				if strings.Contains(strings.ToLower(path), "/"+part+"/") {
					t.Errorf("%s got through", path)
				}
			}
		}
		select {
		case name := <-wrong:
			t.Errorf("the node got the header %s", name)
		default:
		}
	})
}
