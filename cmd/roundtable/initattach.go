package main

import (
	"context"

	"roundtable/attach"
	"roundtable/cmd/roundtable/internal/setup"
)

// initOptions holds the options that attach passes to package setup.
type initOptions struct {
	home, id, cluster, join, advertise, nodeos, keyFile string
	api, raft, gossip, http, p2p                        string
	producers, nodeArgs                                 []string
	attached                                            *attach.Plan
}

func (l *initOptions) options() setup.Options {
	return setup.Options{
		Home: l.home, ID: l.id, Cluster: l.cluster, Join: l.join, Advertise: l.advertise, Nodeos: l.nodeos,
		KeyFile: l.keyFile, API: l.api, Raft: l.raft, Gossip: l.gossip, HTTP: l.http, P2P: l.p2p,
		Producers: l.producers, NodeArgs: l.nodeArgs, Attached: l.attached,
	}
}

func (l *initOptions) check() error {
	o := l.options()
	err := o.Check()
	l.advertise, l.keyFile = o.Advertise, o.KeyFile
	return err
}

func checkUnused(home string) error { return setup.CheckUnused(home) }

func isComplete(home string) bool { return setup.IsComplete(home) }

func readJoinString(host machine, given string) (string, error) {
	return setup.ReadJoinString(host.setupHost(), given)
}

func initFounder(host machine, l initOptions) error {
	return setup.Found(host.setupHost(), l.options())
}

func joinCluster(ctx context.Context, host machine, l initOptions) error {
	return setup.Join(ctx, host.setupHost(), l.options())
}
