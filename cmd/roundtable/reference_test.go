package main

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

const referenceHead = `# Commands

<!-- Written by: go test ./cmd/roundtable -run Reference -rewrite. Change the commands' help instead. -->

` + "`roundtable COMMAND --help`" + ` has details and examples. ` + "`--output json`" + ` prints the API response ([api.md](api.md)).

| exit code | meaning |
|---|---|
| 0 | done |
| 1 | refused or failed; the message has a hint |
| 2 | usage error; nothing was sent |
| 3 | no manager answered |
| 4 | timed out; the operation may still be running |
| 5 | a drill or the demo could not judge the missed slots, because the machine was overloaded |

With ` + "`--output json`" + ` or ` + "`yaml`" + `, an error is also printed on stdout, in [the API's format](errors.md): ` +
	"`{\"error\":{\"code\":...,\"message\":...,\"hint\":...}}`" + `.
The hint is left out if there is none. The code is the API's error code if there is one.
Otherwise it is ` + "`failed`, `usage`, `unreachable` or `not_finished`" + ` for the exit codes 1 to 4.

Stdout always holds a single document. If the command also has a result, such as the operation that failed, the error
is a field of that result. In a stream, the error is the last line. In two cases the error appears on stderr alone:
after a partial list, and after a result that the command printed before it continued, as with ` + "`members add --wait`" + `.

` + "`status --check`" + ` uses Nagios exit codes. ` + "`source <(roundtable completion bash)`" + ` completes commands, members and operations.

A command looks for a manager in this order: its flags, the environment, the [context](#roundtable-context), and then
this machine (the socket in /var/lib/roundtable, or 127.0.0.1:9080). If a server is slow or down, the command tries the
next one. If the local manager is down, read-only commands ask the other members.
`

// flagRow describes a flag, with or without its default.
func flagRow(f *pflag.Flag, withDefault bool) string {
	kind, about := pflag.UnquoteUsage(f)
	if kind != "" {
		kind = " " + kind
	}
	if withDefault && !slices.Contains([]string{"", "false", "0", "[]", "0s"}, f.DefValue) {
		about += " (default " + f.DefValue + ")"
	}
	return fmt.Sprintf("| `--%s%s` | %s |\n", f.Name, kind, strings.ReplaceAll(about, "|", "\\|"))
}

// flagsOf returns a command's common flags, or its own.
func flagsOf(c *cobra.Command, common bool) (list []*pflag.Flag) {
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if _, is := f.Annotations[commonFlag]; is == common && !f.Hidden && f.Name != "help" {
			list = append(list, f)
		}
	})
	return list
}

// sharedFlags picks the rows of the shared table: for each flag name, the description that most commands use, if
// several do. So that no name has two rows, a name in the common table is picked only with the same description.
func sharedFlags(all []*cobra.Command, common []*pflag.Flag) map[string][]*pflag.Flag {
	byLine, shared := map[string][]*pflag.Flag{}, map[string][]*pflag.Flag{}
	for _, c := range all {
		for _, f := range flagsOf(c, false) {
			l := flagRow(f, false)
			byLine[l] = append(byLine[l], f)
			if len(byLine[l]) > max(1, len(shared[f.Name])) {
				shared[f.Name] = byLine[l]
			}
		}
	}
	for _, f := range common {
		if same := shared[f.Name]; len(same) > 0 && flagRow(same[0], true) != flagRow(f, true) {
			delete(shared, f.Name)
		}
	}
	return shared
}

func sameDefault(flags []*pflag.Flag) bool {
	return !slices.ContainsFunc(flags, func(f *pflag.Flag) bool { return f.DefValue != flags[0].DefValue })
}

// reference is docs/reference/cli.md. A flag that several commands have in common is described once.
func reference() string {
	var b bytes.Buffer
	b.WriteString(referenceHead)
	all := commands(rootCommand())
	status := all[slices.IndexFunc(all, func(c *cobra.Command) bool { return c.Name() == "status" })]
	common := flagsOf(status, true)
	b.WriteString("\n## Common flags\n\nMost commands take these flags. " +
		"If a command's own table lists one of them, that description applies.\n\n| flag | |\n|---|---|\n")
	for _, f := range common {
		b.WriteString(flagRow(f, true))
	}
	shared := sharedFlags(all, common)
	b.WriteString("\nSeveral commands share the following flags. A command takes those that its usage line lists in " +
		"brackets.\nA value in the brackets is that command's default.\n" +
		"\n| flag | |\n|---|---|\n")
	for _, name := range slices.Sorted(maps.Keys(shared)) {
		if !slices.ContainsFunc(common, func(f *pflag.Flag) bool { return f.Name == name }) {
			b.WriteString(flagRow(shared[name][0], sameDefault(shared[name])))
		}
	}
	for _, c := range all {
		if !c.HasParent() {
			continue
		}
		fmt.Fprintf(&b, "\n%s %s\n\n%s.\n", strings.Repeat("#", min(1+strings.Count(c.CommandPath(), " "), 4)),
			c.CommandPath(), strings.TrimSuffix(c.Short, "."))
		if c.Runnable() {
			use := strings.TrimSuffix(c.UseLine(), " [flags]")
			for _, f := range flagsOf(c, false) {
				if !slices.Contains(shared[f.Name], f) {
					continue
				}
				name := f.Name
				if !sameDefault(shared[f.Name]) {
					name += "=" + f.DefValue
				}
				use += " [--" + name + "]"
			}
			if use != c.CommandPath() {
				fmt.Fprintf(&b, "\n`%s`\n", use)
			}
		}
		head := "\n| flag | |\n|---|---|\n"
		for _, f := range flagsOf(c, false) {
			if !slices.Contains(shared[f.Name], f) {
				b.WriteString(head + flagRow(f, true))
				head = ""
			}
		}
	}
	return b.String()
}

// TestReference: docs/reference/cli.md matches the commands' help.
func TestReference(t *testing.T) {
	file := filepath.Join("..", "..", "docs", "reference", "cli.md")
	got := reference()
	if *rewrite {
		must(t, os.WriteFile(file, []byte(got), 0o644))
	}
	if d := cmp.Diff(readFile(t, file), got); d != "" {
		t.Errorf("%s does not match the commands' help (go test ./cmd/roundtable -run Reference -rewrite):\n%s", file, d)
	}
}
