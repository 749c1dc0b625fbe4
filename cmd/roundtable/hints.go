package main

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"roundtable/api/alert"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/doctor"
	"roundtable/internal/hint"
	"roundtable/internal/instance"
)

// A command pasted from a hint must act on the right cluster, so hints are rewritten to select the cluster the same way
// the user did.

// clusterSelector describes how the command line or the environment selects a cluster.
type clusterSelector struct {
	flag     string // the selecting flag, such as "instance"; "" if none
	flagArgs string // the flags and their values, with a leading space
	service  string // the systemd service of a named local instance, or ""

	root *cobra.Command // reused: cobra never frees a command tree, so rebuilding it would leak in status --watch
}

func clusterSelectorOf(cmd *cobra.Command) (n clusterSelector) {
	n.root = cmd.Root()
	if cmd.Flag("home") == nil {
		return n
	}
	if name := instance.Of(homeOf(cmd)); name != instance.Default {
		n.service = name.Service()
	}
	given := func(flag string) string {
		if !cmd.Flags().Changed(flag) {
			return ""
		}
		if list, ok := cmd.Flag(flag).Value.(pflag.SliceValue); ok {
			return strings.Join(list.GetSlice(), ",")
		}
		return stringFlag(cmd, flag)
	}
	// selectInstance has turned ROUNDTABLE_INSTANCE into --home. The other variables apply to a pasted command too.
	for _, flag := range []string{"instance", "home", "context", "server"} {
		if value := given(flag); value != "" && (flag != "server" || (cmd.Flag("ca") != nil && !strings.Contains(value, "@"))) {
			n.flag, n.flagArgs = flag, " --"+flag+" "+hint.Quote(value)
			break
		}
	}
	for _, flag := range []string{"ca", "token-file"} {
		if value := given(flag); value != "" && n.flag == "server" {
			n.flagArgs += " --" + flag + " " + hint.Quote(value)
		}
	}
	return n
}

var (
	// managerFlagPattern matches the flag that a manager puts in hints to select its own cluster. The flag is valid
	// only on the manager's host.
	managerFlagPattern    = regexp.MustCompile(` --(instance|home) ('.*'|\S+)$`)
	clusterFlagPattern    = regexp.MustCompile(` --(instance|home|context|server|dir)\b`)
	serviceCommandPattern = regexp.MustCompile(`\b(systemctl [a-z -]+|journalctl -u) roundtable($|[ ,;)])`)
)

// rewriteAlertText makes the commands in an alert select the cluster with the user's flag, if they accept it. Commands
// to be run on a member's host keep the flag that the manager wrote, since only it knows that member's home.
func (n clusterSelector) rewriteAlertText(member, text string) string {
	return hint.EditCommands(text, func(args string) string {
		cmd, _, err := n.root.Find(strings.Fields(args))
		if err != nil || cmd.Flag(cmp.Or(n.flag, "context")) == nil {
			return args
		}
		if member != "" && n.flag == "home" && hint.NeedsHost(args) {
			return args
		}
		return managerFlagPattern.ReplaceAllString(args, "") + n.flagArgs
	})
}

// commandMentionPattern matches a command anywhere in a sentence, up to the end of its clause.
var commandMentionPattern = regexp.MustCompile(`(^|[\s(])roundtable(?: [^\s|;&()]*[^\s|;&(),.:])+`)

// joinedCommandPattern matches the start of a further command in the same clause.
var joinedCommandPattern = regexp.MustCompile(` (?:and|or|then|with|run)( roundtable )`)

// rewriteHint adds the cluster flag to the commands in an error's or check's hint, even mid-sentence.
func (n clusterSelector) rewriteHint(text string) string {
	if n.service != "" {
		text = serviceCommandPattern.ReplaceAllString(text, "$1 "+n.service+"$2")
	}
	if n.flag == "" {
		return text
	}
	return commandMentionPattern.ReplaceAllStringFunc(text, n.rewriteClause)
}

// rewriteClause adds the cluster flag to each command in a match of commandMentionPattern.
func (n clusterSelector) rewriteClause(clause string) string {
	if next := joinedCommandPattern.FindStringSubmatchIndex(clause); next != nil {
		return n.rewriteClause(clause[:next[2]]) + n.rewriteClause(clause[next[2]:])
	}
	cmd, rest, err := n.root.Find(strings.Fields(clause)[1:])
	if err != nil || cmd.Flag(n.flag) == nil || clusterFlagPattern.MatchString(clause) || slices.Contains(rest, "--help") {
		return clause
	}
	return strings.Replace(clause, cmd.CommandPath(), cmd.CommandPath()+n.flagArgs, 1)
}

func (n clusterSelector) rewriteAlerts(alerts []wire.Alert) []wire.Alert {
	for i, a := range alerts {
		alerts[i] = alert.MapCommands(a, func(command string) string { return n.rewriteAlertText(a.Member, command) })
	}
	return alerts
}

// rewriteFixes adds the cluster flag to doctor's advice, but not the local --home to commands for another host.
func (n clusterSelector) rewriteFixes(checks []doctor.Check) {
	for i, c := range checks {
		if c.OtherMember != "" {
			checks[i].Fix = n.rewriteAlertText(c.OtherMember, c.Fix)
		} else {
			checks[i].Fix = n.rewriteHint(c.Fix)
		}
	}
}
