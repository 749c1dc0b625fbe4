package public

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"time"
)

const (
	jsonType = "application/json"
	// maxBufferedResponse is the size up to which a response is buffered, so that another member can take over if it is
	// truncated.
	maxBufferedResponse = 256 << 10
	streamBufferSize    = 32 << 10
	// writeGrace lets a client read a response that was generated at the deadline, such as a timeout.
	writeGrace = time.Second
	// writeStallTimeout is how long a client may go without reading, regardless of the deadline.
	writeStallTimeout = 10 * time.Second
)

// query holds the parts of a request that matter: nodeos accepts any method and ignores headers.
type query struct {
	path      string
	body      []byte
	read      bool // it changes nothing, so it may be repeated
	forwarded bool // it claims to come from another member
	shed      bool // a producing member has passed it on
	deadline  time.Time
}

// retryOption finds the option without parsing a body of megabytes. No text in a JSON string matches it.
var retryOption = regexp.MustCompile(`"retry_trx"\s*:\s*true`)

// waitsForFinality reports whether the query asks nodeos to retry a transaction, and to answer only once it is final.
func (q query) waitsForFinality() bool { return q.path == retryPath && retryOption.Match(q.body) }

// expired returns why the client is no longer waiting, or nil.
func (q query) expired(ctx context.Context) error {
	if err := ctx.Err(); err != nil || time.Now().Before(q.deadline) {
		return err
	}
	return context.DeadlineExceeded
}

// cause replaces an I/O error with the timeout or cancellation behind it, if any.
func (q query) cause(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	return cmp.Or(q.expired(ctx), err)
}

// response comes from a node, the cache or this package. Its owner must call write or close, once.
type response struct {
	status      int
	contentType string
	declined    bool // no node answered, and another member may safely try
	body        []byte
	buffer      *[]byte // the one of bodyBuffers that has body, or nil; write returns it

	// A large response, or one of unknown length, has a stream instead of a body.
	stream   io.Reader
	length   int64 // of the stream; -1 if unknown
	releases []func()
}

// bodyBuffers has the memory of responses that have been sent.
var bodyBuffers = sync.Pool{New: func() any { return new([]byte) }}

func takeBuffer(size int) *[]byte {
	buffer, _ := bodyBuffers.Get().(*[]byte)
	*buffer = slices.Grow((*buffer)[:0], size)[:size]
	return buffer
}

// newResponse buffers a small response and streams any other. The caller closes from.Body.
func newResponse(from *http.Response) (response, error) {
	status := from.StatusCode
	if status < http.StatusOK || status == http.StatusNoContent || status == http.StatusNotModified {
		return response{}, fmt.Errorf("unexpected status %d", status) // nodeos' responses all have a body
	}
	r := response{status: status, contentType: from.Header.Get("Content-Type")}
	r.declined = from.Header.Get(forwardedHeader) != ""
	if from.ContentLength < 0 || from.ContentLength > maxBufferedResponse {
		r.stream = from.Body
		r.length = from.ContentLength
		return r, nil
	}
	r.buffer = takeBuffer(int(from.ContentLength))
	r.body = *r.buffer
	_, err := io.ReadFull(from.Body, r.body)
	return r, err
}

// whenDone calls release when the source of the response is no longer needed: now, or when its stream is closed.
func (r *response) whenDone(release func()) {
	if r.stream == nil {
		release()
		return
	}
	r.releases = append(r.releases, release)
}

func (r *response) close() {
	for _, release := range r.releases {
		release()
	}
}

// clientWriter disconnects a client that stops reading, or has not finished shortly after the deadline. Such a client
// occupies memory, here and in nodeos.
type clientWriter struct {
	to       http.ResponseWriter
	deadline time.Time
}

func (c clientWriter) Write(p []byte) (int, error) {
	limit := time.Now().Add(min(time.Until(c.deadline), writeStallTimeout) + writeGrace)
	_ = http.NewResponseController(c.to).SetWriteDeadline(limit) // if it fails, so does the write
	return c.to.Write(p)
}

// write sends the response and closes it.
func (r response) write(w http.ResponseWriter, deadline time.Time) {
	defer r.close()
	header := w.Header()
	if r.contentType != "" {
		header.Set("Content-Type", r.contentType)
	}
	if length := r.length + int64(len(r.body)); length >= 0 { // one of the two terms is 0
		header.Set("Content-Length", strconv.FormatInt(length, 10))
	}
	if r.declined {
		header.Set(forwardedHeader, "closed")
		header.Set("Retry-After", "1")
	}
	w.WriteHeader(r.status)
	if r.stream != nil {
		r.buffer = takeBuffer(streamBufferSize)
	}
	if r.buffer != nil {
		defer bodyBuffers.Put(r.buffer)
	}
	if client := (clientWriter{w, deadline}); r.stream == nil {
		_, _ = client.Write(r.body)
	} else if _, err := io.CopyBuffer(client, r.stream, *r.buffer); err != nil {
		panic(http.ErrAbortHandler) // the client must notice the truncation
	}
}

func (s *Server) respond(ctx context.Context, q query, set *rules) response {
	if canonical, ttl := cacheable(q.path, q.body, s.final.Load()); ttl > 0 && set.Cache > 0 && s.Closed() == "" {
		if resp, ok := s.fromCache(ctx, q, canonical, ttl); ok {
			return resp
		}
	}
	resp, err := s.relay.send(ctx, q)
	if err != nil {
		return s.fail(q, err)
	}
	if q.path == supportedPath {
		return s.filterSupported(resp, set.paths)
	}
	return resp
}
