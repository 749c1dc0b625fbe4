package publicapi

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"
)

const (
	jsonType    = "application/json"
	smallAnswer = 256 << 10 // bytes; up to this size a response is buffered, so that another member can be asked if it breaks off
	writeGrace  = time.Second
)

// query is all that is kept of a client's request. nodeos accepts any method and ignores headers.
type query struct {
	path      string
	body      []byte
	read      bool // it changes nothing, so it may be repeated
	forwarded bool // it comes from another member
	deadline  time.Time
}

// expired returns why the client no longer waits, or nil.
func (q query) expired(ctx context.Context) error {
	if err := ctx.Err(); err != nil || time.Now().Before(q.deadline) {
		return err
	}
	return context.DeadlineExceeded
}

// writeDeadline returns until when the client may read its answer, which occupies memory or a place at the node
// meanwhile. An answer that came at the query's deadline, such as a timeout, gets a moment more.
func (q query) writeDeadline() time.Time { return q.deadline.Add(writeGrace) }

// cause replaces an I/O error with the timeout or cancellation behind it, if any.
func (q query) cause(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	return cmp.Or(q.expired(ctx), err)
}

// answer is a response from a node, the cache or this package. The receiver must call close.
type answer struct {
	status int
	kind   string // Content-Type
	closed bool   // no node is ready
	body   []byte

	// A large response, or one of unknown length, has a stream instead of a body.
	stream   io.Reader
	length   int64 // of the stream; -1: unknown
	releases []func()
}

// answerOf reads a small response and streams any other. The caller closes resp.Body.
func answerOf(resp *http.Response) (answer, error) {
	if !hasBody(resp.StatusCode) {
		return answer{}, fmt.Errorf("unexpected status %d", resp.StatusCode)
	}
	a := answer{status: resp.StatusCode, kind: resp.Header.Get("Content-Type"), closed: resp.Header.Get(forwarded) != ""}
	if resp.ContentLength < 0 || resp.ContentLength > smallAnswer {
		a.stream, a.length = resp.Body, resp.ContentLength
		return a, nil
	}
	a.body = make([]byte, resp.ContentLength)
	_, err := io.ReadFull(resp.Body, a.body)
	return a, err
}

// afterward calls release when the source of the answer is no longer needed: now, or when its stream is closed.
func (a *answer) afterward(release func()) {
	if a.stream == nil {
		release()
		return
	}
	a.releases = append(a.releases, release)
}

func (a *answer) close() {
	for _, release := range a.releases {
		release()
	}
}

// headers calls add for each header of the response.
func (a *answer) headers(add func(name, value string)) {
	if a.kind != "" {
		add("Content-Type", a.kind)
	}
	if a.stream == nil {
		add("Content-Length", strconv.Itoa(len(a.body)))
	} else if a.length >= 0 {
		add("Content-Length", strconv.FormatInt(a.length, 10))
	}
	if a.closed {
		add(forwarded, "closed")
		add("Retry-After", "1")
	}
}

// write sends the answer through net/http and closes it.
func (a answer) write(w http.ResponseWriter) {
	defer a.close()
	a.headers(w.Header().Set)
	w.WriteHeader(a.status)
	if a.stream == nil {
		_, _ = w.Write(a.body)
	} else if _, err := io.Copy(w, a.stream); err != nil {
		panic(http.ErrAbortHandler) // the client must not mistake a part for the whole
	}
}

// answer gets the response to a query from the cache or a node.
func (s *Server) answer(ctx context.Context, q query, set *rules) answer {
	if canonical, ttl := keep(q.path, q.body, s.final.Load()); ttl > 0 && set.Cache > 0 && s.Closed() == "" {
		if a, ok := s.fromCache(ctx, q, canonical, ttl); ok {
			return a
		}
	}
	a, err := s.relay.ask(ctx, q)
	if err != nil {
		return s.fail(q, err)
	}
	if q.path == supportedPath {
		return s.supported(a, set.paths)
	}
	return a
}
