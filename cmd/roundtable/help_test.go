package main

import (
	"cmp"
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"roundtable/cmd/roundtable/exit"
)

// commands lists c and its visible subcommands, parents first, without cobra's own.
func commands(c *cobra.Command) []*cobra.Command {
	list := []*cobra.Command{c}
	for _, below := range c.Commands() {
		if name := below.Name(); name != "help" && name != "completion" && !below.Hidden {
			list = append(list, commands(below)...)
		}
	}
	return list
}

// TestHelp: every command's help fits the width, lists the exit codes and has examples that parse.
func TestHelp(t *testing.T) {
	for _, c := range commands(rootCommand())[1:] {
		path := strings.Fields(c.CommandPath())[1:]
		code, out, errs := command(append(path, "--help")...)
		if code != exit.OK || errs != "" || !strings.Contains(out, exitHelp) {
			t.Errorf("%s: exit %d: %s%s", c.CommandPath(), code, out, errs)
		}
		if !strings.Contains(out, "Examples:\n  roundtable ") {
			t.Errorf("%s has no example", c.CommandPath())
		}
		for _, width := range []int{helpWidth, 80} {
			page := helpPage{width: width}
			for l := range strings.SplitSeq(page.reflow(cmp.Or(c.Long, c.Short))+"\n"+page.usage(c), "\n") {
				if length(l) > width {
					t.Errorf("%s: %d characters, not %d: %s", c.CommandPath(), length(l), width, l)
				}
			}
		}
		for example := range strings.SplitSeq(strings.ReplaceAll(c.Example, " | ssh bp2 ", "\n"), "\n") {
			example, _, _ = strings.Cut(example, " >")
			example, _, _ = strings.Cut(example, " #")
			args := strings.Fields(strings.TrimPrefix(example, "roundtable "))
			found, rest, err := rootCommand().Find(args)
			if err == nil {
				err = found.ParseFlags(rest)
			}
			if err == nil {
				err = found.ValidateArgs(found.Flags().Args())
			}
			if err != nil || !strings.HasPrefix(example, "roundtable ") {
				t.Errorf("%s: the example %q: %v", c.CommandPath(), example, err)
			}
		}
	}
	_, out, _ := command("--help")
	golden(t, "help", out)
	_, out, _ = command("members", "remove", "--help")
	golden(t, "help-remove", out)
}

var mention = regexp.MustCompile(`\broundtable ([a-z]+)(?: ([a-z]+))?`)

// prose are words that follow "roundtable" in a sentence.
var prose = strings.Fields("sets may can must is was on runs binary process manager managers command commands program before cluster owns took that")

// notCommands look like commands but are not.
var notCommands = []string{"roundtable backup repository"} // the first words of a repository's format

// TestNamedCommands: every command that a message or hint mentions exists.
func TestNamedCommands(t *testing.T) {
	root := rootCommand()
	root.InitDefaultCompletionCmd("")
	found := 0
	for _, folder := range []string{"api", "backup", "cluster", "cmd/roundtable", "drill", "fsm", "internal/security", "jobs", "manager", "node"} {
		err := filepath.WalkDir(filepath.Join("..", "..", folder), func(file string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() || !strings.HasSuffix(file, ".go") || strings.HasSuffix(file, "_test.go") {
				return err
			}
			parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
			if err != nil {
				return err
			}
			ast.Inspect(parsed, func(n ast.Node) bool {
				l, ok := n.(*ast.BasicLit)
				if !ok || l.Kind != token.STRING {
					return true
				}
				for _, m := range mention.FindAllStringSubmatch(l.Value, -1) {
					if slices.Contains(prose, m[1]) || slices.Contains(notCommands, m[0]) {
						continue
					}
					found++
					c, rest, err := root.Find(slices.DeleteFunc(m[1:], func(s string) bool { return s == "" }))
					if err != nil || c == root || c.HasSubCommands() && c.Args(c, rest) != nil {
						t.Errorf("%s names %q, which is not a command", file, m[0])
					}
				}
				return true
			})
			return nil
		})
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			t.Fatal(err)
		}
	}
	if found < 20 {
		t.Errorf("only %d mentions of commands were found", found)
	}
}
