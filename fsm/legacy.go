package fsm

import (
	"fmt"
	"strings"

	"roundtable/chain"
)

// This file parses the strings that releases before entry version 6 stored in place of typed fields. No other code
// parses them. The patterns match those releases' wording, and must not be updated when current messages change.

// parseLegacyEvent derives Details from the text of an event stored without them.
func parseLegacyEvent(e Event) (d Details) {
	switch e.Kind {
	case "lease.granted", "lease.released":
		head, reason, _ := strings.Cut(e.Text, ": ")
		d.Reason = reason
		if e.Kind == "lease.granted" {
			d = parseLegacyGrant(reason)
		}
		_, _ = fmt.Sscanf(head, "epoch %d,", &d.Epoch) // stays 0 (no lease) if the text does not match
	case "round.missed", "round.corrected":
		_, err := fmt.Sscanf(e.Text, "%d of %d slots in the window from slot %d", &d.Missed, &d.Due, &d.First)
		if err != nil {
			return Details{}
		}
		d.Last = d.First + chain.WindowSlots - 1
	case "operation.done", "operation.failed", "operation.canceled", "operation.expired":
		d.Operation, _, _ = strings.Cut(e.Text, " ")
	case "cluster.set", "member.set":
		d.Maintenance = strings.Contains(e.Text, "maintenance true")
		d.Paused = strings.Contains(e.Text, "paused true")
	case "cluster.recovered":
		d.Lost, _, _ = strings.Cut(strings.TrimPrefix(e.Text, "without "), ";")
	case ProductionWithheld:
		if reason, ok := strings.CutPrefix(e.Text, "nodeos does not produce: "); ok {
			d.Reason = reason
		}
	default:
		if name, ok := strings.CutPrefix(e.Kind, "alarm."); ok {
			return parseLegacyAlarm(name, e.Text)
		}
	}
	return d
}

func parseLegacyGrant(reason string) Details {
	if rest, ok := strings.CutPrefix(reason, "failover from "); ok {
		lost, why, _ := strings.Cut(rest, ": ")
		return Details{Cause: CauseFailover, Lost: lost, Reason: why}
	}
	if strings.HasPrefix(reason, "taken over by an operator") || strings.HasPrefix(reason, "taken back by an operator") {
		return Details{Cause: CauseTakeOver, Reason: reason}
	}
	return Details{Reason: reason}
}

func parseLegacyAlarm(name, text string) Details {
	d := Details{Critical: name == "doubled" || name == "superseded"}
	switch {
	case name == "config" && strings.HasPrefix(text, "refused, the former one stays in force"):
		d.Cause = CauseConfigInvalid
	case name == "config" && strings.HasPrefix(text, "node.config_map: "):
		d.Cause = CauseConfigMapUnreadable
	case name == "backup" && strings.HasPrefix(text, "operations on backups will not find what the configuration names"):
		d.Cause = CauseBackupFileMissing
	case name == "dirty" || strings.HasPrefix(text, "the node is not started"):
		d.Cause = CauseNodeNotStarted
	}
	return d
}

// parseLegacyPart derives a Cause from Assignment.Text.
func parseLegacyPart(text string) Cause {
	switch {
	case text == "waits: it holds the lease":
		return CauseHoldsLease
	case strings.HasPrefix(text, "needs a chain snapshot"):
		return CauseNeedsSnapshot
	}
	return ""
}

// parseLegacyReason removes the hint and the node's output from an operation's reason.
func parseLegacyReason(reason string) string {
	reason, _, _ = strings.Cut(reason, " (hint: ")
	reason, _, _ = strings.Cut(reason, "; its last lines: ")
	return strings.ReplaceAll(reason, ": manager: ", ": ")
}
