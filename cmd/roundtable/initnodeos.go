package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/setup"
	"roundtable/internal/instance"
	"roundtable/internal/netutil"
	"roundtable/node/attach/running"
)

// checkRunningNodeos suggests attach if nodeos is already running, before init creates a home or uses an invitation.
func checkRunningNodeos(ctx context.Context, m machine, o setup.Options, start bool) error {
	if o.Home == "" || o.From != "" || o.Witness || setup.IsComplete(o.Home) {
		return nil
	}
	nodes, _, _ := running.Proc(filepath.Join(m.root, "proc")).Find() // doctor reports hidden processes
	return adviseAttach(ctx, m, o, nodes, start)
}

// adviseAttach suggests attach, but fails only if the new node cannot work: a nodeos on other ports may belong to
// another chain, and without --start, a script may stop the existing nodeos before the new one starts.
func adviseAttach(ctx context.Context, m machine, o setup.Options, nodes []running.Node, start bool) error {
	i := slices.IndexFunc(nodes, func(n running.Node) bool { return !n.Managed })
	if i < 0 {
		return nil
	}
	flags := " --join -"
	if o.Join == "" {
		flags = " --cluster " + cmp.Or(o.Cluster, "NAME")
	}
	if o.Advertise != "" {
		flags += " --advertise " + o.Advertise
	}
	found := fmt.Sprintf("nodeos is already running on this host (pid %d)", nodes[i].PID)
	advice := "to add that node with its data, run this instead: roundtable attach" + flags + instance.Flag(o.Home)
	switch address := nodeAddressInUse(ctx, o); {
	case start && address != "":
		return exit.New(exit.Failed,
			found+", and "+address+" is in use: nothing was changed, and no invitation was used",
			advice+"; to run a second node alongside it, choose other ports with --http and --p2p")
	case start, address != "":
		fmt.Fprintf(m.stderr, "note: %s, and init sets up another one; %s\n", found, advice)
	}
	return nil
}

// nodeAddressInUse returns one of the new node's addresses that is already in use, or "". On error of any other kind
// the address does not count; doctor reports it.
func nodeAddressInUse(ctx context.Context, o setup.Options) string {
	for _, address := range []string{
		cmp.Or(os.Getenv("ROUNDTABLE_NODE_HTTP"), o.HTTP),
		netutil.HostPort(cmp.Or(os.Getenv("ROUNDTABLE_NODE_P2P"), o.P2P)),
	} {
		if l, err := new(net.ListenConfig).Listen(ctx, "tcp", address); err == nil {
			l.Close()
		} else if errors.Is(err, syscall.EADDRINUSE) {
			return address
		}
	}
	return ""
}
