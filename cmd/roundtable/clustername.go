package main

import (
	"context"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/cmd/roundtable/internal/term"
	"roundtable/internal/feature/instance"
)

// nameTimeout limits how long asking for a cluster's name may delay a change.
const nameTimeout = time.Second

// printCluster says which cluster a command is about to change.
func printCluster(w *term.Printer, cluster, home string) {
	if name := instance.Of(home); name != instance.Default {
		cluster += " (" + name.Service() + ")"
	}
	w.Line("cluster: %s", cluster)
}

// askClusterName returns the name that the fastest server reports. It leaves the client's order of servers as it is.
func askClusterName(ctx context.Context, cl *client.Client) string {
	limit := nameTimeout
	if deadline, ok := ctx.Deadline(); ok { // most of --timeout belongs to the change
		limit = min(limit, time.Until(deadline)/4)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	servers := cl.Split()
	names := make(chan string, len(servers))
	for _, server := range servers {
		go func() {
			o, _ := server.Overview(ctx) // the change itself reports what is wrong with a server
			names <- o.Cluster
		}()
	}
	for range servers {
		if name := <-names; name != "" {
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

// changesHome makes a command name the cluster of its home first. remote does that for commands that send requests.
func changesHome(cmd *cobra.Command) *cobra.Command {
	cmd.PreRun = func(cmd *cobra.Command, _ []string) { printClusterOf(machineOf(cmd), homeOf(cmd)) }
	return cmd
}

// printClusterOf is printCluster with the name in a home's config.toml.
func printClusterOf(m machine, home string) {
	if c, _ := loadConfig(home); c != nil { // the command reports what is wrong with the home
		printCluster(&term.Printer{Writer: m.stderr}, c.Cluster.Name, c.Manager.Home)
	}
}
