package client

import (
	"fmt"
	"strings"
)

// NoticeKind is the type of a Notice. Later versions may add kinds.
type NoticeKind int

// The kinds of Notice.
const (
	// NoticeHedged means that Others have not answered a change request yet, so the request is also sent to Server.
	NoticeHedged NoticeKind = iota + 1
	// NoticeAbandoned means that the call returns Server's 503 although Others may still apply the change.
	NoticeAbandoned
	// NoticeSwitched means that Server answered in place of Others[0], which had answered the previous request.
	NoticeSwitched
	// NoticeLocalDown means that Server answered a read because the local manager, Others[0], is down.
	NoticeLocalDown
	// NoticeStreamLost means that the event stream from Server ended with Err.
	NoticeStreamLost
	// NoticeStreamResumed means that the event stream continues from Server.
	NoticeStreamResumed
)

// Notice reports something that the client handled itself, but that a user may want to see.
type Notice struct {
	Kind   NoticeKind
	Server Server
	Others []Server
	Err    error
}

// String returns one line for the user. Its wording may change.
func (n Notice) String() string {
	names := make([]string, len(n.Others))
	for i, s := range n.Others {
		names[i] = s.String()
	}
	others := strings.Join(names, ", ")
	switch n.Kind {
	case NoticeHedged:
		return fmt.Sprintf("no answer from %s yet, trying %s ...", others, n.Server)
	case NoticeAbandoned:
		return fmt.Sprintf("no answer from %s: it may still apply the change", others)
	case NoticeSwitched:
		return fmt.Sprintf("no answer from %s; switched to %s", others, n.Server)
	case NoticeLocalDown:
		return fmt.Sprintf("%s's manager is not running; answer from %s:", others, n.Server)
	case NoticeStreamLost:
		return fmt.Sprintf("%s: the stream ended: %v", n.Server, n.Err)
	case NoticeStreamResumed:
		return fmt.Sprintf("the stream resumed from %s", n.Server)
	}
	return fmt.Sprintf("notice %d about %s", n.Kind, n.Server)
}

func (c *Client) notify(n Notice) {
	if c.cfg.Notify != nil {
		c.cfg.Notify(n)
	}
}
