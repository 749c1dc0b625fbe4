package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"roundtable/cmd/roundtable/internal/term"
)

var groups = []*cobra.Group{
	{ID: "begin", Title: "Get started:"},
	{ID: "daily", Title: "Every day:"},
	{ID: "inspect", Title: "Inspect the cluster:"},
	{ID: "change", Title: "Change the cluster:"},
	{ID: "run", Title: "Run a manager:"},
	{ID: "try", Title: "Test it on this machine:"},
	{ID: "self", Title: "This program:"},
}

// firstCommands is the order of the first two groups. The others are alphabetical.
var firstCommands = []string{"init", "attach", "sandbox", "status", "handoff", "history", "logs", "doctor", "maintenance"}

// commandsOf returns the subcommands that the help lists in a group.
func commandsOf(cmd *cobra.Command, group string) []*cobra.Command {
	list := slices.DeleteFunc(slices.Clone(cmd.Commands()), func(c *cobra.Command) bool {
		return c.GroupID != group || !c.IsAvailableCommand() && c.Name() != "help"
	})
	if group == "begin" || group == "daily" {
		slices.SortStableFunc(list, func(a, b *cobra.Command) int {
			return slices.Index(firstCommands, a.Name()) - slices.Index(firstCommands, b.Name())
		})
	}
	return list
}

// helpWidth is the maximum width of the help, and its width without a terminal.
const helpWidth = 100

// printHelp prints --help, wrapped to the terminal.
func printHelp(cmd *cobra.Command, _ []string) {
	w := cmd.OutOrStdout()
	width := helpWidth
	if n := term.Columns(w); n > 0 {
		width = min(n, helpWidth)
	}
	fmt.Fprintf(w, "%s\n\n%s", reflow(cmp.Or(cmd.Long, cmd.Short), width), usage(cmd, width))
}

// reflow rewraps a text. Lines that were broken only for their length are joined first; indented lines hang below their
// second column.
func reflow(text string, width int) string {
	const full = 80 // a shorter line was broken on purpose
	var lines []string
	for l := range strings.SplitSeq(text, "\n") {
		first, _, _ := strings.Cut(l, " ")
		if n := len(lines) - 1; n >= 0 && l != "" && l[0] != ' ' && lines[n] != "" && lines[n][0] != ' ' &&
			length(lastLine(lines[n]))+1+length(first) > full {
			lines[n] += "\n" + l
			continue
		}
		lines = append(lines, l)
	}
	for i, l := range lines {
		l = strings.ReplaceAll(l, "\n", " ")
		indent := length(l) - length(strings.TrimLeft(l, " "))
		if at := strings.Index(l[indent:], "  "); indent > 0 && at > 0 {
			if column := len(l) - len(strings.TrimLeft(l[indent+at:], " ")); column < width/2 {
				indent = column
			}
		}
		lines[i] = hanging(l, indent, width)
	}
	return strings.Join(lines, "\n")
}

func lastLine(s string) string { return s[strings.LastIndexByte(s, '\n')+1:] }

func length(s string) int { return len([]rune(s)) }

// hanging wraps a line and indents its continuation.
func hanging(l string, indent, width int) string {
	if length(l) <= width {
		return l
	}
	head, rest := l[:indent], l[indent:]
	return head + strings.Join(term.Wrap(rest, width-indent, width-indent), "\n"+strings.Repeat(" ", indent))
}

// usage returns the part of the help below the description.
func usage(cmd *cobra.Command, width int) string {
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
			b.WriteString(example(l, width))
		}
	}
	list := func(title, group string) {
		for i, c := range commandsOf(cmd, group) {
			if i == 0 {
				fmt.Fprintf(&b, "\n%s\n", title)
			}
			b.WriteString(hanging(fmt.Sprintf("  %-*s  %s", c.NamePadding(), c.Name(), c.Short), c.NamePadding()+4, width) + "\n")
		}
	}
	for _, g := range cmd.Groups() {
		list(g.Title, g.ID)
	}
	list("Commands:", "")
	if own := flagUsage(cmd, false, width); own != "" {
		fmt.Fprintf(&b, "\nFlags:\n%s", own)
	}
	if common := flagUsage(cmd, true, width); common != "" {
		fmt.Fprintf(&b, "\nCommon flags:\n%s", common)
	}
	if cmd.HasAvailableSubCommands() {
		fmt.Fprintf(&b, "\nMore about a command: %s COMMAND --help\n", cmd.CommandPath())
	}
	fmt.Fprintf(&b, "\n%s\n", reflow(exitHelp, width))
	return b.String()
}

// example breaks a command line before its flags, so that it can still be pasted.
func example(l string, width int) string {
	var b strings.Builder
	b.WriteString("  ")
	at := 2
	for i, part := range strings.Split(l, " --") {
		if i > 0 {
			part = " --" + part
		}
		if i > 0 && at+length(part)+2 > width {
			b.WriteString(" \\\n     ")
			at = 5
		}
		b.WriteString(part)
		at += length(part)
	}
	return b.String() + "\n"
}

// flagUsage describes a command's own flags, or those that most commands have.
func flagUsage(cmd *cobra.Command, common bool, width int) string {
	set := pflag.NewFlagSet("", pflag.ContinueOnError)
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if _, is := f.Annotations[commonFlag]; is == common {
			set.AddFlag(f)
		}
	})
	if !set.HasAvailableFlags() {
		return ""
	}
	return set.FlagUsagesWrapped(width)
}

func showHelp(cmd *cobra.Command, _ []string) error { return cmd.Help() }
