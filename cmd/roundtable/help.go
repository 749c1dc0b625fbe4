package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"roundtable/cmd/roundtable/term"
)

var groups = []*cobra.Group{
	{ID: "week", Title: "An ordinary week:"},
	{ID: "begin", Title: "Get started:"},
	{ID: "inspect", Title: "Inspect the cluster:"},
	{ID: "change", Title: "Change the cluster:"},
	{ID: "run", Title: "On a member's host:"},
	{ID: "try", Title: "Test it on this machine:"},
	{ID: "self", Title: "This program:"},
}

// commandOrder sets the order of the commands in the first two groups. Other groups are sorted alphabetically.
var commandOrder = []string{
	"status", "report", "history", "logs", "doctor", "handoff", "maintenance", "restart", "upgrade", "config", "backup", "job",
	"init", "attach", "takeover", "sandbox",
}

// commandsOf returns the subcommands that the help lists in a group.
func commandsOf(cmd *cobra.Command, group string) []*cobra.Command {
	list := slices.DeleteFunc(slices.Clone(cmd.Commands()), func(c *cobra.Command) bool {
		return c.GroupID != group || (!c.IsAvailableCommand() && c.Name() != "help")
	})
	if group == "begin" || group == "week" {
		slices.SortStableFunc(list, func(a, b *cobra.Command) int {
			return slices.Index(commandOrder, a.Name()) - slices.Index(commandOrder, b.Name())
		})
	}
	return list
}

// helpWidth is the maximum width of the help. It is also used when there is no terminal.
const helpWidth = 100

// printHelp prints --help, wrapped to the terminal.
func printHelp(cmd *cobra.Command, _ []string) {
	w := cmd.OutOrStdout()
	page := helpPage{width: helpWidth}
	if n := term.Columns(w); n > 0 {
		page = helpPage{width: min(n, helpWidth), terminal: true}
	}
	fmt.Fprintf(w, "%s\n\n%s", page.reflow(cmp.Or(cmd.Long, cmd.Short)), page.usage(cmd))
}

// helpPage lays out the help. On a terminal, it never splits a command across lines.
type helpPage struct {
	width    int
	terminal bool
}

// reflow rewraps text. It first joins lines that were wrapped only for length. An indented two-column line wraps
// within its second column.
func (p helpPage) reflow(text string) string {
	const minWrappedLength = 80 // a shorter line was broken on purpose
	isProse := func(line string) bool { return line != "" && line[0] != ' ' }
	var lines []string
	for l := range strings.SplitSeq(text, "\n") {
		first, _, _ := strings.Cut(l, " ")
		n := len(lines) - 1
		continuesProse := n >= 0 && isProse(l) && isProse(lines[n])
		if continuesProse && length(lastLine(lines[n]))+1+length(first) > minWrappedLength {
			lines[n] += "\n" + l
			continue
		}
		lines = append(lines, l)
	}
	for i, l := range lines {
		l = strings.ReplaceAll(l, "\n", " ")
		indent := length(l) - length(strings.TrimLeft(l, " "))
		if at := strings.Index(l[indent:], "  "); indent > 0 && at > 0 {
			if column := len(l) - len(strings.TrimLeft(l[indent+at:], " ")); column < p.width/2 {
				indent = column
			}
		}
		lines[i] = p.wrapHanging(l, indent)
	}
	return strings.Join(lines, "\n")
}

func lastLine(s string) string { return s[strings.LastIndexByte(s, '\n')+1:] }

func length(s string) int { return len([]rune(s)) }

func (p helpPage) wrapHanging(l string, indent int) string {
	if length(l) <= p.width {
		return l
	}
	wrap := term.WrapWords
	room := p.width - indent
	if p.terminal {
		wrap = term.Wrap
	}
	return l[:indent] + strings.Join(wrap(l[indent:], room, room), "\n"+strings.Repeat(" ", indent))
}

// usage returns the help text that follows the description.
func (p helpPage) usage(cmd *cobra.Command) string {
	var b strings.Builder
	b.WriteString("Usage:\n")
	if cmd.Runnable() && cmd.HasParent() {
		fmt.Fprintf(&b, "  %s\n", cmd.UseLine())
	}
	if cmd.HasAvailableSubCommands() {
		fmt.Fprintf(&b, "  %s COMMAND\n", cmd.CommandPath())
	}
	if len(cmd.Aliases) > 0 {
		fmt.Fprintf(&b, "\nAliases:\n  %s\n", cmd.NameAndAliases())
	}
	if cmd.HasExample() {
		b.WriteString("\nExamples:\n")
		for l := range strings.SplitSeq(cmd.Example, "\n") {
			b.WriteString(p.example(l))
		}
	}
	list := func(title, group string) {
		for i, c := range commandsOf(cmd, group) {
			if i == 0 {
				fmt.Fprintf(&b, "\n%s\n", title)
			}
			b.WriteString(p.wrapHanging(fmt.Sprintf("  %-*s  %s", c.NamePadding(), c.Name(), c.Short),
				c.NamePadding()+4) + "\n")
		}
	}
	for _, g := range cmd.Groups() {
		list(g.Title, g.ID)
	}
	list("Commands:", "")
	if own := p.flagUsage(cmd, false); own != "" {
		fmt.Fprintf(&b, "\nFlags:\n%s", own)
	}
	if common := p.flagUsage(cmd, true); common != "" {
		fmt.Fprintf(&b, "\nCommon flags:\n%s", common)
	}
	if cmd.HasAvailableSubCommands() {
		fmt.Fprintf(&b, "\nMore about a command: %s COMMAND --help\n", cmd.CommandPath())
	}
	fmt.Fprintf(&b, "\n%s\n", p.reflow(exitHelp))
	return b.String()
}

// example indents a command line. Without a terminal, it breaks a long line with a backslash before a flag, so that it
// can still be pasted.
func (p helpPage) example(l string) string {
	var b strings.Builder
	b.WriteString("  ")
	at := 2
	for i, part := range strings.Split(l, " --") {
		if i > 0 {
			part = " --" + part
		}
		if i > 0 && at+length(part)+2 > p.width && !p.terminal {
			b.WriteString(" \\\n     ")
			at = 5
		}
		b.WriteString(part)
		at += length(part)
	}
	return b.String() + "\n"
}

// flagUsage describes the flags that most commands share if common is set, or else the command's own.
func (p helpPage) flagUsage(cmd *cobra.Command, common bool) string {
	set := pflag.NewFlagSet("", pflag.ContinueOnError)
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if _, is := f.Annotations[commonFlag]; is == common {
			set.AddFlag(withoutBoolSyntax(f))
		}
	})
	if !set.HasAvailableFlags() {
		return ""
	}
	if !p.terminal {
		return set.FlagUsagesWrapped(p.width)
	}
	return p.reflow(set.FlagUsages())
}

// withoutBoolSyntax returns a flag that pflag describes as --name, not as --name[=true|false].
func withoutBoolSyntax(f *pflag.Flag) *pflag.Flag {
	if f.Value.Type() != "bool" {
		return f
	}
	plain := *f
	plain.Value = struct{ pflag.Value }{f.Value} // hides the method IsBoolFlag
	return &plain
}

func showHelp(cmd *cobra.Command, _ []string) error { return cmd.Help() }
