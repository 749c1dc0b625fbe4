package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/target"
	"roundtable/internal/instance"
)

// addInstanceFlags adds --instance to every command that has --home.
func addInstanceFlags(cmd *cobra.Command) {
	for _, sub := range cmd.Commands() {
		addInstanceFlags(sub)
	}
	if cmd.Flag("home") == nil || cmd.Hidden {
		return
	}
	cmd.Flags().String("instance", "", "use the home of the local instance `NAME` (env: ROUNDTABLE_INSTANCE)")
	cmd.Flag("instance").Annotations = cmd.Flag("home").Annotations
	completeFlag(cmd, "instance", func(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
		return machineOf(cmd).instanceNames(), cobra.ShellCompDirectiveNoFileComp
	})
}

// selectInstance turns --instance or ROUNDTABLE_INSTANCE into --home. Flags override the environment; conflicting flags
// or conflicting variables are an error.
func selectInstance(cmd *cobra.Command) error {
	flag := cmd.Flag("instance")
	m := machineOf(cmd)
	if flag == nil {
		return nil
	}
	text := flag.Value.String()
	switch conflict := conflictingFlag(cmd); {
	case flag.Changed && conflict != "":
		return exit.Usagef("use only one", "--instance and --%s are both given", conflict)
	case flag.Changed:
	case conflict != "" || m.getenv("ROUNDTABLE_INSTANCE") == "":
		return nil
	default:
		text = m.getenv("ROUNDTABLE_INSTANCE")
		for _, variable := range []string{"ROUNDTABLE_HOME", "ROUNDTABLE_SERVER", "ROUNDTABLE_CONTEXT"} {
			if m.getenv(variable) != "" {
				return exit.Usagef("unset one, or choose with a flag", "ROUNDTABLE_INSTANCE and %s are both set", variable)
			}
		}
	}
	name, err := instance.Parse(text)
	if err != nil {
		return exit.From(exit.Usage, err)
	}
	home := filepath.Join(m.root, name.ConfiguredHome(filepath.Join(m.root, "etc")))
	if err := checkHomeLink(home); err != nil {
		return err
	}
	if _, err := os.Stat(home); errors.Is(err, fs.ErrNotExist) && cmd.Name() != "attach" { // attach creates the folder
		return exit.Usagef("roundtable clusters lists the instances; to add one: roundtable instance add "+text,
			"this host has no instance %q", text)
	}
	return cmd.Flags().Set("home", home)
}

// conflictingFlag returns the name of another flag on the command line that selects a home or cluster, or "".
func conflictingFlag(cmd *cobra.Command) string {
	selectors := []string{"home", "context"}
	if cmd.Flag("ca") != nil { // on commands without --ca, --server does not select a cluster
		selectors = append(selectors, "server")
	}
	if cmd.Name() == "init" {
		selectors = append(selectors, "dir")
	}
	for _, name := range selectors {
		if cmd.Flags().Changed(name) {
			return name
		}
	}
	return ""
}

// instanceNames returns this host's instances, for hints and completion.
func (m machine) instanceNames() (names []string) {
	installed, _ := instance.List(m.root)
	for _, i := range installed {
		names = append(names, i.Name.String())
	}
	return names
}

// instanceNote returns a note listing the instances if a command selected no cluster and found no manager.
func instanceNote(cmd *cobra.Command, m machine, f *exit.Error) string {
	if f.Code == exit.Unreachable && cmd.Flag("instance") != nil && conflictingFlag(cmd) == "" {
		if err := checkHomeLink(filepath.Join(m.root, instance.DefaultHome)); err != nil {
			return "note: " + err.Error() + "; is its disk mounted?\n"
		}
		if names := strings.Join(m.instanceNames(), ", "); names != "" && names != instance.Default.String() {
			return "note: choose one of this host's instances with --instance: " + names + "\n"
		} else if names == "" && !hasDefaultCluster(m) {
			return "note: this host has no member yet. For a new node, run: roundtable init --start\n" +
				"      for a nodeos already running here: roundtable attach; to try it out: roundtable sandbox\n"
		}
	}
	return ""
}

// hasDefaultCluster reports whether the environment or a saved context selects a cluster. On error it returns true, and
// the command reports the file.
func hasDefaultCluster(m machine) bool {
	contexts, err := target.LoadContexts(m.getenv)
	return err != nil || len(contexts.Contexts) > 0 || m.getenv("ROUNDTABLE_SERVER")+m.getenv("ROUNDTABLE_HOME") != ""
}
