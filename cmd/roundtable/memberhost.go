package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"roundtable/cmd/roundtable/exit"
	"roundtable/config"
	"roundtable/fsm"
)

// checkMemberHost returns an error if a command that needs a home runs on a machine that only manages a cluster through
// a context or a server's address. The usual advice, to set up a member, would be wrong there.
func checkMemberHost(cmd *cobra.Command) error {
	m := machineOf(cmd)
	choseHome := stringFlag(cmd, "home") != "" || m.getenv("ROUNDTABLE_HOME") != ""
	if choseHome || stringFlag(cmd, "url") != "" || !hasDefaultCluster(m) {
		return nil
	}
	file := filepath.Join(homeOf(cmd), "config.toml")
	if _, err := os.Stat(file); !errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return exit.New(exit.Failed, "this command needs a member's home, and there is no "+file,
		"run this on a member's host; if a member runs here, select it with --home or --instance").
		Because(fsm.ErrConfig.Rule)
}

// explainMissingHome replaces an error about the home's config.toml with that of checkMemberHost, if it has one.
func explainMissingHome(cmd *cobra.Command, err error) error {
	problem, ok := errors.AsType[*config.Problem](err)
	if !ok || problem.File != filepath.Join(homeOf(cmd), "config.toml") {
		return err
	}
	if elsewhere := checkMemberHost(cmd); elsewhere != nil {
		return elsewhere
	}
	return err
}
