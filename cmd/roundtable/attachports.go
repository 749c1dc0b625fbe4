package main

import (
	"context"
	"errors"
	"net"
	"syscall"

	"roundtable/cmd/roundtable/internal/exit"
	"roundtable/cmd/roundtable/internal/setup"
)

// checkManagerPorts refuses a port on which the new manager could not listen.
func checkManagerPorts(ctx context.Context, o setup.Options) error {
	for _, port := range []struct{ flag, address string }{{"--api", o.API}, {"--raft", o.Raft}, {"--gossip", o.Gossip}} {
		l, err := new(net.ListenConfig).Listen(ctx, "tcp", port.address)
		if err == nil {
			l.Close()
		} else if errors.Is(err, syscall.EADDRINUSE) {
			return exit.New(exit.Failed, port.address+" is in use by another program: nothing was changed",
				"choose a free port with "+port.flag+" HOST:PORT")
		}
	}
	return nil
}
