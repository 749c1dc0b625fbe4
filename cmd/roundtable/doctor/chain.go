package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"roundtable/cluster/control"
	"roundtable/internal/netfault"
	"roundtable/internal/textutil"
	"roundtable/node/nodeapi"
	"roundtable/node/trial"
)

// maxHeadAge is how old a head block may be and still count as current. It allows for a few missed windows.
const maxHeadAge = 30 * time.Second

// chainView is the API that the checks use to read the chain.
type chainView struct {
	api   *nodeapi.Client // nil if none is available
	own   bool            // api is this member's node
	stale string          // why its chain state is out of date; "" if it is current
}

func (v chainView) close() {
	if v.own {
		v.api.Close()
	}
}

func (v chainView) unusableReason() string {
	if v.api == nil {
		return "the node is not running; specify a chain API with --chain-api URL"
	}
	return v.stale
}

type chainID struct{ source, id string }

// checkChain compares the node's chain ID with those of the cluster and the APIs, and selects the API for later checks.
func (e *exam) checkChain(ctx context.Context) {
	l := e.checkFor("chain id", "")
	own, ownErr := e.ownChainID(ctx)
	var others []chainID
	if e.cluster != nil && e.cluster.ChainID != "" {
		others = append(others, chainID{"the cluster", e.cluster.ChainID})
	}
	var outside nodeapi.Info
	if e.ChainAPI != nil {
		var err error
		if outside, err = e.ChainAPI.Info(ctx); err != nil {
			e.checkFor("chain API", "").fail(cmp.Or(netfault.Advice(err), "correct --chain-api"), "%v", err)
		} else {
			others = append(others, chainID{"--chain-api", outside.ChainID})
		}
	}
	if id := e.cfg.LastResort.ChainID; id != "" {
		others = append(others, chainID{"last_resort.chain_id", id})
	}
	all := others
	if own.id != "" {
		all = append([]chainID{own}, others...)
	}
	agreed := ""
	for _, other := range all[min(1, len(all)):] {
		if other.id != all[0].id {
			l.fail("give the node data from the right chain; if the cluster's chain id is wrong: roundtable config set "+
				"chain_id=ID", "%s has %.64s, but %s has %.64s", all[0].source, all[0].id, other.source, other.id)
			return
		}
		agreed += " and by " + other.source
	}
	if outside.ChainID != "" && e.chain.unusableReason() != "" {
		e.chain.close()
		e.chain = chainView{api: e.ChainAPI, stale: e.staleReason("--chain-api", outside)}
	}
	switch {
	case ownErr != nil:
		l.unknown("%v", ownErr)
	case len(all) == 0:
		l.unknown("the node must load its data first")
	case own.id == "":
		l.unknown("the node must load its data first; its chain id must be %.64s, as given by %s%s",
			all[0].id, all[0].source, agreed)
	case control.IsDefaultChain(own.id):
		l.warn("unless this is a test, set a snapshot of your chain in [bootstrap]",
			"%s has %s, the default chain of a nodeos without data", own.source, own.id)
	default:
		l.ok("%.64s, as given by %s%s", own.id, own.source, agreed)
	}
}

// ownChainID asks the running node for its chain ID, or has nodeos compute it from the genesis. Loading a snapshot or
// the state just for that would take too long, so the ID may be empty without an error.
func (e *exam) ownChainID(ctx context.Context) (chainID, error) {
	if self, _ := e.self(); self.Node == "running" {
		api, err := nodeapi.New(nodeapi.Config{Addr: e.cfg.Node.HTTP, Timeout: requestTimeout})
		if err != nil {
			return chainID{}, err
		}
		info, err := api.Info(ctx)
		e.chain = chainView{api: api, own: true, stale: e.staleReason("the node", info)}
		if err != nil {
			err = fmt.Errorf("the node does not answer: %w", err)
			e.chain.stale = err.Error()
		}
		return chainID{"the node", info.ChainID}, err
	}
	if e.origin.Genesis == "" || e.originErr != nil || !e.dryRunPassed {
		return chainID{}, nil //nolint:nilerr // the check of the node's origin reports it
	}
	info, err := e.tryGenesis(ctx)
	if errors.Is(err, trial.ErrFailed) {
		e.checkFor("chain data", "").fail("use your chain's genesis.json", "%s: %v", e.origin.Text, err)
	}
	return chainID{"the genesis", info.ChainID}, err
}

func (e *exam) tryGenesis(ctx context.Context) (nodeapi.Info, error) {
	program := e.nodePreview.Program
	program.Args = nil
	program.Home = e.cfg.Manager.Home
	return e.Host.Trial(ctx, trial.Config{Program: program, Genesis: e.origin.Genesis})
}

func (e *exam) staleReason(source string, info nodeapi.Info) string {
	if age := e.Host.Now().Sub(info.HeadTime.Time); age > maxHeadAge {
		return fmt.Sprintf("the newest block of %s is %s old", source, textutil.FormatDuration(age))
	}
	return ""
}
