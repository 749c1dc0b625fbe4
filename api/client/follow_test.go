package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/api/wire"
)

func history(ids ...string) string {
	text := "retry: 1000\n\n: still here\n\n"
	for _, id := range ids {
		text += fmt.Sprintf("id: %s\nevent: history\ndata: {\"text\":%q}\n\n", id, id)
	}
	return text
}

// stalled sends text and then keeps the connection open.
func stalled(text string) handler {
	return func(r *http.Request) (*http.Response, error) {
		rest, w := io.Pipe()
		context.AfterFunc(r.Context(), func() { w.CloseWithError(r.Context().Err()) })
		return &http.Response{StatusCode: 200, Body: io.NopCloser(io.MultiReader(strings.NewReader(text), rest))}, nil
	}
}

func TestFollow(t *testing.T) {
	const gap = "event: gap\ndata: {\"after\":\"1.1\",\"oldest\":2}\n\n"
	const lost, resumed = "m1: the stream ended: ", "the stream resumed from m2"
	start := wire.Cursor{Index: 1, Line: 1}
	for name, tc := range map[string]struct {
		a, b    handler // only a is configured
		after   wire.Cursor
		direct  bool
		events  string
		resumes string // the Last-Event-ID of each request
		notices []string
		want    string
	}{
		"resumes from a discovered member": {
			a: reply(200, history("1.1", "2.1", "2.2")+"id: 5.1\nevent: history\ndata: {\"te"), after: start,
			b:      stalled(history("2.1", "2.2", "5.1", "1.1", "9.1")),
			events: "2.1 2.2 5.1 9.1", resumes: "1.1 2.2", notices: []string{lost + "EOF", resumed},
		},
		"leaves a stalled member": {
			a: stalled(history("2.1")), b: stalled(history("9.1")),
			events: "2.1 9.1", resumes: "0 2.1", notices: []string{lost + "no data for 40s", resumed},
		},
		"outlasts an outage": {
			a: inTurn(reply(200, ""), frozen), b: inTurn(reject(503, "too_many_streams"), stalled(history("9.1"))),
			events: "9.1", resumes: "0 0 0 0", notices: []string{lost + "EOF", resumed},
		},
		"gap":               {a: stalled(gap + history("9.1")), after: start, events: "gap:1.1 9.1", resumes: "1.1"},
		"no gap from start": {a: stalled(gap + history("9.1")), events: "9.1", resumes: "0"},
		"other types": {
			a:      stalled("event: lease\ndata: {\"holder\":\ndata: \"m1\"}\n\nevent: job\ndata: 1\n\n" + history("9.1")),
			events: "lease:m1 job:1 9.1", resumes: "0",
		},
		"never connected": {a: reject(503, "too_many_streams"), resumes: "0", want: "unreachable"},
		"rejected":        {a: reject(401, "unauthenticated"), resumes: "0", want: "401unauthenticated"},
		"bad id":          {a: stalled(history("x")), resumes: "0", want: "bad response"},
		"bad data":        {a: stalled("event: lease\ndata: [\n\n"), resumes: "0", want: "bad response"},
		"oversized":       {a: stalled(strings.Repeat("x", maxEventLine+1)), resumes: "0", want: "bad response"},
		"direct": {
			a: reply(200, history("2.1")), direct: true, events: "2.1", resumes: "0", want: "https://a: the stream ended: EOF",
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const members = `[{"id":"m1","api":"https://a"},{"id":"m2","api":"https://b"}]`
				c, n := connect(t, Config{Servers: []string{"https://a"}, Direct: tc.direct}, member(members, tc.a), tc.b)
				ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
				defer cancel()
				var events, resumes []string
				enough := errors.New("enough")
				err := c.Follow(ctx, tc.after, func(e Event) error {
					events = append(events, describe(e))
					if e.ID.Index == 9 {
						return enough
					}
					return nil
				})
				for _, r := range n.sent("/cluster/events") {
					resumes = append(resumes, r.Header.Get("Last-Event-ID"))
				}
				if tc.want == "" && !errors.Is(err, enough) || tc.want != "" && classify(err) != tc.want {
					t.Errorf("error %v, want %q", err, tc.want)
				}
				if strings.Join(events, " ") != tc.events || strings.Join(resumes, " ") != tc.resumes ||
					!slices.Equal(n.notices, tc.notices) {
					t.Errorf("events %v, resumed after %v, notices %q", events, resumes, n.notices)
				}
			})
		})
	}
}

func describe(e Event) string {
	switch {
	case e.History != nil:
		return e.History.Text
	case e.Gap != nil:
		return "gap:" + e.Gap.After
	case e.Lease != nil:
		return "lease:" + e.Lease.Holder
	}
	return e.Type + ":" + string(e.Data)
}

func TestFollowPausesWhenEveryServerHangsUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, n := connect(t, Config{}, reply(200, ""), reply(200, ""))
		ctx, cancel := context.WithTimeout(t.Context(), 2500*time.Millisecond)
		defer cancel()
		if err := c.Follow(ctx, wire.Cursor{}, nil); classify(err) != "deadline" || len(n.sent("/cluster/events")) != 6 {
			t.Errorf("%v after %d connections", err, len(n.sent("/cluster/events")))
		}
	})
}
