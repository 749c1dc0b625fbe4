package gate

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"roundtable/chain"
)

// leapLog derives a block's slot from Leap 5's log, whose announcements (`Starting block` lines) omit it [S13]. Leap
// picks the first slot after both the current time and its head block's time. The announcement's timestamps bound the
// current time, and the default logger reports the head. See docs/design/nodeos.md. The gate's lock protects a
// leapLog.
type leapLog struct {
	active     bool        // the default logger has written a Leap 5 version line to stdout
	head       chain.Block // a block on nodeos' current branch; zero if unknown
	headResets uint64      // how often the known head was discarded

	clockSet func() bool // whether the wall clock was set since the last call
	step     clockStep
}

// clockStep says which announcements a step of the clock may have affected.
type clockStep int

const (
	stepPast    clockStep = iota // no announcement
	stepUnread                   // all that are still in the pipe, plus the next one
	stepWriting                  // the next one: nodeos may have read its clock for it already
)

var (
	leapVersion = regexp.MustCompile(`^\S+ version v5\.0\.\d`)
	leapStart   = regexp.MustCompile(`^Starting block #(\d+) at (\S+) producer (\S+)$`)
	leapHead    = regexp.MustCompile(`^[A-Za-z ]+ [0-9a-f]{16}\.\.\. #(\d+) @ (\S+) signed by `)
)

// headReports are the lines that report the head, with the function that logs each. If a received block does not become
// the head, a further line reports the actual head.
var headReports = [...]struct{ prefix, method string }{
	{LogProduced, "produce_block"},
	{LogReceived, "on_incoming_block"},
	{LogNotApplied, "on_incoming_block"},
}

// read handles a trusted line. It returns false if the line needs no Leap-specific handling. Like parseLine, it is
// strict about lines that could permit a signature and lenient about those that revoke one.
func (l *leapLog) read(s string, main []string) (logLine, bool) {
	s = trimJournalPrefix(s)
	if !hasHeader(s) {
		return logLine{}, false
	}
	message := s[headLen:]
	writtenBy := func(level, file, method string) bool {
		return headerMatches(s, level, file) && slices.Contains(main, s[headThread:headFile-1]) &&
			strings.TrimRight(s[headMethod:headEnd], " ") == method
	}
	switch {
	case !l.active:
		l.active = writtenBy("info ", "main.cpp:", "main") && leapVersion.MatchString(message)
	case strings.HasPrefix(message, LogForkSwitch):
		l.forgetHead()
		return logLine{kind: lineVoid}, true
	case strings.HasPrefix(message, LogStarting) && writtenBy("debug", producerFile, "start_block"):
		return l.start(message, s[headTime:headThread-1])
	default:
		for _, report := range headReports {
			if !strings.HasPrefix(message, report.prefix) {
				continue
			}
			if head, ok := parseHead(message); ok && writtenBy("info ", producerFile, report.method) {
				l.head = head
			} else {
				l.forgetHead()
			}
		}
	}
	return logLine{}, false
}

// start handles `Starting block #N at <time> producer P`. nodeos chose the slot from a clock reading taken
// between the time in the message and the time in the header.
func (l *leapLog) start(message, written string) (logLine, bool) {
	m := leapStart.FindStringSubmatch(message)
	if m == nil {
		return logLine{}, false
	}
	num, numOK := parseNum(m[1])
	from, fromOK := parseMillis(m[2])
	to, toOK := parseMillis(written)
	if !numOK || !fromOK || !toOK || !isName(m[3]) {
		return logLine{}, false
	}
	line := logLine{kind: lineStart, num: num, producer: m[3], derived: true}
	line.slot = max(chain.SlotAt(from), l.head.Slot) + 1
	stepped := l.trackClockStep()
	switch {
	case l.head.Num == 0 || l.head.Num+1 != num:
		line.uncertainReason = "the time of the previous block is unknown"
	case stepped || to < from:
		line.uncertainReason = "the clock may have been set while nodeos was starting the block"
	case chain.SlotAt(to) >= line.slot:
		line.uncertainReason = fmt.Sprintf("nodeos started the block just as slot %d began", line.slot)
	}
	return line, true
}

// trackClockStep advances l.step at an announcement. It reports whether the clock may have been set while nodeos made
// that announcement.
func (l *leapLog) trackClockStep() bool {
	if l.clockSet() {
		l.step = stepUnread
	}
	stepped := l.step != stepPast
	if l.step == stepWriting {
		l.step = stepPast
	}
	return stepped
}

// drained records that the pipe was found empty.
func (l *leapLog) drained() {
	if l.step == stepUnread {
		l.step = stepWriting
	}
}

// forgetHead is called when nodeos may have left the branch of the known head.
func (l *leapLog) forgetHead() {
	l.head = chain.Block{}
	l.headResets++
}

// parseHead parses `<words> <16 hex digits>... #N @ <slot time> signed by ...`.
func parseHead(message string) (chain.Block, bool) {
	m := leapHead.FindStringSubmatch(message)
	if m == nil {
		return chain.Block{}, false
	}
	num, numOK := parseNum(m[1])
	at, atOK := parseMillis(m[2])
	return chain.Block{Num: num, Slot: chain.SlotAt(at)}, numOK && atOK && at%chain.SlotMillis == 0
}

// parseMillis parses a timestamp from nodeos' log into Unix milliseconds.
func parseMillis(s string) (int64, bool) {
	t, err := time.Parse(timeLayout, s)
	return t.UnixMilli(), err == nil && len(s) == len(timeLayout) && t.UnixMilli() >= chain.EpochMillis
}

// ExpectHead must be called before requesting nodeos' head block; pass the response to the returned function. Leap 5
// does not log its initial head, so the gate cannot sign a run's first block without this. The response is ignored if
// nodeos has restarted or switched forks since the request.
func (g *Gate) ExpectHead() func(head chain.Block) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.run == nil {
		return func(chain.Block) {}
	}
	l := &g.run.leap
	headResets := g.run.leap.headResets
	return func(head chain.Block) {
		g.mu.Lock()
		defer g.mu.Unlock()
		if l.headResets == headResets && head.Num > l.head.Num {
			l.head = head
		}
	}
}
