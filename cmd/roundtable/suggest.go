package main

import (
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"roundtable/cmd/roundtable/exit"
)

// commandEquivalents maps the commands of other tools (Patroni, Consul, kubectl, restic, Docker) to their equivalents
// here.
var commandEquivalents = map[string]string{
	"apply":       "config set",
	"cordon":      "maintenance on",
	"describe":    "members show",
	"drain":       "handoff",
	"edit-config": "config set",
	"failover":    "handoff",
	"force-leave": "members remove",
	"forget":      "backup rm",
	"get":         "members",
	"info":        "status",
	"join":        "init",
	"leave":       "members remove",
	"list":        "members",
	"log":         "logs MEMBER",
	"maint":       "maintenance",
	"monitor":     "events",
	"move":        "handoff",
	"nodes":       "members",
	"pause":       "maintenance on",
	"promote":     "handoff",
	"prune":       "backup sweep",
	"ps":          "members",
	"reinit":      "backup restore",
	"restore":     "backup restore",
	"resume":      "maintenance off",
	"rollback":    "upgrade",
	"schedule":    "round",
	"show":        "status",
	"show-config": "config show",
	"snapshot":    "backup create",
	"snapshots":   "backup list",
	"start":       "run",
	"switchover":  "handoff",
	"top":         "status",
	"topology":    "members",
	"uncordon":    "maintenance off",
	"unpause":     "maintenance off",
	"update":      "upgrade",
	"verify":      "backup verify",
	"ui":          "dashboard",
	"web":         "dashboard",
}

// onlyArgs accepts no argument or one of the given words, and suggests a command for anything else.
func onlyArgs(words ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 || (len(args) == 1 && slices.Contains(words, args[0])) {
			return nil
		}
		hint := "see: " + cmd.CommandPath() + " --help"
		if list := suggestions(cmd, args[0]); len(list) > 0 {
			hint = "did you mean: " + strings.Join(list, ", or: ") + "?"
		}
		return exit.Usagef(hint, "unknown command %q for %q", args[0], cmd.CommandPath())
	}
}

// flagErrorHandler returns cobra's flag error handler for args. If the command name is mistyped, the handler reports
// that instead, since the flag is probably valid for the intended command.
func flagErrorHandler(args []string) func(*cobra.Command, error) error {
	return func(cmd *cobra.Command, badFlag error) error {
		_, rest, err := cmd.Root().Find(args)
		cmd.FParseErrWhitelist.UnknownFlags = true
		if err != nil || cmd.ParseFlags(rest) != nil || cmd.Flags().NArg() == 0 {
			return badFlag
		}
		word := cmd.Flags().Arg(0)
		if !cmd.HasSubCommands() && len(suggestions(cmd, word)) == 0 {
			return badFlag
		}
		if mistyped, ok := errors.AsType[*exit.Error](cmd.ValidateArgs([]string{word})); ok {
			return mistyped
		}
		return badFlag
	}
}

// pathsOf returns the visible commands under cmd that have this name.
func pathsOf(cmd *cobra.Command, name string) (paths []string) {
	for _, c := range cmd.Commands() {
		if c.Name() == name && !c.Hidden {
			paths = append(paths, c.CommandPath())
		}
		paths = append(paths, pathsOf(c, name)...)
	}
	return paths
}

func suggestions(cmd *cobra.Command, word string) (list []string) {
	if own, ok := commandEquivalents[strings.ToLower(word)]; ok && !cmd.HasParent() {
		return []string{cmd.CommandPath() + " " + own}
	}
	if elsewhere := pathsOf(cmd.Root(), word); len(elsewhere) == 1 { // a valid subcommand under the wrong parent
		list = elsewhere
	}
	const maxEditDistance = 2
	cmd.SuggestionsMinimumDistance = maxEditDistance
	for _, name := range cmd.SuggestionsFor(word) {
		list = append(list, cmd.CommandPath()+" "+name)
	}
	return list
}

// explainMissingArg improves cobra's argument errors: it names a missing argument, and suggests a command for an
// unexpected one.
func explainMissingArg(cmd *cobra.Command, args []string, err error) error {
	_, wanted, _ := strings.Cut(cmd.Use, " ")
	var f *exit.Error
	switch {
	case err == nil || errors.As(err, &f):
		return err
	case len(args) > 0 && wanted == "":
		return onlyArgs()(cmd, args)
	case len(args) > 0 || wanted == "" || wanted[0] == '[':
		return err
	}
	example, _, _ := strings.Cut(cmd.Example, "\n")
	return exit.Usagef("example: "+example+"; see: "+cmd.CommandPath()+" --help", "%s is missing: %s %s", wanted,
		cmd.CommandPath(), wanted)
}
