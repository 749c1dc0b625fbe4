package main

import (
	"context"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/cmd/roundtable/term"
	"roundtable/internal/instance"
	"roundtable/internal/netutil"
)

// clusterNameTimeout limits how long a command waits for the cluster's name before making its change.
const clusterNameTimeout = time.Second

func printCluster(w *term.Printer, cluster, home string) {
	if name := instance.Of(home); name != instance.Default {
		cluster += " (" + name.Service() + ")"
	}
	w.Line("cluster: %s", cluster)
}

// askClusterName returns the name that the fastest server reports. It does not reorder the client's servers.
func askClusterName(ctx context.Context, cl *client.Client) string {
	limit := clusterNameTimeout
	if deadline, ok := ctx.Deadline(); ok { // leave most of --timeout for the change
		limit = min(limit, time.Until(deadline)/4)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	race := netutil.AskRace[*client.Client, string]{
		Members: cl.Split(),
		Ask: func(ctx context.Context, server *client.Client) string {
			o, _ := server.Overview(ctx) // the change itself will report server errors
			return o.Cluster
		},
	}
	for name := range race.Answers(ctx) {
		if name != "" {
			return name
		}
	}
	return "unknown"
}

// localHome returns the home of the manager whose socket a client uses, or "".
func localHome(cl *client.Client) string {
	if s := cl.Servers()[0]; s.Local() {
		return filepath.Dir(strings.TrimPrefix(s.URL, "unix://"))
	}
	return ""
}

// withClusterName makes a command first print the name of its home's cluster. Commands built with remote print the
// cluster's name before a change or a prompt.
func withClusterName(cmd *cobra.Command) *cobra.Command {
	cmd.PreRun = func(cmd *cobra.Command, _ []string) { printClusterOf(machineOf(cmd), homeOf(cmd)) }
	return cmd
}

// printClusterOf prints the cluster name from a home's config.toml.
func printClusterOf(m machine, home string) {
	if c, _ := loadConfig(home); c != nil { // the command itself reports a broken home
		printCluster(&term.Printer{Writer: m.stderr}, c.Cluster.Name, c.Manager.Home)
	}
}
