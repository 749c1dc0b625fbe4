package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"roundtable/api"
	nodeversions "roundtable/node/versions"
)

// printMembers shows one line for each member, and below them why one is not fit, unless an alert has said it.
func printMembers(w *printer, list []api.Member, alerts []api.Alert) {
	rows := [][]any{}
	var notes []string
	for _, m := range list {
		fits := good(m.Fit)
		if m.Role == api.RoleWitness {
			fits = "-"
		} else if !m.Fit && m.Alive && m.Reason != "" && !slices.ContainsFunc(alerts, func(a api.Alert) bool { return strings.Contains(a.Text, m.Reason) }) {
			notes = append(notes, m.ID+" is not fit: "+m.Reason)
		}
		head, lag, peers, clock := measures(m)
		rows = append(rows, []any{memberID(m), role(m), nodeState(m), head, lag, peers, clock, fits})
	}
	w.table([]string{"member", "role", "node", "head", "lag", "peers", "clock", "fit"}, rows)
	for _, n := range notes {
		w.para(red("").ink, "", n)
	}
}

// measures returns a member's figures: "?" for what is unknown, and "-" for what a witness does not have.
func measures(m api.Member) (head, lag, peers, clock any) {
	head, lag, peers, clock = "?", "?", "?", "?"
	if m.Alive {
		clock = fmt.Sprintf("%+d ms", m.ClockOffsetMs)
	}
	switch {
	case m.Role == api.RoleWitness:
		head, lag, peers = "-", "-", "-"
	case hasHead(m):
		head, lag, peers = m.Head.Num, m.Lag, m.Peers
	}
	return head, lag, peers, clock
}

// hasHead reports whether a member's node is known to run and has answered.
func hasHead(m api.Member) bool { return m.Alive && m.Node == "running" && m.Head.Num > 0 }

// headLine describes a node's place on the chain.
func headLine(m api.Member) string {
	switch {
	case hasHead(m):
		return fmt.Sprintf("block %d, %s behind the best; irreversible up to %d; %s",
			m.Head.Num, count(int(m.Lag), "slot"), m.LIB, count(m.Peers, "peer")) //nolint:gosec // a lag is small
	case m.Head.Num > 0:
		return fmt.Sprintf("unknown; last seen at block %d", m.Head.Num)
	}
	return "unknown"
}

// printHomes shows what the members run, and what an operator set on them.
func (a *app) printHomes(w *printer, list []api.Member) {
	rows := [][]any{}
	for _, m := range list {
		rows = append(rows, []any{m.ID, dash(m.Version), dash(m.NodeVersion), runs(m.Home), settings(m), since(m.Started, a.now())})
	}
	w.table([]string{"member", "version", "nodeos", "runs", "set", "started"}, rows)
}

func (a *app) memberShowCommand() *cobra.Command {
	return a.asks(&cobra.Command{
		Use: "show ID", Short: "Show member details, including addresses", Args: cobra.ExactArgs(1),
		Example: "roundtable members show m1", ValidArgsFunction: a.completeMembers,
		RunE: func(cmd *cobra.Command, args []string) error {
			var m api.Member
			return a.get(cmd.Context(), memberPath(args[0]), &m, func(w *printer) { a.printMember(w, m) })
		},
	})
}

// printMember shows all of one member.
func (a *app) printMember(w *printer, m api.Member) {
	w.line("%s", memberID(m))
	line := func(name string, value any) {
		ink := ""
		if marked, ok := value.(inked); ok {
			ink, value = marked.ink, marked.text
		}
		if text := fmt.Sprint(value); text != "" && text != "-" {
			w.para(ink, fmt.Sprintf("  %-11s", name), text)
		}
	}
	line("role", role(m))
	switch {
	case m.Alive:
		line("alive", "yes")
	case m.SeenSeconds < 0:
		line("alive", red("no: not heard since the member that answers started"))
	default:
		line("alive", red(fmt.Sprintf("no: last heard %.0f s ago", m.SeenSeconds)))
	}
	line("fit", fit(m))
	if m.Role != api.RoleWitness {
		line("node", nodeState(m))
		line("head", headLine(m))
	}
	if m.Alive {
		line("clock", fmt.Sprintf("%+d ms", m.ClockOffsetMs))
	}
	line("set", settings(m))
	line("vote", map[string]any{"voter": "yes", "nonvoter": yellow("no"), "none": yellow("no: it is not in the raft group")}[m.Suffrage])
	line("version", m.Version)
	line("nodeos", m.NodeVersion)
	if m.Home != nil {
		line("runs", runs(m.Home))
		line("config", short8(m.Home.RunsConfig))
	}
	line("fence", m.Fence)
	line("api", m.API)
	line("raft", m.Raft)
	line("p2p", m.P2P)
	line("joined", moment(m.Joined))
	line("started", moment(m.Started)+" ("+since(m.Started, a.now())+")")
}

func memberID(m api.Member) any {
	if m.Role == api.RoleHolder {
		return green(m.ID)
	}
	return m.ID
}

func role(m api.Member) any {
	text := m.Role
	if m.Leader {
		text += ", leader"
	}
	if m.Suffrage == "nonvoter" {
		text += ", no vote"
	}
	if m.Role == api.RoleHolder {
		return green(text)
	}
	return text
}

func nodeState(m api.Member) any {
	switch {
	case !m.Alive:
		return red("not alive")
	case m.Node == "backoff":
		return red("waiting")
	case m.Node == "failed":
		return red(m.Node)
	case m.Paused && hasHead(m):
		return "paused"
	}
	return m.Node
}

// fit is whether a member could have the lease, or why not.
func fit(m api.Member) any {
	switch {
	case m.Role == api.RoleWitness:
		return "-"
	case m.Fit:
		return "yes"
	case m.Reason == "":
		return red("no")
	}
	return red("no: " + m.Reason)
}

// runs is which version a member's node runs, and what it is to run or waits for beside.
func runs(h *api.Home) any {
	if h == nil {
		return "-"
	}
	text, wants := dash(tagName(h.RunsTag)), false
	if h.Tag != "" && h.Tag != h.RunsTag {
		text, wants = text+" -> "+tagName(h.Tag), true
	}
	switch {
	case h.Offers != "" && h.Offers == h.Refused:
		return red(text + ", new config " + short8(h.Offers) + " failed")
	case h.Offers != "":
		return yellow(text + ", new config " + short8(h.Offers) + " waits")
	case wants:
		return yellow(text)
	}
	return text
}

// tagName is a version as people know it: the one that a node had before the first upgrade has no tag of its own.
func tagName(tag string) string {
	if tag == nodeversions.Genesis {
		return "as configured"
	}
	return tag
}

// short8 is enough of a hash to recognise it.
func short8(hash string) string { return hash[:min(len(hash), 8)] }

// settings is what an operator set on a member.
func settings(m api.Member) any {
	var list []string
	if m.Priority != 0 {
		list = append(list, "priority "+strconv.Itoa(m.Priority))
	}
	if m.NoFailover {
		list = append(list, "nofailover")
	}
	if m.Maintenance {
		text := "maintenance"
		if m.Until != "" {
			text += " until " + moment(m.Until)
		}
		list = append(list, text)
	}
	if len(list) == 0 {
		return "-"
	}
	return yellow(strings.Join(list, ", "))
}
