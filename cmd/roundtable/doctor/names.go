package doctor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"roundtable/chain/nodeargs"
	"roundtable/internal/netutil"
	"roundtable/node"
)

// NamesFix is the advice for an error of CheckNames.
const NamesFix = "correct the name, DNS or /etc/hosts"

// CheckNames returns an error that lists the addresses whose host does not resolve. Nobody can connect to those, so no
// firewall is to blame. The names are quoted, which shows an invisible character.
func CheckNames(ctx context.Context, resolver netutil.Resolver, addresses ...string) error {
	names := netutil.LookupWith(ctx, resolver, addresses...)
	var unknown []string
	for _, address := range addresses {
		if !names.Knows(address) {
			unknown = append(unknown, fmt.Sprintf("%+q", address))
		}
	}
	if len(unknown) == 0 {
		return nil
	}
	return errors.New("these addresses do not resolve: " + strings.Join(slices.Compact(unknown), ", "))
}

// CheckPeerNames is CheckNames for a node's p2p peers.
func CheckPeerNames(ctx context.Context, resolver netutil.Resolver, setup node.Setup) error {
	return CheckNames(ctx, resolver, nodeargs.Peers(setup.Settings())...)
}
