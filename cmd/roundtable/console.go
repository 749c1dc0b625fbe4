package main

import (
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

	"roundtable/cmd/roundtable/doctor"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
	"roundtable/config"
	"roundtable/internal/instance"
	"roundtable/internal/textfile"
)

// console holds a command's input and output, as configured by --output, --color and --yes.
type console struct {
	machine
	format   string // table, json or yaml
	out, err *term.Printer
	yes      bool

	beforePrompt func()             // may be nil
	environment  doctor.Environment // the service's environment, for commands that work in a home
}

// newConsole validates the output flags. A command without them prints human-readable output.
func newConsole(cmd *cobra.Command) (*console, error) {
	con := &console{machine: machineOf(cmd), format: "table"}
	color := "auto"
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
		supported := p.Width > 0 && con.getenv("NO_COLOR") == "" && con.getenv("TERM") != "dumb"
		p.Color = color == "always" || (color == "auto" && supported)
		return p
	}
	con.out, con.err = newPrinter(con.stdout), newPrinter(con.stderr)
	con.yes, _ = cmd.Flags().GetBool("yes") // false if the command has no such flag
	return con, nil
}

var (
	formats    = []string{"table", "json", "yaml"}
	colorModes = []string{"auto", "always", "never"}
)

type localFunc func(cmd *cobra.Command, args []string, con *console) error

// withoutManager sets up a command that needs no manager: it adds the output flags and runs f with a console.
func withoutManager(cmd *cobra.Command, f localFunc) *cobra.Command {
	cmd.Flags().StringP("output", "o", "table", "output format: table, json or yaml")
	cmd.Flags().String("color", "auto", "when to use color: auto (on a terminal, unless NO_COLOR is set), always or never")
	annotate(cmd, commonFlag, "output", "color")
	completeFlag(cmd, "output", oneOf(formats...))
	completeFlag(cmd, "color", oneOf(colorModes...))
	check := cmd.Args
	if check != nil {
		cmd.Args = func(cmd *cobra.Command, args []string) error { return explainMissingArg(cmd, args, check(cmd, args)) }
	}
	return interactive(cmd, func(cmd *cobra.Command, args []string, con *console) error {
		if err := checkDurationFlags(cmd); err != nil {
			return err
		}
		if err := f(cmd, args, con); err != nil || con.out.Err == nil {
			return err
		}
		return outputWriteError(con.out.Err)
	})
}

func outputWriteError(err error) error { return fmt.Errorf("cannot write the output: %w", err) }

// interactive is like local, for a command without machine-readable output.
func interactive(cmd *cobra.Command, f localFunc) *cobra.Command {
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		con, err := newConsole(cmd)
		if err != nil {
			return err
		}
		return explainMissingHome(cmd, f(cmd, args, con))
	}
	return cmd
}

// atHome is like local, for a command that works in a manager's home (see homeOf). When run as root, it switches to the
// home's owner.
func atHome(cmd *cobra.Command, f localFunc) *cobra.Command {
	return atHomeAsRoot(cmd, func(cmd *cobra.Command, args []string, con *console) error {
		home, err := enterHome(homeOf(cmd))
		if err == nil && home != homeOf(cmd) {
			err = cmd.Flags().Set("home", home)
		}
		if err != nil {
			return err
		}
		return f(cmd, args, con)
	})
}

// atHomeAsRoot is like atHome, but keeps root privileges until the command calls becomeOwner.
func atHomeAsRoot(cmd *cobra.Command, f localFunc) *cobra.Command {
	addHomeFlag(cmd)
	return withoutManager(cmd, func(cmd *cobra.Command, args []string, con *console) error {
		if err := checkMemberHost(cmd); err != nil {
			return err
		}
		con.environment = con.loadServiceEnvironment(homeOf(cmd))
		return f(cmd, args, con)
	})
}

func addHomeFlag(cmd *cobra.Command) {
	cmd.Flags().String("home", "", "the manager's home `DIR` (env: ROUNDTABLE_HOME)")
}

func homeOf(cmd *cobra.Command) string {
	m := machineOf(cmd)
	home := cmp.Or(stringFlag(cmd, "home"), m.getenv("ROUNDTABLE_HOME"), filepath.Dir(m.socket))
	return instance.ServiceHome(m.root, home)
}

func loadConfig(home string) (*config.Config, error) {
	return config.Load(filepath.Join(home, "config.toml"), os.Environ(), nil)
}

func (con *console) human() bool { return con.format == "table" }

// show calls render for human-readable output. Otherwise it stores raw as the command's result, which is printed as
// JSON or YAML when the command ends (see document).
func (con *console) show(raw []byte, render func(w *term.Printer)) error {
	if con.human() {
		render(con.out)
		return nil
	}
	var b bytes.Buffer
	if err := json.Compact(&b, raw); err != nil {
		return err
	}
	con.result.buffered = b.Bytes()
	return nil
}

// flush prints the result immediately, for a command that keeps running after producing its result.
func (con *console) flush() error {
	err := con.result.finish(con.out, con.format, nil)
	con.result.printed = true
	return err
}

// showValue is like show, but first encodes v as JSON.
func (con *console) showValue(v any, render func(*term.Printer)) error {
	raw, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return con.show(raw, render)
}

// showLine is like showValue, with one line of human-readable output.
func (con *console) showLine(v any, format string, args ...any) error {
	return con.showValue(v, func(w *term.Printer) { w.Line(format, args...) })
}

// showRecord prints one element of a stream: a line of JSON, or a YAML document.
func (con *console) showRecord(raw []byte) error { return writeRecord(con.out, con.format, raw) }

// confirm prompts on a terminal and requires --yes otherwise. Call it before changing anything. It calls question only
// when it prompts.
func (con *console) confirm(action string, question func() (string, error)) error {
	return con.confirmWord(action, func() (text, word string, err error) {
		text, err = question()
		return text, "", err
	})
}

// confirmWord is like confirm, but if question returns a word, the user must type it. This guards against answering "y"
// out of habit.
func (con *console) confirmWord(action string, question func() (text, word string, err error)) error {
	if con.yes {
		return nil
	}
	if term.Columns(con.stdin) == 0 {
		return exit.Usagef("add --yes", "cannot %s without confirmation, and there is no terminal", action)
	}
	if con.beforePrompt != nil {
		con.beforePrompt()
	}
	text, word, err := question()
	if err != nil {
		return err
	}
	prompt := " [y/N]"
	accepted := []string{"y", "yes"}
	if word != "" {
		prompt = fmt.Sprintf(" type %q:", word)
		accepted = []string{word}
	}
	con.err.Ask(text + prompt)
	answer, err := textfile.ReadLine(con.stdin)
	if slices.Contains(accepted, strings.ToLower(strings.TrimSpace(answer))) {
		return nil
	}
	if err != nil {
		con.err.Line("")
	}
	if word != "" {
		return exit.New(exit.Failed, fmt.Sprintf("nothing was changed: the answer was not %q", word), "")
	}
	return exit.New(exit.Failed, "nothing was changed", "")
}
