package main

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"

	"roundtable/cmd/roundtable/internal/exit"
	"roundtable/cmd/roundtable/internal/term"
	"roundtable/config"
)

// console is a command's input and output, as set by --output, --color and --yes.
type console struct {
	machine
	format   string // table, json or yaml
	out, err *term.Printer
	yes      bool
}

// newConsole validates the output flags. A command without them prints for people.
func newConsole(cmd *cobra.Command) (*console, error) {
	con, color := &console{machine: machineOf(cmd), format: "table"}, "auto"
	if cmd.Flag("output") != nil {
		con.format, color = stringFlag(cmd, "output"), stringFlag(cmd, "color")
	}
	if !slices.Contains(formats, con.format) {
		return nil, exit.Usagef("", "--output must be table, json or yaml, not %q", con.format)
	}
	if !slices.Contains(colorModes, color) {
		return nil, exit.Usagef("", "--color must be auto, always or never, not %q", color)
	}
	newPrinter := func(w io.Writer) *term.Printer {
		p := &term.Printer{Writer: w, Width: term.Columns(w), Now: con.now}
		supported := p.Width > 0 && con.environ("NO_COLOR") == "" && con.environ("TERM") != "dumb"
		p.Color = color == "always" || color == "auto" && supported
		return p
	}
	con.out, con.err = newPrinter(con.stdout), newPrinter(con.stderr)
	con.yes, _ = cmd.Flags().GetBool("yes") // false without the flag
	return con, nil
}

var (
	formats    = []string{"table", "json", "yaml"}
	colorModes = []string{"auto", "always", "never"}
)

type localFunc func(cmd *cobra.Command, args []string, con *console) error

// local completes a command that needs no manager: it adds the output flags and runs f with a console.
func local(cmd *cobra.Command, f localFunc) *cobra.Command {
	cmd.Flags().StringP("output", "o", "table", "table, json or yaml")
	cmd.Flags().String("color", "auto", "auto (on a terminal, unless NO_COLOR is set), always or never")
	annotate(cmd, commonFlag, "output", "color")
	completeFlag(cmd, "output", oneOf(formats...))
	completeFlag(cmd, "color", oneOf(colorModes...))
	check := cmd.Args
	if check != nil {
		cmd.Args = func(cmd *cobra.Command, args []string) error { return explainMissingArg(cmd, args, check(cmd, args)) }
	}
	return interactive(cmd, func(cmd *cobra.Command, args []string, con *console) error {
		if err := convertDurations(cmd); err != nil {
			return err
		}
		if err := f(cmd, args, con); err != nil || con.out.Err == nil {
			return err
		}
		return fmt.Errorf("the output was not written: %w", con.out.Err)
	})
}

// interactive is local for a command that has no machine-readable output.
func interactive(cmd *cobra.Command, f localFunc) *cobra.Command {
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		con, err := newConsole(cmd)
		if err != nil {
			return err
		}
		return f(cmd, args, con)
	}
	return cmd
}

// atHome is local for a command that reads a manager's home: see homeOf.
func atHome(cmd *cobra.Command, f localFunc) *cobra.Command {
	cmd.Flags().String("home", "", "manager's home `DIR` (ROUNDTABLE_HOME)")
	return local(cmd, f)
}

func homeOf(cmd *cobra.Command) string {
	m := machineOf(cmd)
	return cmp.Or(stringFlag(cmd, "home"), m.environ("ROUNDTABLE_HOME"), filepath.Dir(m.socket))
}

func loadConfig(home string) (*config.Config, error) {
	return config.Load(filepath.Join(home, "config.toml"), os.Environ(), nil)
}

// human reports whether the output is for people.
func (con *console) human() bool { return con.format == "table" }

// show prints a JSON document as JSON or YAML, or calls render for people.
func (con *console) show(raw []byte, render func(w *term.Printer)) error {
	switch con.format {
	case "json":
		var b bytes.Buffer
		if err := json.Indent(&b, bytes.TrimSpace(raw), "", "  "); err != nil {
			return err
		}
		_, err := fmt.Fprintln(con.out, b.String())
		return err
	case "yaml":
		b, err := toYAML(raw)
		if err != nil {
			return err
		}
		_, err = con.out.Write(b)
		return err
	}
	render(con.out)
	return nil
}

// showValue is show for a value that is not yet encoded.
func (con *console) showValue(v any, render func(*term.Printer)) error {
	raw, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return con.show(raw, render)
}

// showLine is showValue with one line for people.
func (con *console) showLine(v any, format string, args ...any) error {
	return con.showValue(v, func(w *term.Printer) { w.Line(format, args...) })
}

// showRecord prints one element of a stream: a line of JSON, or a YAML document.
func (con *console) showRecord(raw []byte) error {
	if con.format == "json" {
		_, err := fmt.Fprintf(con.out, "%s\n", raw)
		return err
	}
	fmt.Fprintln(con.out, "---")
	return con.show(raw, nil)
}

// toYAML converts JSON to block-style YAML, keeping the order of keys.
func toYAML(raw []byte) ([]byte, error) {
	var doc yaml.Node
	if err := yaml.Unmarshal(raw, &doc); err != nil {
		return nil, err
	}
	var plain func(n *yaml.Node)
	plain = func(n *yaml.Node) {
		n.Style = 0
		for _, c := range n.Content {
			plain(c)
		}
	}
	plain(&doc)
	var b bytes.Buffer
	e := yaml.NewEncoder(&b)
	e.SetIndent(2)
	if err := e.Encode(&doc); err != nil {
		return nil, err
	}
	return b.Bytes(), e.Close()
}

// All times are printed in UTC and say so, whatever TZ is: members, operators and the chain may be in different zones.

// confirm prompts on a terminal and requires --yes elsewhere. Call it before changing anything. question is called only
// if there is a prompt.
func (con *console) confirm(what string, question func() (string, error)) error {
	if con.yes {
		return nil
	}
	if term.Columns(con.stdin) == 0 {
		return exit.Usagef("add --yes", "cannot %s without confirmation, and there is no terminal", what)
	}
	text, err := question()
	if err != nil {
		return err
	}
	fmt.Fprint(con.err, term.Printable(text)+" [y/N] ")
	answer, err := bufio.NewReader(con.stdin).ReadString('\n')
	switch strings.ToLower(strings.TrimSpace(answer)) {
	case "y", "yes":
		return nil
	}
	if err != nil {
		con.err.Line("")
	}
	return exit.New(exit.Failed, "nothing was changed", "")
}
