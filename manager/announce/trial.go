package announce

import (
	"context"
	"strings"
	"time"

	"roundtable/api/wire"
	"roundtable/config"
)

// Outcome is the result of a test message.
type Outcome struct {
	Receiver string `json:"receiver"` // webhook, on_event or heartbeat
	Answer   string `json:"answer"`   // its response, if any
	Err      error  `json:"-"`        // contains no secret
}

// newOutcome shows the whole reply, because only the home's owner sends a test message, from the member's host.
func newOutcome(receiver string, r reply, err error) Outcome {
	text := sanitize(strings.ReplaceAll(r.text.Reveal(), "\n", " | "))
	switch {
	case err != nil || r.status == "": // an error has the status already
	case text == "":
		text = r.status
	default:
		text = r.status + ": " + text
	}
	return Outcome{Receiver: receiver, Answer: text, Err: err}
}

// Try sends a test message to every configured receiver, and calls the heartbeat URL regardless of the cluster's state.
func Try(ctx context.Context, c *config.Config, now time.Time) []Outcome {
	m := draftOf(c, now).compose([]Event{{
		State: Trial, Code: "trial", Severity: wire.Info, Member: c.Manager.ID,
		Text: "a test message from member " + c.Manager.ID + ": no action is needed",
	}})
	var list []Outcome
	if c.Notify.WebhookFile != "" {
		answer, err := newPoster().post(ctx, c.Notify, m)
		list = append(list, newOutcome(webhook, answer, err))
	}
	if c.Notify.OnEvent != "" {
		answer, err := runHook(ctx, c, m)
		list = append(list, newOutcome(onEvent, answer, err))
	}
	if c.Notify.HeartbeatFile != "" {
		answer, err := newPoster().ping(ctx, c.Notify)
		list = append(list, newOutcome(heartbeat, answer, err))
	}
	return list
}
