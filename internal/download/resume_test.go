package download

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"sync/atomic"
	"testing"
	"time"
)

func TestAResumedDownloadIsOneWholeFile(t *testing.T) {
	for name, later := range map[string]struct {
		etag, content string
		mostBytes     int // in one range
	}{
		"the server ignores If-Range": {`"2"`, "ABCDEFGHIJ", 10},
		"the server shortens a range": {`"1"`, "abcdefghij", 3},
	} {
		t.Run(name, func(t *testing.T) {
			var requests atomic.Int32
			begun := make(chan struct{}, 1)
			s, transport := serve(t, func(w http.ResponseWriter, r *http.Request) {
				if requests.Add(1) == 1 {
					w.Header().Set("ETag", `"1"`)
					_, _ = io.WriteString(w, "abcd")
					_ = http.NewResponseController(w).Flush()
					<-begun
					panic(http.ErrAbortHandler)
				}
				w.Header().Set("ETag", later.etag)
				body := later.content
				var from int
				if _, err := fmt.Sscanf(r.Header.Get("Range"), "bytes=%d-", &from); err == nil {
					end := min(from+later.mostBytes, len(body))
					w.Header().Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", from, end-1, len(body)))
					w.WriteHeader(http.StatusPartialContent)
					body = body[from:end]
				}
				_, _ = io.WriteString(w, body)
			})
			noPause := func(context.Context, time.Duration) error { return nil }
			c := New(Config{Transport: transport, Retries: 2, Stall: time.Minute, Pause: noPause})
			defer c.Close()
			f := file(t, s.URL)
			f.Report = func(int64, int64, string) {
				select {
				case begun <- struct{}{}:
				default:
				}
			}
			path, _, err := c.Fetch(t.Context(), f)
			if err != nil {
				t.Fatal(err)
			}
			if got, err := os.ReadFile(path); err != nil || string(got) != later.content {
				t.Errorf("got %q, %v; want %q", got, err, later.content)
			}
		})
	}
}
