package publicapi

import (
	"bufio"
	"bytes"
	"io"
	"net/http"
	"testing"
)

func TestParseRequest(t *testing.T) {
	const head = "POST /v1/chain/get_info HTTP/1.1\r\nHost: a.b:1\r\n"
	for text, want := range map[string]bool{
		head + "\r\n": true,
		head + "Content-Length: 2\r\nConnection: keep-alive\r\n\r\n{}": true,
		head + "content-length: 2\r\n\r\n{":                            false,
		head + "Content-Length: 2\r\n\r\n{}x":                          false,
		head + "Content-Length: 2\r\nContent-Length: 2\r\n\r\n{}":      false,
		head + "Content-Length: +2\r\n\r\n{}":                          false,
		head + "Content-Length : 2\r\n\r\n{}":                          false,
		head + "\r\nx":                                                 false,
		head:                                                           false,
		head + "Host: b\r\n\r\n":                                       false,
		head + "Connection: close\r\n\r\n":                             false,
		head + "connection: Upgrade\r\n\r\n":                           false,
		head + "UPGRADE: h2c\r\n\r\n":                                  false,
		head + "transfer-encoding: identity\r\n\r\n":                   false,
		head + "Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n":           false,
		head + "Expect: 100-continue\r\n\r\n":                          false,
		head + forwarded + ": m2\r\n\r\n":                              false,
		head + " folded: x\r\n\r\n":                                    false,
		head + "X: a\nb\r\n\r\n":                                       false,
		"POST /v1/chain/get_info HTTP/1.1\r\n\r\n":                     false,
		"POST /v1/chain/get_info HTTP/1.0\r\nHost: a\r\n\r\n":          false,
		"POST /v1/chain/get_info?x HTTP/1.1\r\nHost: a\r\n\r\n":        false,
		"HEAD /v1/chain/get_info HTTP/1.1\r\nHost: a\r\n\r\n":          false,
	} {
		if q, plain := parseRequest([]byte(text)); plain != want || plain && q.path != "/v1/chain/get_info" {
			t.Errorf("%q: %v %q", text, plain, q.path)
		}
	}
}

func TestParseResponse(t *testing.T) {
	const head = "HTTP/1.1 200 OK\r\nServer: nodeos/v1.2.2\r\nContent-Type: application/json\r\n"
	for text, want := range map[string]bool{
		head + "Content-Length: 2\r\n\r\n":                               true,
		head + "Content-Length: 2\r\n":                                   false,
		head + "\r\n":                                                    false,
		head + "Connection: close\r\nContent-Length: 2\r\n\r\n":          false,
		head + "Content-Length: 2\r\nTransfer-Encoding: chunked\r\n\r\n": false,
		"HTTP/1.0 200 OK\r\nContent-Length: 2\r\n\r\n":                   false,
		"HTTP/1.1 100 Continue\r\nContent-Length: 2\r\n\r\n":             false,
		"HTTP/1.1 304 Not Modified\r\nContent-Length: 2\r\n\r\n":         false,
	} {
		status, h, size, plain := parseResponse([]byte(text + "{}"))
		if plain != want || plain && (status != http.StatusOK || h.length != 2 || string(h.kind) != jsonType || size != len(text)) {
			t.Errorf("%q: %d %+v %d %v", text, status, h, size, plain)
		}
	}
}

// FuzzPlain checks that net/http reads every plain message the same way.
func FuzzPlain(f *testing.F) {
	f.Add([]byte(getAccount))
	f.Add([]byte("GET /v1/chain/get_info HTTP/1.1\r\nhost: a:1 \r\nConnection: Keep-Alive\r\n\r\n"))
	f.Add([]byte("HTTP/1.1 500 Internal Server Error\r\nContent-Type: application/json\r\nContent-Length: 2\r\n\r\n{}"))
	f.Fuzz(func(t *testing.T, text []byte) {
		in := bufio.NewReader(bytes.NewReader(text))
		if q, plain := parseRequest(text); plain {
			req, err := http.ReadRequest(in)
			if err != nil {
				t.Fatalf("%q: %v", text, err)
			}
			body, err := io.ReadAll(req.Body)
			if rest, _ := io.ReadAll(in); err != nil || len(rest) > 0 || req.Close || req.URL.Path != q.path || !bytes.Equal(body, q.body) {
				t.Errorf("%q: got %+v; net/http: %+v, %q, %v", text, q, req, body, err)
			}
		}
		if status, h, size, plain := parseResponse(text); plain {
			resp, err := http.ReadResponse(in, nil)
			if err != nil {
				t.Fatalf("%q: %v", text, err)
			}
			rest, _ := io.ReadAll(in)
			if resp.Close || resp.StatusCode != status || resp.ContentLength != int64(h.length) || resp.Header.Get("Content-Type") != string(h.kind) ||
				len(rest) != len(text)-size {
				t.Errorf("%q: got %d %+v %d; net/http: %+v", text, status, h, size, resp)
			}
		}
	})
}
