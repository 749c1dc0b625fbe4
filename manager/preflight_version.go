package manager

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/hint"
	"roundtable/internal/netutil"
)

var errManagerTooOld = hint.New("the running manager is too old to share a cluster with this version of Roundtable",
	"a reload cannot upgrade it: stop all members, upgrade them, and start them again")

var errClusterTooOld = hint.With(
	errors.New("this cluster has a member that is too old for this version of Roundtable, or one that is not running"),
	"see which with `roundtable cluster-version`; if one is too old, stop all members, upgrade them, and start them again")

// checkClusterVersion refuses a reload after which the new manager would exit beside an older member, or would wait for
// a silent one. A manager that does not answer is not protected, since a reload is how it is replaced.
func (p *preflight) checkClusterVersion(ctx context.Context) error {
	if p.occasion != AtReload || !p.running {
		return nil
	}
	v, err := askClusterVersion(ctx, p.cfg)
	if refusal, ok := errors.AsType[*client.Error](err); ok && refusal.Status == http.StatusNotFound {
		return errManagerTooOld // it predates the route
	}
	if err != nil {
		p.NotChecked = append(p.NotChecked, fmt.Sprintf("whether the cluster is too old for this program (%v)", err))
		return nil
	}
	isAtFloor := v.InUse >= fsm.Floor
	canReachFloor := v.Newest == fsm.Floor && v.Ready
	alreadyWaits := v.Newest > fsm.Floor // its successor is no worse off
	if isAtFloor || canReachFloor || alreadyWaits {
		return nil
	}
	if v.Newest < fsm.Floor {
		return errManagerTooOld
	}
	return errClusterTooOld
}

func askClusterVersion(ctx context.Context, c *config.Config) (wire.ClusterVersion, error) {
	cl, err := client.New(client.Config{Servers: []string{netutil.SocketURL(c.APISocket())}})
	if err != nil {
		return wire.ClusterVersion{}, err
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(ctx, askManagerTimeout)
	defer cancel()
	return cl.ClusterVersion(ctx)
}
