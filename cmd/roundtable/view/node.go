package view

import (
	"fmt"
	"strings"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/observe"
	"roundtable/cmd/roundtable/term"
	"roundtable/internal/textutil"
)

// NodeLine describes a watched node in one line.
func NodeLine(s observe.Status) string {
	var parts []string
	for _, alert := range s.Alerts {
		parts = append(parts, alert.Severity+": "+alert.Text)
	}
	if s.Production.Verdict == wire.VerdictUnknown {
		parts = append(parts, "production unknown")
	}
	if len(parts) == 0 {
		parts = []string{"ok"}
	}
	if s.Answers {
		parts = append(parts, fmt.Sprintf("head %d, irreversible %d", s.Head.Num, s.LIB))
		if len(s.Round.Producers) > 0 {
			parts = append(parts, RoundLine(s.Round), "missed "+missedSinceWatchStart(s.Round))
		}
	}
	return Clock(s.At) + "  " + strings.Join(parts, "; ")
}

func missedSinceWatchStart(r wire.Round) string {
	if len(r.Uncounted) > 0 {
		return totalText(wire.Total{Due: r.Due, Missed: r.Missed}) + " that were counted; " + UncountedText(r.Uncounted[0])
	}
	if r.Due == 0 {
		return "not known yet: no window has ended since the watch began"
	}
	return totalText(wire.Total{Due: r.Due, Missed: r.Missed}) + " since the watch began"
}

// Node prints the status of a watched node, alerts first.
func Node(w *term.Printer, s observe.Status) {
	Alerts(w, s.Alerts, s.Production.Verdict)
	w.Line("")
	if s.Production.Verdict != "" {
		printProduction(w, s.Production)
	}
	w.Para("", "node      ", fmt.Sprintf("nodeos %s at %s; seen at %s", OrDash(s.Version), s.Node, Clock(s.At)))
	if !s.Answers {
		return
	}
	w.Para("", "round     ", RoundLine(s.Round))
	if len(s.Round.Producers) > 0 {
		w.Para("", "missed    ", missedSinceWatchStart(s.Round))
	}
	w.Para("", "head      ", fmt.Sprintf("block %d by %s, %.1f s old; irreversible up to %d", s.Head.Num,
		OrDash(s.HeadProducer), max(s.LagSeconds, 0), s.LIB))
	if s.Peers != nil {
		w.Para("", "peers     ", Plural(*s.Peers, "peer")+" connected")
	}
	if s.Paused != nil {
		w.Para("", "paused    ", map[bool]string{true: "yes", false: "no"}[*s.Paused])
	}
	if f := s.Finalizer; f != nil && f.Votes && f.LastAt == "" {
		w.Para("", "votes     ", "unknown: none seen yet")
	} else if f != nil {
		w.Para("", "votes     ", fmt.Sprintf("%s, with the key %s...; last vote for the block at %s",
			map[bool]string{true: "yes", false: "no"}[f.Votes], f.Key[:min(len(f.Key), 16)], Clock(f.LastAt)))
	}
	if d := s.DB; d != nil {
		w.Para("", "state     ", textutil.FormatSize(int64(d.Used))+" of "+textutil.FormatSize(int64(d.Size))+" used")
	}
	for _, text := range s.Unknown {
		w.Para(term.Yellow, "not known ", text)
	}
}
