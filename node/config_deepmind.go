package node

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"roundtable/chain/nodeargs"
)

// DeepMind configures a reader's node, which logs everything it executes, never signs and accepts no transactions.
type DeepMind struct {
	File string // output path; reopened on each SIGHUP
	// TiersUp is the result of [TiersUp] for the program. Builds that do not support eos-vm-oc-enable reject that
	// option.
	TiersUp bool
	// NoConsole omits contracts' console output from the blocks.
	NoConsole bool
}

const tierUpOption = "eos-vm-oc-enable"

// deepMindOption is an option that a reader's node requires.
type deepMindOption struct {
	Setting
	why string
}

func (d DeepMind) options() []deepMindOption {
	return []deepMindOption{
		{Setting{Key: "deep-mind", Value: "true"}, "its blocks come from deep mind"},
		{Setting{Key: "api-accept-transactions", Value: "false"}, "nodeos requires that for deep mind"},
		{Setting{Key: "p2p-accept-transactions", Value: "false"}, "nodeos requires that for deep mind"},
		{Setting{Key: "contracts-console", Value: strconv.FormatBool(!d.NoConsole)}, "reader.console controls it"},
		{Setting{Key: "read-mode", Value: "head"}, "its streams include reversible blocks, and no speculative ones"},
		{Setting{Key: tierUpOption, Value: "none"}, "a transaction that tier-up interrupts would be printed twice"},
	}
}

func (d DeepMind) settings() (all []Setting) {
	for _, o := range d.options() {
		if o.Key != tierUpOption || d.TiersUp {
			all = append(all, o.Setting)
		}
	}
	return all
}

// check refuses settings that would let a reader's node sign, or make its output differ from other readers'.
func (d DeepMind) check(template []Setting, args []string) error {
	const remove = "remove the line, or set manager.reader = false"
	for _, t := range template {
		if t.Key == "producer-name" || t.Key == "signature-provider" {
			return &ConfigError{Key: t.Key, Text: "a reader never signs blocks or votes", Hint: remove}
		}
	}
	for _, o := range d.options() {
		for _, t := range template {
			if t.Key == o.Key && !sameValue(t.Value, o.Value) {
				return &ConfigError{Key: t.Key, Text: "must be " + o.Value + " on a reader: " + o.why, Hint: remove}
			}
		}
		for _, a := range nodeargs.Parse(args) {
			if a.MayBe(o.Key) && !sameValue(a.Value(), o.Value) {
				return &ConfigError{Key: "node.args", Text: "--" + o.Key + " must be " + o.Value + " on a reader: " + o.why,
					Hint: "remove the argument"}
			}
		}
	}
	return nil
}

// sameValue compares an option's value with the required value. To nodeos, eos-vm-oc-enable = false means none.
func sameValue(have, want string) bool {
	if want == "none" && !strings.EqualFold(have, want) {
		want = "false"
	}
	if on, isSwitch := nodeargs.Bool(want); isSwitch {
		is, ok := nodeargs.Bool(have)
		return ok && is == on
	}
	return strings.EqualFold(have, want)
}

// WithoutDeepMind removes the options that a reader's deep-mind setup controls. It is for config.ini lines that are
// shared by members of all roles. Invalid input is returned unchanged.
func WithoutDeepMind(lines string) string {
	all, err := ParseINI(lines)
	if err != nil {
		return lines
	}
	text, err := nodeargs.FormatINI(slices.DeleteFunc(all, isDeepMindOption))
	if err != nil {
		return lines
	}
	return string(text)
}

func isDeepMindOption(s Setting) bool {
	for _, o := range (DeepMind{}).options() {
		if o.Key == s.Key {
			return true
		}
	}
	return false
}

// TiersUp reports whether a program compiles contracts with EOS VM OC by default. Builds for other architectures have
// no OC, and before Leap 5 the option is a switch that is off by default.
func TiersUp(ctx context.Context, p Program) (bool, error) {
	help, err := RunWithFlag(ctx, p.Path, "--help", p.Env)
	return bytes.Contains(help, []byte("--"+tierUpOption+" arg")), err
}

// Logging is [BuildLogging] for a reader's node: deep-mind output goes to d.File, and the gate's debug lines are
// omitted.
func (d DeepMind) Logging(addition []byte) ([]byte, error) {
	c, err := newLogging(addition, "info")
	if err != nil {
		return nil, err
	}
	const name = "deep-mind"
	if slices.ContainsFunc(c.Loggers, func(l logger) bool { return l.Name == name }) ||
		slices.ContainsFunc(c.Appenders, func(a appender) bool { return a.Name == name }) {
		return nil, &ConfigError{Key: "logging.json", Text: fmt.Sprintf("%q is reserved for the reader", name),
			Hint: "remove the logger and the appender of that name"}
	}
	c.Appenders = append(c.Appenders,
		appender{Name: name, Type: "dmlog", Enabled: new(true), Args: map[string]any{"file": d.File}})
	c.Loggers = append(c.Loggers, logger{Name: name, Level: "debug", Enabled: new(true), Appenders: []string{name}})
	return c.encode()
}
