package download

import (
	"net/http"
	"time"
)

// Pinged returns a copy of base that detects a dead HTTP/2 connection within half of timeout. Canceling an HTTP/2
// request leaves its connection open, so without pings every retry would reuse the dead connection. A nil base means
// http.DefaultTransport.
func Pinged(base *http.Transport, timeout time.Duration) *http.Transport {
	if base == nil {
		base = http.DefaultTransport.(*http.Transport) //nolint:forcetypeassert // nobody replaces it
	}
	t := base.Clone()
	t.HTTP2 = &http.HTTP2Config{SendPingTimeout: timeout / 4, PingTimeout: timeout / 4}
	return t
}
