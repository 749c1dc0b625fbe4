package announce

import (
	"context"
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

// Try sends a test message to every configured receiver, and calls the heartbeat URL regardless of the cluster's state.
func Try(ctx context.Context, c *config.Config, now time.Time) []Outcome {
	m := compose(c.Cluster.Name, c.Manager.ID, now, []Event{{
		State: Trial, Code: "trial", Severity: wire.Info, Member: c.Manager.ID,
		Text: "a test message from member " + c.Manager.ID + ": no action is needed",
	}}, 0)
	var list []Outcome
	if c.Notify.WebhookFile != "" {
		answer, err := newPoster().post(ctx, c.Notify, m)
		list = append(list, Outcome{webhook, answer, err})
	}
	if c.Notify.OnEvent != "" {
		answer, err := runHook(ctx, c, m)
		list = append(list, Outcome{onEvent, answer, err})
	}
	if c.Notify.HeartbeatFile != "" {
		answer, err := newPoster().ping(ctx, c.Notify)
		list = append(list, Outcome{"heartbeat", answer, err})
	}
	return list
}
