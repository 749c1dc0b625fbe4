package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/doctor"
	"roundtable/cmd/roundtable/exit"
	"roundtable/config"
	"roundtable/internal/clock"
	"roundtable/internal/instance"
	"roundtable/node/local"
	"roundtable/node/nodeapi"
	"roundtable/node/update"
)

// How long init --start waits.
const (
	syncTimeout              = 2 * time.Minute  // for a member that shows no progress
	failureTimeout           = time.Minute      // for a failed node; one that failed before this run retries within 30 s
	probableMisconfigTimeout = 20 * time.Second // for a probable misconfiguration, such as peers on another chain
	definiteMisconfigTimeout = 2 * time.Second  // for a misconfiguration that waiting will not fix
	adviceDelay              = 10 * time.Second // time without progress before a likely cause is shown
)

// obstacle describes why a new member is not ready yet.
type obstacle struct {
	text    string
	fix     string        // if empty, suggest "roundtable status"
	timeout time.Duration // how long the obstacle may persist without progress
}

// awaitReady shows a member's progress until it is in sync, is a voter, and has found its producer accounts on chain.
func awaitReady(ctx context.Context, con *console, home string) (wire.Overview, error) {
	c, err := loadConfig(home)
	if c == nil {
		return wire.Overview{}, err
	}
	cl, err := socketClient(home)
	if err != nil {
		return wire.Overview{}, err
	}
	defer cl.Close()
	display := con.err.Progress()
	defer display.Clear()
	head := uint32(0)
	last := ""
	var log startLog
	for lastProgress, shown := con.now(), (time.Time{}); ; {
		o, err := cl.Overview(ctx)
		next := &obstacle{text: fmt.Sprint(err), timeout: syncTimeout}
		if err == nil {
			next = findObstacle(ctx, cl, c, o, &log)
		}
		if next == nil {
			return o, local.FinishFirstStart(home)
		}
		_, self := local.StartStageOf(o)
		catchingUp := self.Head.Num > head && local.IsBehind(o, self)
		downloading := self.Node == "stopped" && next.text != last
		head = self.Head.Num
		last = next.text
		if catchingUp || downloading || self.Node == "starting" {
			lastProgress = con.now()
		}
		if con.now().Sub(lastProgress) >= next.timeout {
			return o, exit.New(exit.Failed, "the member is not ready: "+next.text, next.hint(home))
		}
		if display.Live() || con.now().Sub(shown) >= progressLineInterval {
			shown = con.now()
			display.Show(next.progress(con.now().Sub(lastProgress)))
		}
		if err := clock.Sleep(ctx, time.Second); err != nil {
			return o, err
		}
	}
}

func (o obstacle) progress(waited time.Duration) string {
	if o.fix == "" || waited < adviceDelay {
		return o.text
	}
	return o.text + "; if this persists, " + o.fix
}

func (o obstacle) hint(home string) string {
	if o.fix == "" {
		return "the service keeps trying: see roundtable status" + instance.Flag(home) + ", then run this command again"
	}
	return o.fix + ", then run this command again"
}

// findObstacle returns what keeps a member from being ready, with its likely cause; nil if it is ready.
func findObstacle(ctx context.Context, cl *client.Client, c *config.Config, o wire.Overview, log *startLog) *obstacle {
	switch stage, self := local.StartStageOf(o); stage {
	case local.Joining:
		return unreachableObstacle(ctx, "joining the cluster", c, c.Manager.Join...)
	case local.Voting:
		return unreachableObstacle(ctx, "waiting to become a voter", c)
	case local.Syncing:
		log.follow(ctx, cl, self)
		return cmp.Or(snapshotObstacle(ctx, c, o, self, log), nodeObstacle(ctx, c, self, local.IsBehind(o, self)))
	case local.Synced:
	}
	if err := local.CheckAddress(ctx, o); err != nil {
		return &obstacle{err.Error(), "correct --advertise, or add the name to DNS", probableMisconfigTimeout}
	}
	if !c.MaySign() {
		return nil
	}
	api, err := nodeapi.New(nodeapi.Config{Addr: c.Node.HTTP, Timeout: chainAPITimeout})
	if err == nil {
		defer api.Close()
		err = local.CheckAccounts(ctx, api, c.Node.Producers)
	}
	switch {
	case errors.Is(err, local.ErrUnknownAccount):
		return &obstacle{err.Error(), "correct --producers on the founder's host, which must then invite the others " +
			"again; or, if this is the wrong chain, correct the snapshot and the peers", 0}
	case err != nil:
		return &obstacle{text: err.Error(), timeout: syncTimeout}
	}
	return nil
}

// unreachableObstacle explains why the members do not reach each other. dialed are the addresses that this one tries.
func unreachableObstacle(ctx context.Context, step string, c *config.Config, dialed ...string) *obstacle {
	host, raft, _ := net.SplitHostPort(c.RaftAddr())
	_, gossip, _ := net.SplitHostPort(c.GossipAddr())
	_, api, _ := net.SplitHostPort(c.Manager.API)
	fix := fmt.Sprintf("check the firewall and --advertise: the members must reach %s on ports "+
		"%s (TCP and UDP), %s and %s", host, gossip, raft, api)
	o := &obstacle{step, fix, syncTimeout}
	return o.withNames(doctor.CheckNames(ctx, net.DefaultResolver, slices.Concat(dialed, []string{c.RaftAddr()})...))
}

// withNames puts an error of doctor.CheckNames, if any, before the obstacle's guess.
func (o *obstacle) withNames(err error) *obstacle {
	if err == nil {
		return o
	}
	return &obstacle{o.text + "; " + err.Error(), doctor.NamesFix + "; otherwise " + o.fix, o.timeout}
}

// checkPeerNames is doctor.CheckPeerNames for a home. On error from nodeos' configuration it returns nil: the node runs
// with an earlier one.
func checkPeerNames(ctx context.Context, c *config.Config) error {
	start, err := update.PreviewStart(c)
	if err != nil {
		return nil //nolint:nilerr // see above
	}
	return doctor.CheckPeerNames(ctx, net.DefaultResolver, start.Setup)
}

func nodeObstacle(ctx context.Context, c *config.Config, self wire.Member, behind bool) *obstacle {
	const correctFiles = "correct --nodeos, --snapshot, --config-template or --key-file"
	state := fmt.Sprintf("the node is %s, at block %d", self.Node, self.Head.Num)
	switch running := self.Node == "running"; {
	case self.Node == "failed":
		return &obstacle{self.Reason, correctFiles, failureTimeout}
	case running && behind && self.Peers == 0:
		o := &obstacle{state + ", behind the chain and without peers",
			"check p2p-peer-address in your nodeos.ini, and that the firewall lets this host reach those peers",
			syncTimeout}
		return o.withNames(checkPeerNames(ctx, c))
	case running && behind:
		return &obstacle{text: fmt.Sprintf("%s, behind the chain, with %d peers", state, self.Peers), timeout: syncTimeout}
	case self.Node == "starting":
		return &obstacle{text: state, timeout: syncTimeout}
	}
	return &obstacle{state + ": " + self.Reason, correctFiles, syncTimeout}
}
