package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"roundtable/cmd/roundtable/exit"
)

// manPagesCommand writes the manual pages that the packages install.
func manPagesCommand() *cobra.Command {
	return &cobra.Command{
		Use: "manpages DIR", Short: "Write a manual page for each command", Hidden: true, Args: cobra.ExactArgs(1),
		Long: "Writes a manual page for each command into a folder: roundtable.1, roundtable-status.1 and so on. " +
			"Their date is taken from\n" +
			"SOURCE_DATE_EPOCH, if it is set.",
		Example: "roundtable manpages ~/.local/share/man/man1",
		RunE: func(cmd *cobra.Command, args []string) error {
			date := ""
			if text := os.Getenv("SOURCE_DATE_EPOCH"); text != "" {
				seconds, err := strconv.ParseInt(text, 10, 64)
				if err != nil {
					return exit.Usagef("use seconds since 1970", "invalid SOURCE_DATE_EPOCH %q", text)
				}
				date = time.Unix(seconds, 0).UTC().Format(time.DateOnly)
			}
			if err := os.MkdirAll(args[0], 0o755); err != nil {
				return err
			}
			return writeManPages(cmd.Root(), args[0], date)
		},
	}
}

func writeManPages(cmd *cobra.Command, dir, date string) error {
	cmd.InitDefaultHelpFlag()
	name := strings.ReplaceAll(cmd.CommandPath(), " ", "-")
	if err := os.WriteFile(filepath.Join(dir, name+".1"), []byte(manPage(cmd, date)), 0o644); err != nil {
		return err
	}
	for _, c := range manSubcommands(cmd) {
		if err := writeManPages(c, dir, date); err != nil {
			return err
		}
	}
	return nil
}

// manSubcommands returns the subcommands that have a page.
func manSubcommands(cmd *cobra.Command) []*cobra.Command {
	return slices.DeleteFunc(slices.Clone(cmd.Commands()), func(c *cobra.Command) bool { return !c.IsAvailableCommand() })
}

// manPage returns the page of one command in man(7) format.
func manPage(cmd *cobra.Command, date string) string {
	var b strings.Builder
	p := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	name := strings.ReplaceAll(cmd.CommandPath(), " ", "-")
	p(`.TH "%s" 1 "%s" "roundtable %s" "Roundtable"`, roff(strings.ToUpper(name)), date, roff(version))
	p(".SH NAME\n%s \\- %s", roff(name), roff(cmd.Short))
	p(".SH SYNOPSIS")
	if subcommands := manSubcommands(cmd); len(subcommands) > 0 {
		p(".B %s\n.I COMMAND", roff(cmd.CommandPath()))
		if cmd.HasParent() && cmd.Runnable() {
			p(".br\n.B %s", roff(cmd.UseLine()))
		}
	} else {
		p(".B %s", roff(cmd.UseLine()))
	}
	p(".SH DESCRIPTION\n%s", roffText(cmp.Or(cmd.Long, cmd.Short)))
	if subcommands := manSubcommands(cmd); len(subcommands) > 0 {
		p(".SH COMMANDS")
		for _, c := range subcommands {
			p(".TP\n.BR %s (1)\n%s", roff(name+"-"+c.Name()), roff(c.Short))
		}
	}
	if flags := cmd.NonInheritedFlags(); flags.HasAvailableFlags() {
		p(".SH OPTIONS\n%s", strings.TrimSuffix(roffFlags(flags), "\n"))
	}
	if flags := cmd.InheritedFlags(); flags.HasAvailableFlags() {
		p(".SH OPTIONS OF ALL COMMANDS\n%s", strings.TrimSuffix(roffFlags(flags), "\n"))
	}
	if cmd.HasExample() {
		p(".SH EXAMPLES\n.nf\n%s\n.fi", roff(cmd.Example))
	}
	p(".SH EXIT STATUS\n%s.", roff(strings.TrimPrefix(exitHelp, "Exit codes: ")))
	if !cmd.HasParent() {
		p(".SH FILES\n.TP\n.I /var/lib/roundtable\nThe home of this host's manager: its configuration\n" +
			".RI ( config.toml ),\nkeys, and nodeos' data.")
		p(".TP\n.I /usr/share/doc/roundtable/troubleshooting.md\nWhat to do when something is wrong. " +
			"The rest of the manual is in the same directory.")
		return b.String()
	}
	p(".SH SEE ALSO\n.BR %s (1)", roff(strings.ReplaceAll(cmd.Parent().CommandPath(), " ", "-")))
	return b.String()
}

func roffFlags(flags *pflag.FlagSet) string {
	var b strings.Builder
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Hidden || f.Deprecated != "" {
			return
		}
		value, usage := pflag.UnquoteUsage(f)
		b.WriteString(".TP\n")
		if f.Shorthand != "" {
			fmt.Fprintf(&b, "\\fB\\-%s\\fR, ", f.Shorthand)
		}
		fmt.Fprintf(&b, "\\fB%s\\fR", roff("--"+f.Name))
		if value != "" {
			fmt.Fprintf(&b, " \\fI%s\\fR", roff(value))
		}
		if !slices.Contains([]string{"", "0", "0s", "false", "[]"}, f.DefValue) {
			usage += " (default " + f.DefValue + ")"
		}
		fmt.Fprintf(&b, "\n%s\n", roff(usage))
	})
	return b.String()
}

// roffText formats paragraphs and leaves indented lines unfilled.
func roffText(text string) string {
	var b strings.Builder
	verbatim := false
	for line := range strings.Lines(strings.TrimSpace(text)) {
		line = strings.TrimRight(line, "\n")
		if indented := strings.HasPrefix(line, " "); indented != verbatim && line != "" {
			verbatim = indented
			if verbatim {
				b.WriteString(".nf\n")
			} else {
				b.WriteString(".fi\n")
			}
		}
		if line == "" {
			b.WriteString(".PP\n")
			continue
		}
		b.WriteString(roff(line) + "\n")
	}
	if verbatim {
		b.WriteString(".fi\n")
	}
	return strings.TrimSuffix(b.String(), "\n")
}

// roff escapes text so that none of it is read as a roff request.
func roff(text string) string {
	text = strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", `\(ga`, "^", `\(ha`, "~", `\(ti`, `"`, `\(dq`).Replace(text)
	lines := strings.Split(text, "\n")
	for i, l := range lines {
		if strings.HasPrefix(l, ".") {
			lines[i] = `\&` + l
		}
	}
	return strings.Join(lines, "\n")
}
