package view

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/term"
	"roundtable/internal/textutil"
	"roundtable/node/versions"
)

// Members prints one line per member, including its host, and then the reason for each unfit member.
func Members(w *term.Printer, list []wire.Member) { memberTable(w, list, nil) }

// memberTable prints the member table, omitting reasons that an alert already covers.
func memberTable(w *term.Printer, list []wire.Member, alerts []wire.Alert) {
	rows := [][]any{}
	var notes []string
	for _, m := range list {
		fitCell := yesOrRedNo(m.Fit)
		if neverSigns(m) {
			fitCell = "-"
		} else if !m.Fit && m.Alive && m.Reason != "" && !hasUnfitAlert(alerts, m.ID) {
			notes = append(notes, m.ID+" is not fit: "+m.Reason)
		}
		head, lag, peers, clock := numericCells(m)
		rows = append(rows, []any{
			memberID(m), roleCell(m), nodeState(m), head, lag, peers, clock, fitCell, finalizerState(m),
		})
	}
	header := []string{"member", "role", "node", "head", "lag", "peers", "clock", "fit", "finalizer"}
	if slices.ContainsFunc(list, func(m wire.Member) bool { return m.Role == wire.RoleRelay }) {
		header = append(header[:len(header)-2], "serves")
		for i := range rows {
			rows[i] = rows[i][:len(header)]
		}
	}
	header = append(header, "host")
	for _, optional := range []string{"head", "peers", "clock"} { // members show has these too
		header[slices.Index(header, optional)] += "?"
	}
	for i, m := range list {
		rows[i] = append(rows[i], cmp.Or(status.HostOf(m.API, m.Raft), "?"))
	}
	w.Rows(header, rows)
	for _, n := range notes {
		w.Para(term.Red, "", n)
	}
}

func neverSigns(m wire.Member) bool { return m.Role == wire.RoleWitness || m.Role == wire.RoleReader }

// numericCells returns "?" for unknown values, and "-" for the head, lag and peers of a witness.
func numericCells(m wire.Member) (head, lag, peers, clock any) {
	head = "?"
	lag = "?"
	peers = "?"
	clock = "?"
	if m.Alive {
		clock = fmt.Sprintf("%+d ms", m.ClockOffsetMs)
	}
	switch {
	case m.Role == wire.RoleWitness:
		head = "-"
		lag = "-"
		peers = "-"
	case hasHead(m):
		head = m.Head.Num
		lag = m.Lag
		peers = m.Peers
	}
	return head, lag, peers, clock
}

// hasHead reports whether a member's node is known to be running and has responded.
func hasHead(m wire.Member) bool { return m.Alive && m.Node == "running" && m.Head.Num > 0 }

func headLine(m wire.Member) string {
	switch {
	case hasHead(m):
		return fmt.Sprintf("block %d, %s behind the best head; irreversible up to %d; %s",
			m.Head.Num, Plural(int(m.Lag), "slot"), m.LIB, Plural(m.Peers, "peer"))
	case m.Head.Num > 0:
		return fmt.Sprintf("unknown; last seen at block %d", m.Head.Num)
	}
	return "unknown"
}

// Versions prints each member's versions and the operator's settings for it.
func Versions(w *term.Printer, list []wire.Member) {
	rows := [][]any{}
	for _, m := range list {
		rows = append(rows, []any{
			m.ID, OrDash(m.Version), OrDash(m.NodeVersion), nodeVersion(m.Home), settingsCell(m),
			Relative(m.Started, w.Now()),
		})
	}
	w.Rows([]string{"member", "version", "nodeos", "runs", "set", "started?"}, rows)
}

// Member prints the details of one member.
func Member(w *term.Printer, m wire.Member) {
	const labelWidth = 11
	w.Line("%s", memberID(m))
	field := func(name string, value any) {
		if value != nil && value != "-" {
			w.Field(labelWidth, name, value)
		}
	}
	field("role", roleCell(m))
	switch {
	case m.Alive:
		field("alive", "yes")
	case m.SeenSeconds < 0:
		field("alive", term.Red.Paint("no: not heard from since the responding member started"))
	default:
		silence := textutil.FormatDuration(time.Duration(m.SeenSeconds) * time.Second)
		field("alive", term.Red.Paint("no: last heard "+silence+" ago"))
	}
	field("fit", fitness(m))
	if m.Role != wire.RoleWitness {
		field("node", nodeState(m))
		field("head", headLine(m))
		printPeers(w, labelWidth, m.ConfiguredPeers)
	}
	if !neverSigns(m) && m.Role != wire.RoleRelay {
		field("finalizer", finalizerLine(m, w.Now()))
	}
	if m.Reader != nil {
		field("reader", readerLine(m))
	}
	if m.Alive {
		field("clock", fmt.Sprintf("%+d ms", m.ClockOffsetMs))
	}
	field("set", settingsCell(m))
	field("vote", map[string]any{
		"voter": "yes", "nonvoter": term.Yellow.Paint("no"), "none": term.Yellow.Paint("no: it is not in the raft group"),
	}[m.Suffrage])
	field("version", m.Version)
	field("nodeos", m.NodeVersion)
	if m.Home != nil {
		field("runs", nodeVersion(m.Home))
		field("config", ShortHash(m.Home.RunsConfig))
		if change := "the change made by operation " + m.Home.Trial; m.Home.TrialFailed {
			field("trial", term.Yellow.Paint(change+" has failed"))
		} else if m.Home.Trial != "" {
			field("trial", change)
		}
	}
	field("fence", m.Fence)
	field("api", m.API)
	field("raft", m.Raft)
	field("p2p", m.P2P)
	field("joined", DateTime(m.Joined))
	field("started", DateTime(m.Started)+" ("+Relative(m.Started, w.Now())+")")
}

func memberID(m wire.Member) any {
	if m.Role == wire.RoleHolder {
		return term.Green.Paint(m.ID)
	}
	return m.ID
}

func roleCell(m wire.Member) any {
	text := m.Role
	if m.Leader {
		text += ", leader"
	}
	if m.Suffrage == "nonvoter" {
		text += ", no vote"
	}
	if m.Role == wire.RoleHolder {
		return term.Green.Paint(text)
	}
	return text
}

func nodeState(m wire.Member) any {
	switch {
	case !m.Alive:
		return term.Red.Paint("not alive")
	case m.Reader != nil && m.Reader.Held != "" && m.Node != "running":
		return term.Yellow.Paint("held")
	case m.Node == "backoff":
		return term.Red.Paint("waiting")
	case m.Node == "failed":
		return term.Red.Paint(m.Node)
	case m.Paused && hasHead(m) && m.Reader == nil && m.Role != wire.RoleRelay: // those roles never produce
		return "paused"
	}
	return m.Node
}

func fitness(m wire.Member) any {
	switch {
	case neverSigns(m):
		return "-"
	case m.Fit:
		return "yes"
	case m.Reason == "":
		return term.Red.Paint("no")
	}
	return term.Red.Paint("no: " + m.Reason)
}

// nodeVersion describes a node's running version, and any pending version or configuration.
func nodeVersion(h *wire.Home) any {
	if h == nil {
		return "-"
	}
	text := OrDash(tagName(h.RunsTag))
	pending := false
	if h.Tag != "" && h.Tag != h.RunsTag {
		text = text + " -> " + tagName(h.Tag)
		pending = true
	}
	switch {
	case h.Offers != "" && h.Offers == h.Refused:
		return term.Red.Paint(text + ", new config " + ShortHash(h.Offers) + " failed")
	case h.Offers != "":
		return term.Yellow.Paint(text + ", new config " + ShortHash(h.Offers) + " pending")
	case pending:
		return term.Yellow.Paint(text)
	}
	return text
}

// tagName returns a version's display name. The version from before the first upgrade has no tag.
func tagName(tag string) string {
	if tag == versions.Genesis {
		return "as configured"
	}
	return tag
}

func settingsCell(m wire.Member) any {
	var list []string
	if m.Priority != 0 {
		list = append(list, "priority "+strconv.Itoa(m.Priority))
	}
	if m.NoFailover {
		list = append(list, "nofailover")
	}
	if m.Maintenance {
		list = append(list, "maintenance"+Until(m.Until))
	}
	if len(list) == 0 {
		return "-"
	}
	return term.Yellow.Paint(strings.Join(list, ", "))
}

func hasUnfitAlert(alerts []wire.Alert, member string) bool {
	return slices.ContainsFunc(alerts, func(a wire.Alert) bool {
		return a.Member == member && (a.Code == wire.AlertMemberUnfit || a.Code == wire.AlertHolderUnfit)
	})
}
