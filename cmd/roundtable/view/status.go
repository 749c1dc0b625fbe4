package view

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/term"
	"roundtable/internal/hint"
	"roundtable/node/gate"
)

// Status prints the overview on one screen, alerts first.
func Status(w *term.Printer, o wire.Overview, alerts []wire.Alert) {
	shown := Alerts(w, alerts, o.Production.Verdict)
	if slices.ContainsFunc(alerts, func(a wire.Alert) bool { return a.Severity == wire.Critical }) {
		w.Para("", "    ", hint.Runbook)
	}
	w.Line("")
	printProduction(w, o.Production)
	if o.Standing == wire.StandingRemoved || o.Standing == wire.StandingCatchingUp {
		printUnknownCluster(w, o)
		return
	}
	purpose := "without a producer"
	if o.NoProducer {
		w.Para("", "serving   ", ServingLine(o))
		printHostLosses(w, o)
	} else {
		purpose = "producing for " + OrDash(strings.Join(o.Producers, ", "))
		printHolder(w, o)
		w.Para("", "round     ", RoundLine(o.Round))
		w.Para("", "missed    ", MissedLine(o.Round))
		printHostLosses(w, o)
		printSigning(w, o)
		printFinality(w, o)
	}
	for _, b := range o.Backups {
		w.Para("", "backup    ", backupSummary(b))
	}
	if o.Record != nil {
		w.Para("", "record    ", RecordLine(*o.Record))
	}
	if o.Jobs != nil {
		w.Para("", "jobs      ", jobsLine(*o.Jobs))
	}
	for _, m := range o.Members {
		if m.Reader != nil {
			w.Para("", "reader    ", m.ID+": "+readerLine(m))
		}
	}
	for _, op := range o.Operations {
		w.Para(term.Yellow, "running   ", operationLine(op))
	}
	for _, p := range o.Handoffs {
		w.Para("", "planned   ", fmt.Sprintf("handoff to %s at %s; to cancel it: roundtable plan rm %s",
			cmp.Or(p.To, "the best standby"), DateTime(p.Due), p.ID))
	}
	w.Para("", "cluster   ", fmt.Sprintf("%s, %s; leader %s; seen by %s at %s", OrDash(o.Cluster),
		purpose, cmp.Or(o.Leader, "unknown"), OrDash(o.Member), Clock(o.At)))
	w.Line("")
	memberTable(w, o.Members, shown)
}

// printUnknownCluster replaces the overview of a member whose state is out of date.
func printUnknownCluster(w *term.Printer, o wire.Overview) {
	label := "holder    "
	if o.NoProducer {
		label = "serving   "
	}
	w.Para("", label, "unknown here; ask another member")
	w.Para("", "cluster   ", fmt.Sprintf("%s; seen by %s at %s", OrDash(o.Cluster), OrDash(o.Member), Clock(o.At)))
}

// ServingLine lists the relays that are serving.
func ServingLine(o wire.Overview) string { return cmp.Or(strings.Join(o.Serving, ", "), "nobody") }

func printHostLosses(w *term.Printer, o wire.Overview) {
	if len(o.HostLosses) > 0 {
		w.Para("", "failure   ", hostLossLine(o.HostLosses))
	}
}

// printHolder includes the host only on a terminal, because scripts parse this line.
func printHolder(w *term.Printer, o wire.Overview) {
	if w.Width > 0 {
		o.Lease.Holder = nameWithHost(o.Members, o.Lease.Holder)
	}
	w.Para("", "holder    ", holderLine(o))
}

// holderLine describes the holder, but reports "unknown" if there is no leader and the last known lease has expired.
// Without a leader, a member cannot know what happened after that lease.
func holderLine(o wire.Overview) string {
	if o.Hold != nil {
		return "nobody: the cluster is held"
	}
	if l := o.Lease; o.Leader == "" && l.Epoch > 0 && l.SlotsLeft < 0 && l.Yielded == nil {
		if revokedByRecovery(l) {
			return "unknown without a quorum"
		}
		return "unknown without a quorum; " + l.Holder + " had the lease until " + Clock(l.LastAt)
	}
	return holderText(o.Lease, o.At)
}

// nameWithHost returns a member's ID, followed by its host if that is known and differs.
func nameWithHost(members []wire.Member, id string) string {
	for _, m := range members {
		if host := status.HostOf(m.API, m.Raft); m.ID == id && host != "" && host != id {
			return id + " (" + host + ")"
		}
	}
	return id
}

// holderText describes who may sign and since when. If no member may sign, the alerts explain why.
func holderText(l wire.Lease, now string) string {
	switch {
	case l.Yielded != nil && l.Epoch > 0 && (l.Released || l.SlotsLeft < 0):
		return outsideNodeText(l.Yielded)
	case l.Epoch == 0:
		return "nobody yet"
	case l.Outdated:
		return "unknown: this member is cut off; the last lease that it saw ended at " + Clock(l.LastAt)
	case revokedByRecovery(l):
		return "nobody since the recovery"
	case l.Released:
		return "nobody: " + l.Holder + " released the lease"
	case l.SlotsLeft < 0:
		return "nobody since " + Clock(l.LastAt) + "; it was " + l.Holder
	}
	at, err := time.Parse(time.RFC3339, now)
	first, err2 := time.Parse(time.RFC3339, l.FirstAt)
	if err != nil || err2 != nil || at.Before(first) {
		return l.Holder
	}
	return l.Holder + ", for " + Age(at.Sub(first))
}

// outsideNodeText says that production was handed to a node outside the cluster.
func outsideNodeText(y *wire.Yielded) string {
	return "none: a node outside this cluster produces from " + DateTime(y.FromAt) + " on"
}

func jobsLine(s wire.JobSummary) string {
	line := fmt.Sprintf("%s, %d running", Plural(s.Total, "job"), s.Running)
	if len(s.Failing) > 0 {
		line += "; failing: " + strings.Join(s.Failing, ", ")
	}
	if len(s.Disabled) > 0 {
		line += "; disabled: " + strings.Join(s.Disabled, ", ")
	}
	if s.RefusedFiles > 0 {
		line += "; " + Plural(s.RefusedFiles, "file") + " refused"
	}
	return line
}

func operationLine(o wire.Operation) string {
	percent := ""
	if hasParts(o) {
		percent = fmt.Sprintf("%d %%, ", o.Percent)
	}
	return fmt.Sprintf("%s %s, %s: %s, %sfor %.1f s", o.Kind, o.ID, Purpose(o), Activity(o), percent, o.Seconds)
}

// leaseRefusals are the gate refusals that occur in every outage or holder change, and so do not explain why slots were
// missed.
var leaseRefusals = []string{gate.ReasonNoLease, gate.ReasonClosed, gate.ReasonOutOfRange}

// printSigning prints the gate's last refusal if slots were missed, and a line for each signing key.
func printSigning(w *term.Printer, o wire.Overview) {
	s := o.Signing
	if s == nil {
		return
	}
	missed := o.Round.Missed > 0 || (o.Round.Current != nil && o.Round.Current.Missed > 0)
	if r := s.LastRefusal; r != nil && missed && !slices.Contains(leaseRefusals, r.Reason) {
		w.Para("", "refused   ", "last by "+r.Member+"'s gate at "+Clock(r.At)+": "+r.Detail)
	}
	for _, k := range s.Keys {
		w.Para("", "key       ", k.Key+": "+keyUse(k, s.Known)+"; "+keyOwners(k))
	}
}

func keyUse(k wire.SigningKey, known bool) string {
	switch {
	case !known:
		return "unknown whether the chain uses it"
	case len(k.WantedBy) == 0:
		return "unused"
	}
	return strings.Join(k.WantedBy, ", ")
}

// keyOwners lists the members that can sign with a key.
func keyOwners(k wire.SigningKey) string {
	byState := map[string][]string{}
	for _, id := range slices.Sorted(maps.Keys(k.Members)) {
		byState[k.Members[id]] = append(byState[k.Members[id]], id)
	}
	if len(byState["ready"]) == len(k.Members) {
		return "ready on all members"
	}
	var parts []string
	for _, state := range slices.Sorted(maps.Keys(byState)) {
		label := strings.ReplaceAll(state, "needs_restart", "waiting for a nodeos restart")
		parts = append(parts, label+" on "+strings.Join(byState[state], ", "))
	}
	return strings.Join(parts, "; ")
}

// Until returns " until TIME", or "" for maintenance without a time limit.
func Until(t string) string {
	if t == "" {
		return ""
	}
	return " until " + DateTime(t)
}

// ClusterMaintenance is the format string that reports cluster-wide maintenance. Pass it the result of Until.
const ClusterMaintenance = "maintenance is on%s: automatic failover is OFF, even if the holder dies"

// Maintenance prints whether the cluster or any member is in maintenance.
func Maintenance(w *term.Printer, o wire.Overview) {
	if o.Maintenance {
		w.Line(ClusterMaintenance, Until(o.Until))
	} else {
		w.Line("maintenance is off: production moves to a fit standby when the holder is lost")
	}
	for _, m := range o.Members {
		if m.Maintenance {
			w.Line("%s is in maintenance%s: production does not move there automatically", m.ID, Until(m.Until))
		}
	}
}
