package gate

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"roundtable/chain"
)

// A nodeos log line has a fixed-width header (console_appender.cpp; docs/design/nodeos.md, fact 2), each part truncated
// or padded:
//
//	debug 2026-11-21T00:33:02.275 nodeos    producer_plugin.cpp:2086      start_block          ] Starting block ...
//	0     6                       30        40                            70                  91
const (
	headTime   = 6
	headThread = 30
	headFile   = 40
	headMethod = 70
	headEnd    = 91
	headLen    = headEnd + len("] ")

	producerFile = "producer_plugin.cpp:"

	timeLayout = "2006-01-02T15:04:05.000"
)

type lineKind int

const (
	lineOther    lineKind = iota
	lineStart             // Starting block #N <slot time> producer P[, deadline T]
	lineTimer             // Produce block timer for N running at T
	lineReturned          // Producing Block #N returned
	lineVoid              // Aborting block..., or one of the lines above in an unknown form
)

// logLine is a parsed log line. An announcement is a line that says which block nodeos is building.
type logLine struct {
	kind            lineKind
	num             uint32
	slot            chain.Slot
	producer        string
	thread          string // the logging thread, if the line is lineVoid only because that is not main
	unknown         string // the text of an announcement that could not be parsed
	derived         bool   // a Leap 5 announcement, which does not state the slot
	oneWrite        bool   // the line and its newline arrived in one packet
	uncertainReason string // why a derived slot is not certain; "" if it is
}

// trimJournalPrefix removes the prefix that nodeos adds if JOURNAL_STREAM is set (fact 4).
func trimJournalPrefix(s string) string {
	if len(s) > 3 && s[0] == '<' && s[2] == '>' {
		return s[3:]
	}
	return s
}

// hasHeader reports whether s, with no journal prefix, has a log line's header.
func hasHeader(s string) bool { return len(s) >= headLen && s[headEnd:headLen] == "] " }

// parseLine parses a line from nodeos' producer_plugin logger. It is strict about lines that could permit a signature
// (main thread, level, file, function, and the whole message) and lenient about those that revoke one. main lists the
// possible names of the main thread.
func parseLine(s string, main []string) logLine {
	s = trimJournalPrefix(s)
	if !hasHeader(s) {
		return logLine{}
	}
	thread := s[headThread : headFile-1]
	message := s[headLen:]
	switch {
	case strings.HasPrefix(message, LogStarting):
		if l, ok := parseStart(message); ok && isTrustedHeader(s) && strings.TrimRight(s[headMethod:headEnd], " ") == "start_block" {
			if slices.Contains(main, thread) {
				return l
			}
			return logLine{kind: lineVoid, thread: thread}
		}
		return logLine{kind: lineVoid, unknown: message}
	case strings.HasPrefix(message, LogTimer):
		if num, ok := parseTimer(message); ok && isTrustedHeader(s) && slices.Contains(main, thread) {
			return logLine{kind: lineTimer, num: num}
		}
		return logLine{kind: lineVoid, unknown: message}
	case strings.HasPrefix(message, LogReturned):
		num, _, _ := strings.Cut(strings.TrimPrefix(message, LogReturned), " returned: ")
		if n, ok := parseNum(num); ok {
			return logLine{kind: lineReturned, num: n}
		}
		return logLine{kind: lineVoid}
	case strings.HasPrefix(message, LogAborting):
		return logLine{kind: lineVoid}
	}
	return logLine{}
}

// isTrustedHeader checks the header of a producer_plugin debug line, except its thread and function.
func isTrustedHeader(s string) bool { return headerMatches(s, "debug", producerFile) }

// headerMatches validates a line's header except its thread and function. level must be padded, and file must end with
// a colon.
func headerMatches(s, level, file string) bool {
	if s[:headTime-1] != level {
		return false
	}
	if s[headTime-1] != ' ' || s[headThread-1] != ' ' || s[headFile-1] != ' ' || s[headMethod-1] != ' ' {
		return false
	}
	if _, err := time.Parse(timeLayout, s[headTime:headThread-1]); err != nil {
		return false
	}
	number, ok := strings.CutPrefix(s[headFile:headMethod-1], file)
	if !ok {
		return false
	}
	_, ok = parseNum(strings.TrimRight(number, " "))
	return ok
}

// parseStart parses the complete message `Starting block #N <time> producer P[, deadline <time>]`.
func parseStart(m string) (logLine, bool) {
	m = strings.TrimPrefix(m, LogStarting+"#")
	num, m, ok := strings.Cut(m, " ")
	if !ok {
		return logLine{}, false
	}
	at, m, ok := strings.Cut(m, " producer ")
	if !ok {
		return logLine{}, false
	}
	producer, deadline, has := strings.Cut(m, ", deadline ")
	if has {
		if _, err := time.Parse(timeLayout, deadline); err != nil {
			return logLine{}, false
		}
	}
	n, ok := parseNum(num)
	t, err := time.Parse(timeLayout, at)
	if !ok || err != nil || len(at) != len(timeLayout) {
		return logLine{}, false
	}
	isSlotTime := t.UnixMilli() >= chain.EpochMillis && t.UnixMilli()%chain.SlotMillis == 0
	if !isSlotTime || !isName(producer) {
		return logLine{}, false
	}
	return logLine{kind: lineStart, num: n, slot: chain.SlotAt(t.UnixMilli()), producer: producer}, true
}

// parseTimer parses `Produce block timer for N running at <time>`; N is 0 if nodeos was not building a block.
func parseTimer(m string) (uint32, bool) {
	num, at, ok := strings.Cut(strings.TrimPrefix(m, LogTimer), " running at ")
	if !ok {
		return 0, false
	}
	if _, err := time.Parse(timeLayout, at); err != nil {
		return 0, false
	}
	return parseNum(num)
}

// parseNum parses a decimal number as nodeos prints it: no sign, no leading zero.
func parseNum(s string) (uint32, bool) {
	n, err := strconv.ParseUint(s, 10, 32)
	return uint32(n), err == nil && (s == "0" || (s[0] >= '1' && s[0] <= '9'))
}

func isName(s string) bool {
	if s == "" || len(s) > 13 {
		return false
	}
	for i := range len(s) {
		c := s[i]
		isLetter := 'a' <= c && c <= 'z'
		isDigit := '1' <= c && c <= '5'
		if !isLetter && !isDigit && c != '.' {
			return false
		}
	}
	return true
}

type blockPhase int

const (
	phaseNone    blockPhase = iota // no announcement in this run
	phaseStarted                   // announced; no signing request can be for it until the production timer fires
	phaseArmed                     // the timer has fired, so a signing request is for this block
	phaseVoid                      // aborted, finished or uncertain
)

func (p blockPhase) String() string {
	return [...]string{"none", "started", "armed", "void"}[p]
}

// announcedBlock is the latest block that nodeos started, and what was signed for it. Each announcement permits one
// digest, which any of our keys may sign [L8].
type announcedBlock struct {
	phase           blockPhase
	num             uint32
	slot            chain.Slot
	producer        string
	derived         bool // this and the next two fields are copied from logLine
	oneWrite        bool
	uncertainReason string

	recorded bool
	digest   [32]byte
	sigs     map[string]string // signature issued for digest, by key
}

// next applies a trusted line. It returns a new value for a lineStart; otherwise it updates and returns a.
func (a *announcedBlock) next(l logLine) *announcedBlock {
	switch l.kind {
	case lineStart:
		return &announcedBlock{
			phase: phaseStarted, num: l.num, slot: l.slot, producer: l.producer,
			derived: l.derived, oneWrite: l.oneWrite, uncertainReason: l.uncertainReason,
		}
	case lineTimer:
		if a.phase == phaseStarted && a.num == l.num {
			a.phase = phaseArmed
		} else {
			a.void()
		}
	case lineReturned:
		// nodeos starts the next block before logging "returned" for this one (maybe_produce_block's scoped exit
		// reschedules). After a refusal Leap retries the same block number, so the line then refers to the previous
		// attempt.
		if retry := a.derived && a.phase == phaseStarted; a.num == l.num && !retry {
			a.void()
		}
	case lineVoid:
		a.void()
	}
	return a
}

func (a *announcedBlock) void() {
	if a.phase != phaseNone {
		a.phase = phaseVoid
	}
}
