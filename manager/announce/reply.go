package announce

import (
	"log/slog"

	"roundtable/internal/private"
)

// reply is what a receiver answered, whether or not it accepted the message. A server may echo the secret URL in any
// encoding, and a program may print anything, so only the status reaches reports and alerts.
type reply struct {
	status string // of HTTP; empty for a program
	text   private.Output
}

// log records the reply's text in the member's own log. That of a failure has the highest level, so that no setting
// discards it.
func (r reply) log(log *slog.Logger, receiver string, err error) {
	level := slog.LevelDebug
	if err != nil {
		level = slog.LevelError
	}
	r.text.Log(log, level, "a receiver answered", "to", receiver)
}
