package client

import (
	"context"
	"net/url"
	"strconv"
	"time"

	"roundtable/api/wire"
)

// LogFilter selects lines of a member's log. The zero value selects all retained lines.
type LogFilter struct {
	After  int64         // wire.LogPage.Next of the previous page
	Last   int           // start this many lines before the end
	Since  time.Time     // the earliest timestamp to include
	Level  string        // the minimum level
	Source string        // wire.SourceManager or wire.SourceNodeos
	Wait   time.Duration // how long to wait for a new line, if there is none
}

// Logs returns one page of a member's log. Any member can forward the request.
func (c *Client) Logs(ctx context.Context, member string, f LogFilter, opts ...Option) (wire.LogPage, error) {
	query := url.Values{"level": {f.Level}, "source": {f.Source}}
	if f.After != 0 {
		query.Set("after", strconv.FormatInt(f.After, 10))
	}
	if f.Last != 0 {
		query.Set("last", strconv.Itoa(f.Last))
	}
	if !f.Since.IsZero() {
		query.Set("since", wire.FormatTime(f.Since))
	}
	if f.Wait != 0 {
		query.Set("wait", f.Wait.String())
	}
	return get[wire.LogPage](ctx, c, withQuery("/cluster/members/"+url.PathEscape(member)+"/logs", query), opts)
}

// Support returns a member's files for a bug report, except its log.
func (c *Client) Support(ctx context.Context, member string, opts ...Option) ([]wire.SupportFile, error) {
	return get[[]wire.SupportFile](ctx, c, "/cluster/members/"+url.PathEscape(member)+"/support", opts)
}
