package control

import (
	"context"
	"log/slog"
	"strings"
	"time"

	"roundtable/fsm"
	"roundtable/internal/logkey"
)

// historyLogger logs the new lines of the replicated history that concern this member. The history records every change
// to the lease, members, operations and cluster, so no other code logs them.
//
// It starts at the entry with which this process joined, because the previous process logged the earlier lines.
type historyLogger struct {
	*Manager
	joined bool
	seen   uint64 // index of the last entry checked
}

func (*historyLogger) Name() string { return "history" }

func (c *historyLogger) Reconcile(ctx context.Context, s *fsm.State) (time.Duration, error) {
	if !c.joined {
		if s.Members[c.id].Incarnation != c.incarnation {
			return 0, nil
		}
		c.joined, c.seen = true, beforeJoining(s, c.id)
	}
	for _, e := range eventsAfter(s.History, c.seen) {
		if !c.concerns(e) && !c.heldMissedSlot(s, e) {
			continue
		}
		attrs := []slog.Attr{slog.String(logkey.Event, e.Kind), slog.Uint64(logkey.Index, e.Index), slog.String(logkey.By, e.By), slog.String(logkey.Subject, e.Subject), slog.String(logkey.Text, e.Text)}
		if e.Actor != "" {
			attrs = append(attrs, slog.String(logkey.Actor, e.Actor))
		}
		if e.Kind == roundMissed {
			attrs = append(attrs, c.explainMissed(s, e.Details().First)...)
		}
		c.log.LogAttrs(ctx, levelOf(e), strings.ReplaceAll(e.Kind, ".", " "), attrs...)
	}
	c.seen = s.Index
	return 0, nil
}

// concerns reports whether a line belongs in this member's log: the line is about this member or all members, or this
// member proposed it.
func (c *historyLogger) concerns(e fsm.Event) bool {
	switch e.Kind {
	case fsm.QuorumLost, fsm.ChainLost, fsm.ProductionYielded, fsm.ProductionReclaimed:
		return true
	}
	clusterWide := strings.HasPrefix(e.Kind, "cluster.") || strings.HasPrefix(e.Kind, "alarm.")
	return e.Subject == c.id || e.By == c.id || clusterWide
}

// beforeJoining returns the index before the entry with which the member's current incarnation joined, or the newest index
// if the history does not reach back that far.
func beforeJoining(s *fsm.State, id string) uint64 {
	for i := len(s.History) - 1; i >= 0; i-- {
		if e := s.History[i]; e.Subject == id && (e.Kind == "member.joined" || e.Kind == "member.started") {
			return e.Index - 1
		}
	}
	return s.Index
}

// eventsAfter returns the lines after an index; the history is sorted.
func eventsAfter(history []fsm.Event, index uint64) []fsm.Event {
	i := len(history)
	for i > 0 && history[i-1].Index > index {
		i--
	}
	return history[i:]
}

func levelOf(e fsm.Event) slog.Level {
	switch {
	case strings.HasPrefix(e.Kind, "alarm."):
		return slog.LevelError
	case e.Kind == "lease.released", e.Kind == "operation.failed", e.Kind == "operation.expired", e.Kind == "operation.fault", e.Kind == roundMissed, e.Kind == "backup.damaged",
		e.Kind == fsm.MemberLost, e.Kind == fsm.QuorumLost, e.Kind == fsm.ProductionWithheld, e.Kind == "job.failing",
		e.Kind == "job.in_doubt", e.Kind == fsm.ChainLost:
		return slog.LevelWarn
	}
	return slog.LevelInfo
}
