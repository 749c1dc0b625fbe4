package main

import (
	"context"
	"errors"
	"io"
	"net"
	"syscall"

	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/setup"
)

// checkManagerPorts refuses a port on which the new manager could not listen.
func checkManagerPorts(ctx context.Context, o setup.Options) error {
	for _, port := range []struct{ flag, network, address string }{
		{"--api", "tcp", o.API}, {"--raft", "tcp", o.Raft}, {"--gossip", "tcp", o.Gossip}, {"--gossip", "udp", o.Gossip},
	} {
		l, err := listenOn(ctx, port.network, port.address)
		if err == nil {
			l.Close()
		} else if errors.Is(err, syscall.EADDRINUSE) {
			return exit.New(exit.Failed, port.address+" is in use by another program: nothing was changed",
				"choose a free port with "+port.flag+" HOST:PORT")
		}
	}
	return nil
}

func listenOn(ctx context.Context, network, address string) (io.Closer, error) {
	if network == "udp" {
		return new(net.ListenConfig).ListenPacket(ctx, network, address)
	}
	return new(net.ListenConfig).Listen(ctx, network, address)
}
