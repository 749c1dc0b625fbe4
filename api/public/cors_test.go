package public

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"
)

func TestEveryAnswerHasTheCORSHeaders(t *testing.T) {
	w := newWorld(t)
	w.set(Settings{Origin: "null", Headers: "*", Credentials: true, MaxAge: time.Minute, Connections: 9, Timeout: time.Minute})
	w.sync()
	for _, method := range []string{http.MethodOptions, http.MethodGet, http.MethodPost} {
		_, _, header := w.ask(method, "/v1/chain/get_info", "")
		for name, want := range map[string]string{
			"Allow-Origin": "null", "Allow-Headers": "*", "Allow-Credentials": "true", "Max-Age": "60",
		} {
			if got := header.Get("Access-Control-" + name); got != want {
				t.Errorf("%s: %s is %q, want %q", method, name, got, want)
			}
		}
	}
}

func TestSupportedAPIsAreThoseThatPass(t *testing.T) {
	w := newWorld(t)
	w.sync()
	w.node.answers(func(rw http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(rw, `{"apis":["/v1/producer/pause","/v1/chain/get_info","/v1/trace_api/get_block"]}`)
	})
	w.expect(http.StatusOK, `{"apis":["/v1/chain/get_info"]}`, http.MethodGet, supportedPath, "")
}

func TestMaxBody(t *testing.T) {
	w := newWorld(t)
	w.set(Settings{MaxBody: 2 * defaultMaxBody, Connections: 9, Timeout: time.Minute})
	w.sync()
	const path = "/v1/chain/send_transaction"
	w.expect(http.StatusOK, path, http.MethodPost, path, strings.Repeat("x", 2*defaultMaxBody))
	w.expect(http.StatusRequestEntityTooLarge, "larger", http.MethodPost, path, strings.Repeat("x", 2*defaultMaxBody+1))
}
