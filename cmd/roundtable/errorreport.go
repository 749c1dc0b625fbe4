package main

import (
	"cmp"
	"errors"
	"io"
	"slices"
	"strings"

	"roundtable/api/wire"
	"roundtable/cluster"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/hint"
	"roundtable/node"
	"roundtable/node/gate"
)

// report prints an error with its hint and returns the exit code.
func report(err error, stderr io.Writer, name clusterSelector) int {
	if err == nil {
		return exit.OK
	}
	list := failures(err)
	for _, f := range list {
		if f.Message != "" { // without a message, only the exit code is reported
			printError(stderr, f.Message, name.rewriteHint(f.Hint))
		}
	}
	return list[0].Code
}

// failures splits err into the errors to print. Only a configuration error yields more than one.
func failures(err error) (list []*exit.Error) {
	invalid := func(message, hint string) *exit.Error {
		return exit.New(exit.Failed, message, hint).Because(fsm.ErrConfig.Rule)
	}
	for _, p := range config.Problems(err) {
		list = append(list, invalid(p.Error(), p.Hint))
	}
	if len(list) > 0 {
		return list
	}
	if f, ok := errors.AsType[*exit.Error](err); ok {
		whole := *f
		if f.Message != "" {
			whole.Message, whole.Hint = hint.Split(err)
		}
		return append(list, &whole)
	}
	_, inCluster := errors.AsType[*cluster.ConfigError](err)
	_, inNode := errors.AsType[*node.ConfigError](err)
	switch {
	case inCluster || inNode:
		return append(list, invalid(hint.Split(err)))
	case errors.Is(err, gate.ErrKeyFile):
		return append(list, invalid(hint.Split(hint.With(err,
			"put one private key (5... or PVT_K1_...) on each line of signer.key_file, readable only by this user"))))
	}
	return append(list, exit.From(exit.Failed, err))
}

// machineReadableError returns an error in the API's format, or nil if err is nil or has no message. Multiple
// configuration problems are joined into one message.
func machineReadableError(err error) *wire.Error {
	if err == nil {
		return nil
	}
	list := failures(err)
	if list[0].Message == "" {
		return nil
	}
	code := cmp.Or(list[0].Reason, exit.DefaultReason(list[0].Code))
	var messages, hints []string
	for _, f := range list {
		messages = append(messages, strings.ReplaceAll(f.Message, " ["+code+"]", "")) // remove client.Error's suffix
		if f.Hint != "" && !slices.Contains(hints, f.Hint) {
			hints = append(hints, f.Hint)
		}
	}
	return &wire.Error{
		Code: code, Operation: list[0].Operation, Confirm: list[0].Confirm,
		Message: exit.Scrub(strings.Join(messages, "\n")), Hint: exit.Scrub(strings.Join(hints, "\n")),
	}
}

func printError(w io.Writer, message, hint string) {
	p := &term.Printer{Writer: w, Width: term.Columns(w)}
	for l := range strings.SplitSeq(exit.Scrub("error: "+message), "\n") {
		p.Line("%s", l)
	}
	if hint != "" {
		p.Raw("", exit.Scrub("hint: "+hint)) // no line wrapping, so that commands can be pasted
	}
}
