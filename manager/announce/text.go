package announce

import (
	"cmp"
	"fmt"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"roundtable/api/wire"
	"roundtable/config"
	"roundtable/internal/textutil"
)

const (
	maxText       = 1900 // characters; the rest of Discord's 2,000, the lowest limit of the chats, is for code fences
	maxHeadline   = 150
	maxStatements = 10 // lines for the text of one event

	overflowNote = "and more: roundtable status"
)

// draft is what a message says besides its events.
type draft struct {
	cluster    string
	sender     string
	page       string // the URL of the sender's page, since other members may be down
	production string // the verdict's sentence; "" in a test message
	now        time.Time
	dropped    uint64 // events that could not be delivered
	untracked  int    // alerts that wait for room
}

func draftOf(c *config.Config, now time.Time) draft {
	return draft{cluster: c.Cluster.Name, sender: c.Manager.ID, page: c.APIURL(), now: now}
}

func (d draft) compose(events []Event) Message {
	events = worstFirst(events)
	m := Message{
		Cluster: sanitize(d.cluster), Teller: sanitize(d.sender), At: wire.FormatTime(d.now), Severity: wire.Info,
		Events: events, Dropped: d.dropped, Production: shorten(oneLine(d.production), maxHeadline),
	}
	var paragraphs []string
	for i, e := range events {
		if e.State == Begins && slices.ContainsFunc(events[i:], e.isEndedBy) {
			e.isOver = true
		} else if e.State != Ended && !atLeast(m.Severity, e.Severity) {
			m.Severity = e.Severity
		}
		if e.Cause == codeFailover || slices.ContainsFunc(events, e.isCausedBy) {
			continue
		}
		m.Title = cmp.Or(m.Title, shorten(m.Cluster+": "+e.line(e.Text)+e.timeIfOld(d.now), maxLine))
		paragraphs = append(paragraphs, d.paragraph(e, &m))
		for _, effect := range events {
			if effect.isCausedBy(e) && e.State != Ended {
				paragraphs = append(paragraphs, "also: "+withHost(effect.topic(), effect.Host))
			}
		}
	}
	first := strings.TrimSpace(m.Production + " Cluster " + m.Cluster + ".")
	m.Text = fit(first, paragraphs, d.footer(&m))
	return m
}

// paragraph returns an event's statements, its host, its hint (on its own line, for pasting) and its link.
func (d draft) paragraph(e Event, m *Message) string {
	if e.State == Ended || e.isOver {
		return e.line(e.topic())
	}
	said := statements(e.Text)
	said[0] = e.line(said[0]) + e.timeIfOld(d.now)
	text := strings.Join(said, "\n  - ")
	if e.Host != "" {
		text += "\n  " + e.Member + " is on " + e.Host
	}
	if e.Hint != "" {
		text += "\n  " + e.Hint
	}
	if e.Link != "" {
		text += "\n" + d.addLink(m, "  what to do: ", e.Link)
	}
	return text
}

func (d draft) footer(m *Message) (text string) {
	if d.dropped > 0 {
		text += fmt.Sprintf("%d earlier events were dropped: they could not be delivered\n", d.dropped)
	}
	if d.untracked > 0 {
		text += fmt.Sprintf("%d more alerts are in status\n", d.untracked)
	}
	if m.Severity == wire.Critical {
		text += d.addLink(m, "runbook: ", "runbook.md") + "\n"
	}
	return text + fmt.Sprintf("(sent by %s at %s UTC)", m.Teller, d.now.UTC().Format(time.TimeOnly))
}

// addLink returns a line with the URL of a section of the manual, in the form of manualURL in the page's dom.js.
func (d draft) addLink(m *Message, label, section string) string {
	file, anchor, hasAnchor := strings.Cut(section, "#")
	line := label + d.page + "/page/manual.html?" + url.QueryEscape(path.Base(file))
	if hasAnchor {
		line += "#" + url.QueryEscape(anchor)
	}
	m.links = append(m.links, line)
	return line
}

// fit joins the parts of a message. A cut would take away a paragraph's advice, so one that does not fit is left out.
func fit(first string, paragraphs []string, footer string) string {
	lines := []string{first}
	room := maxText - utf8.RuneCountInString(first+"\n"+overflowNote+"\n"+footer)
	for _, p := range paragraphs {
		size := utf8.RuneCountInString(p + "\n")
		if strings.Contains(p, "\n") { // its link may interrupt the code block
			size += len(fenced(""))
		}
		if size <= room {
			lines = append(lines, p)
			room -= size
		}
	}
	if len(lines) <= len(paragraphs) {
		lines = append(lines, overflowNote)
	}
	return strings.Join(append(lines, footer), "\n")
}

// statements breaks a text at its semicolons and colons, except in brackets and quotes. The last colon of a clause
// stays, since it joins a reason or a command to the words that introduce it. The first line gets a colon of its own.
func statements(text string) (lines []string) {
	for _, clause := range splitOutsideBrackets(text, "; ") {
		parts := splitOutsideBrackets(clause, ": ")
		last := len(parts) - 1
		if last > 0 && len(lines)+last > 1 {
			parts = append(parts[:last-1], parts[last-1]+": "+parts[last])
		}
		lines = append(lines, parts...)
	}
	if len(lines) > maxStatements {
		lines = append(lines[:maxStatements-1], strings.Join(lines[maxStatements-1:], "; "))
	}
	return lines
}

func splitOutsideBrackets(text, separator string) (parts []string) {
	start, depth := 0, 0
	isQuoted := false
	for i, r := range text {
		switch {
		case r == '"':
			isQuoted = !isQuoted
		case isQuoted:
		case strings.ContainsRune("([{", r):
			depth++
		case strings.ContainsRune(")]}", r):
			depth--
		case depth <= 0 && strings.HasPrefix(text[i:], separator):
			parts = append(parts, text[start:i])
			start = i + len(separator)
		}
	}
	return append(parts, text[start:])
}

// topic returns what an event is about, without its reasons.
func (e Event) topic() string { return splitOutsideBrackets(cmp.Or(e.summary, e.Text), ": ")[0] }

// line puts the event's severity, or its end, before a text.
func (e Event) line(text string) string {
	switch {
	case e.isOver:
		return e.Severity + " (earlier): " + text
	case e.Repeat:
		return e.Severity + " (repeat): " + text
	case e.eased:
		return e.Severity + " (no longer critical): " + text
	case e.State != Ended:
		return e.Severity + ": " + text
	}
	after := ""
	since, err := time.Parse(time.RFC3339, cmp.Or(e.began, e.Since))
	until, err2 := time.Parse(time.RFC3339, e.Until)
	if err == nil && err2 == nil {
		after = " after " + textutil.FormatDuration(max(until.Sub(since), time.Second))
	}
	return fmt.Sprintf("resolved%s: %q", after, e.topic())
}

// timeIfOld dates a line of the history that was held back, so that it does not read as news.
func (e Event) timeIfOld(now time.Time) string {
	at, err := time.Parse(time.RFC3339, cmp.Or(e.Until, e.Since))
	if e.State != Happened || e.Code == codeProducing || err != nil || now.Sub(at) < failoverWindow {
		return ""
	}
	return " (" + textutil.FormatDuration(now.Sub(at)) + " ago)"
}

func (e Event) isCausedBy(cause Event) bool {
	return e.Cause != "" && e.Cause == cause.Code && e.State == cause.State && !e.isRoot
}

func withHost(text, host string) string {
	if host == "" || host == text {
		return text
	}
	return text + " (" + host + ")"
}
