package nodelog

import (
	"log/slog"
	"strings"
	"time"
)

// Line is a parsed line of nodeos' log (fact 2). nodeos truncates File and Func to 22 and 20 characters.
type Line struct {
	Level   slog.Level
	Time    time.Time // UTC, milliseconds
	Thread  string    // net-0, chain-1, http-0, resmon-0 ... or, for the main thread, the executable's name ("nodeos")
	File    string
	Line    int
	Func    string
	Message string
}

const (
	// TimeLayout is how nodeos writes a time, in its log and its API.
	TimeLayout  = "2006-01-02T15:04:05.000"
	threadWidth = 9 // thread name column, in bytes
)

// Parse parses a line without its newline. It knows the format of Spring, Leap and EOSIO 2.x
//
//	info  2026-11-21T00:33:01.270 nodeos    main.cpp:158                  main                 ] nodeos started
//
// with or without the `<6>` prefix that nodeos writes under systemd (fact 4). It returns false for anything else.
func Parse(s string) (Line, bool) {
	var l Line
	if ok := new(timeParser).parseLine(s, &l); !ok {
		return Line{}, false
	}
	return l, true
}

// hasJournalPrefix reports whether s has a priority such as `<6>` before its text.
func hasJournalPrefix(s string) bool {
	if len(s) <= 3 {
		return false
	}
	isDigit := '0' <= s[1] && s[1] <= '9'
	return s[0] == '<' && isDigit && s[2] == '>'
}

// parseLine is Parse with timestamp caching. If it returns false, l must not be used.
func (t *timeParser) parseLine(s string, l *Line) bool {
	if hasJournalPrefix(s) {
		s = s[3:]
	}
	if t.parseColumns(s, l) {
		return true
	}
	var ok bool
	*l, ok = t.parseWords(s)
	return ok
}

// Column offsets in a line's header (fact 2).
const (
	atTime    = 6
	atThread  = atTime + len(TimeLayout) + 1
	atFile    = atThread + threadWidth + 1
	atFunc    = atFile + 30
	atClosing = atFunc + 21
	atMessage = atClosing + 2
	spaces    = "                              " // width of the file:line column
)

// parseColumns is the fast path for lines whose header has fixed columns, as nearly all do. parseWords handles the
// rest, and would parse these identically.
func (t *timeParser) parseColumns(s string, l *Line) bool {
	if len(s) < atMessage {
		return false
	}
	separated := s[atTime-1] == ' ' && s[atThread-1] == ' ' && s[atFile-1] == ' ' && s[atClosing-1:atMessage] == " ] "
	filled := s[atThread] != ' ' && s[atFunc] > ' '
	if !separated || !filled {
		return false
	}
	level, known := levelNamed(strings.TrimSuffix(s[:atTime-1], " "))
	milli, ok := t.parse(s[atTime : atThread-1])
	if !known || !ok {
		return false
	}
	where := s[atFile:atFunc]
	end := strings.IndexByte(where, ' ')
	if end <= 0 || where[end:] != spaces[end:] {
		return false
	}
	colon := end - 1
	line := 0
	unit := 1
	for ; colon > 0 && where[colon] >= '0' && where[colon] <= '9'; colon-- {
		line += int(where[colon]-'0') * unit
		unit *= 10
	}
	if colon <= 0 || where[colon] != ':' || colon == end-1 || end-colon > 11 {
		return false
	}
	function := s[atFunc : atClosing-1]
	if strings.IndexByte(function, ']') >= 0 {
		return false
	}
	l.Level, l.Time = level, time.UnixMilli(milli).UTC()
	l.Thread = strings.TrimSpace(s[atThread : atFile-1])
	l.File = where[:colon]
	l.Line = line
	l.Func = strings.TrimSpace(function)
	l.Message = s[atMessage:]
	return l.Func != "" && l.Thread != ""
}

func levelNamed(name string) (slog.Level, bool) {
	switch name {
	case "debug":
		return slog.LevelDebug, true
	case "info":
		return slog.LevelInfo, true
	case "warn":
		return slog.LevelWarn, true
	case "error":
		return slog.LevelError, true
	}
	return 0, false
}

// parseWords parses a line word by word, for older versions and for names that overflow their column.
func (t *timeParser) parseWords(s string) (l Line, ok bool) {
	name, rest := word(s)
	if l.Level, ok = levelNamed(name); !ok {
		return Line{}, false
	}
	stamp, rest := word(rest)
	milli, ok := t.parse(stamp)
	if !ok || len(rest) < threadWidth {
		return Line{}, false
	}
	l.Time = time.UnixMilli(milli).UTC()
	l.Thread = strings.TrimSpace(rest[:threadWidth]) // may be the executable's name, which can contain spaces
	where, rest := word(rest[threadWidth:])
	colon := strings.LastIndexByte(where, ':')
	if colon <= 0 || l.Thread == "" {
		return Line{}, false
	}
	if l.Line, ok = parseDigits(where[colon+1:]); !ok {
		return Line{}, false
	}
	l.File = where[:colon]
	end := closingBracket(rest)
	if end < 0 {
		return Line{}, false
	}
	l.Func = strings.TrimSpace(rest[:end])
	l.Message = rest[min(end+2, len(rest)):]
	return l, l.Func != ""
}

// closingBracket returns the index of the bracket between the function name and the message. Only a standalone bracket
// counts, since `operator[]` contains one too.
func closingBracket(s string) int {
	for from := 0; ; {
		i := strings.IndexByte(s[from:], ']')
		if i < 0 {
			return -1
		}
		i += from
		if i > 0 && s[i-1] == ' ' && (i+1 == len(s) || s[i+1] == ' ') {
			return i
		}
		from = i + 1
	}
}

// word splits s after its first space-delimited word.
func word(s string) (first, rest string) {
	s = skipSpaces(s)
	if i := strings.IndexByte(s, ' '); i >= 0 {
		return s[:i], skipSpaces(s[i:])
	}
	return s, ""
}

func skipSpaces(s string) string {
	for s != "" && s[0] == ' ' {
		s = s[1:]
	}
	return s
}

// parseDigits parses s as a small decimal number.
func parseDigits(s string) (int, bool) {
	if s == "" || len(s) > 10 {
		return 0, false
	}
	n := 0
	for i := 0; i < len(s); i++ {
		if s[i] < '0' || s[i] > '9' {
			return 0, false
		}
		n = n*10 + int(s[i]-'0')
	}
	return n, true
}

// ParseTime parses a timestamp of nodeos, which has the same form in its log and in its API.
func ParseTime(s string) (time.Time, bool) {
	milli, ok := new(timeParser).parse(s)
	if !ok {
		return time.Time{}, false
	}
	return time.UnixMilli(milli).UTC(), true
}

// timeParser parses nodeos' timestamps, which are UTC without a zone: 2026-11-21T00:33:01.270. It caches the minute,
// which consecutive lines usually share.
type timeParser struct {
	minute string // the last minute parsed, "2026-11-21T00:33:"
	start  int64  // start of that minute, in Unix milliseconds
}

func (t *timeParser) parse(s string) (unixMilli int64, ok bool) {
	const minute = len("2026-11-21T00:33:")
	if len(s) != minute+len("01.270") || s[minute+2] != '.' {
		return 0, false
	}
	second, ok1 := parseDigits(s[minute : minute+2])
	milli, ok2 := parseDigits(s[minute+3:])
	if !ok1 || !ok2 || second >= 60 {
		return 0, false
	}
	if s[:minute] != t.minute {
		at, err := time.Parse("2006-01-02T15:04:", s[:minute])
		if err != nil {
			return 0, false
		}
		t.minute = strings.Clone(s[:minute])
		t.start = at.UnixMilli()
	}
	return t.start + int64(second*1000+milli), true
}
