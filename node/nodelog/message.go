package nodelog

import (
	"log/slog"
	"strings"
)

// message tracks the message that nodeos is writing, to decide which following lines belong to it (fact 3).
type message struct {
	level             slog.Level // its level in the manager's log
	begun             bool
	allowsUnformatted bool // unformatted lines may follow: exceptions, and appbase's own output
	wanted            bool // this level is enabled in the manager's log
	dropped           bool // a line was dropped, so drop the rest too
}

// messageStartPrefixes start a new message although they are not in nodeos' log format.
var messageStartPrefixes = []string{
	"APPBASE: ", "CHAINBASE: ", "appbase: ", "Database dirty flag set", "Caught application loop exception",
	"Dynamic exception type:", "std::exception::what:", "Invalid ", "DMLOG ",
}

// unformattedMessage starts a message from a line that is not in nodeos' log format; known reports whether the line was
// recognized.
func unformattedMessage(text string) (m message, known bool) {
	m = message{begun: true, level: slog.LevelInfo}
	if strings.HasPrefix(text, "DMLOG ") {
		m.level = slog.LevelDebug
		return m, true
	}
	if startsWithAny(text, messageStartPrefixes) {
		m.level = slog.LevelWarn
		m.allowsUnformatted = true
		return m, true
	}
	return m, text == ""
}

// continuedBy reports whether an unformatted line continues this message.
func (m *message) continuedBy(text string) bool {
	if !m.begun {
		return false
	}
	if text == "" {
		return true
	}
	indented := text[0] == ' ' || text[0] == '\t'
	closesJSON := text[0] == '}' || text[0] == ']'
	if indented || closesJSON {
		return true
	}
	return m.allowsUnformatted && !startsWithAny(text, messageStartPrefixes[:5])
}

// noisyLines are demoted to debug level; docs/reference/log.md lists them. Lines about produced and received blocks
// are just as frequent, but operators need them to explain lost slots.
var noisyLines = []string{
	"Support for builtin protocol feature ", "Saved default specification for builtin",
	"Not producing block because production is explicitly paused", "Starting block #", "Produce block timer for ",
	"Non-default options:", "p2p client connections: ",
}

// levelOf is a line's level in the manager's log.
func levelOf(l *Line) slog.Level {
	if l.Level == slog.LevelDebug || startsWithAny(l.Message, noisyLines) || (strings.HasPrefix(l.Message, "add ") && strings.Contains(l.Message, " api url: ")) {
		return slog.LevelDebug
	}
	return l.Level
}

func startsWithAny(s string, prefixes []string) bool {
	for _, prefix := range prefixes {
		if strings.HasPrefix(s, prefix) {
			return true
		}
	}
	return false
}
