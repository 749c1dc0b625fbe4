package manager

import (
	"cmp"
	"context"
	"maps"
	"path/filepath"
	"sync/atomic"
	"time"

	"roundtable/api/public"
	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/cluster/serving"
	"roundtable/internal/clock"
	"roundtable/internal/durable"
	"roundtable/internal/logkey"
	"roundtable/internal/notify"
	"roundtable/node"
	"roundtable/node/local"
)

const (
	serviceInterval = 250 * time.Millisecond
	// yieldDuration is how long a node with a signing key gets no public requests after its main thread was too busy.
	yieldDuration = 2 * time.Second
	// adoptTimeout is how long to wait for the supervisor to adopt a running node.
	adoptTimeout = time.Second
	syncMarkFile = "synced.json"
)

// service is the serving state of a relay, or of any member with a public API. The rules are in package serving.
type service struct {
	public      func() *public.Server // nil without a public API
	listening   atomic.Bool           // the public API has bound its port
	portTaken   atomic.Bool           // another process holds the port
	offer       atomic.Pointer[health.Offer]
	verdict     notify.Value[verdict]
	reconnected atomic.Bool // load balancers and peers have reconnected; see followReturn
	drained     atomic.Bool // clients were sent to other members before the node stalls or stops
	leaving     atomic.Bool // like drained, but for the manager's shutdown
	mustLeave   atomic.Bool // stay out of service even if no other member can take the clients
}

// verdict is the decision on whether to serve clients, plus facts that only the manager knows.
type verdict struct {
	serving.Verdict
	yielding     bool   // the node is shielded from clients so that it can produce
	onOtherChain bool   // the node is on another chain
	chain        string // the chain ID that clients expect; "" if unknown
}

// syncMark is the persisted state that the next manager needs before it has a quorum.
type syncMark struct {
	serving.Mark
	Chain string `json:"chain,omitempty"` // the cluster's chain ID
}

func (m *manager) hasClients() bool { return m.record().Relay || m.hasPublicAPI() }

// serviceFeature decides whether this member serves clients. It needs neither a leader nor an open cluster.
func (m *manager) serviceFeature() feature {
	f := feature{Name: "service", Essential: true, Report: m.reportService}
	m.service.verdict.Store(verdict{Verdict: serving.Verdict{Problem: "its manager is starting"}})
	m.service.offer.Store(&health.Offer{}) // nil would mean unknown, and so a member that may have clients
	if m.hasClients() {
		f.Stage = afterNode
		f.CloseTime = time.Second
		f.Open = m.openService
	}
	if m.record().Relay {
		f.Run = m.followReturn
	}
	return f
}

func (m *manager) reportService(c *control.Config, _ *guard) {
	c.Offer = m.service.offer.Load
	if !m.cfg.Cluster.NoProducer {
		return
	}
	relay := m.record().Relay
	c.Service = func() (health.Service, string) {
		switch problem := m.serviceProblem(); {
		case !relay:
			return health.NotServing, ""
		case problem != "":
			return health.NotServing, problem
		case !m.service.reconnected.Load():
			return health.Returning, ""
		}
		return health.Serving, ""
	}
}

// serviceProblem returns why this member does not serve, or "".
func (m *manager) serviceProblem() string {
	if problem := m.service.verdict.Load().Problem; problem != "" || m.service.public == nil {
		return problem
	}
	if m.service.portTaken.Load() {
		return "another process is using the port of public_api.listen"
	}
	if !m.service.listening.Load() {
		return "its public API is not listening"
	}
	return m.service.public().Closed()
}

// openService decides whether to serve before the public API listens, so that a reload does not close a serving node's
// port.
func (m *manager) openService(ctx context.Context) (func(context.Context) error, error) {
	for began := time.Now(); m.inheritedNode && m.local.Supervisor.Status().PID == 0 &&
		time.Since(began) < adoptTimeout; {
		if err := clock.Sleep(ctx, time.Millisecond); err != nil {
			return nil, err
		}
	}
	w := &serviceWatcher{manager: m, markFile: filepath.Join(m.cfg.Manager.Home, syncMarkFile)}
	w.saved, _, _ = durable.Load[syncMark](w.markFile) // an unreadable mark proves nothing
	if w.saved.At.Before(m.clock.Now()) {
		w.judge.Sync.Mark = w.saved.Mark // otherwise the node must prove again that it is synced
	}
	w.chain = w.saved.Chain
	w.sample()
	return w.run, nil
}

// serviceWatcher updates the verdict and the health.Offer (what this member provides to clients and peers).
type serviceWatcher struct {
	*manager
	judge      serving.Judge
	offers     offerReader
	stalls     stallWatch
	markFile   string
	saved      syncMark // what markFile contains
	saveFailed bool     // the last write of markFile failed
	chain      string   // the cluster's chain id, or ""
}

func (w *serviceWatcher) run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-w.local.Changed():
		case <-time.After(clock.NextTick(serviceInterval)):
		}
		w.sample()
		w.saveMark()
	}
}

func (w *serviceWatcher) sample() {
	st := w.local.Supervisor.Status()
	view, _ := w.local.Monitor.View()
	w.service.offer.Store(w.offers.read(w.config(), w.local.update.Next(), st, view, w.local.backup.History().History))
	w.followChain()
	in := w.input(st, view)
	v := verdict{
		Verdict: w.judge.Decide(in), onOtherChain: !serving.OnChain(w.chain, view.ChainID),
		chain: cmp.Or(w.chain, view.ChainID),
	}
	w.local.CaughtUp.Store(v.CaughtUp && !w.cfg.MaySign())
	w.returnToService(v.Covered)

	busy := in.Now.Sub(w.stalls.stuckAt) < yieldDuration
	v.yielding = w.cfg.MaySign() && (busy || !v.CaughtUp)
	switch {
	case in.Down != "":
	case w.isDraining():
		v.Problem = "it has sent its clients to other members"
	case v.yielding && busy:
		v.Problem = "the main thread does not answer, and production comes first"
	}
	if v != w.service.verdict.Load() {
		w.service.verdict.Store(v)
	}
}

// followChain records the cluster's chain ID. Until this manager has joined, the cluster state may be older than the
// stored syncMark.
func (w *serviceWatcher) followChain() {
	if !w.hasCluster.Load() {
		return
	}
	s, _ := w.cluster.View()
	own := w.peers()[w.cfg.Manager.ID].Report.Incarnation
	if joined := own != "" && s.Members[w.cfg.Manager.ID].Incarnation == own; joined {
		w.chain = s.Cluster.ChainID
	}
}

func (w *serviceWatcher) input(st node.Status, view *node.View) serving.Input {
	in := serving.Input{
		Now: w.clock.Now(), Offer: w.service.offer.Load(), Others: w.otherMembers(cmp.Or(w.chain, view.ChainID)),
		Node: serving.Node{Started: st.StartedAt, PeersKnown: view.PeersKnown, PeerHead: view.PeerHead},
	}
	var answers uint64
	if view.Stuck && w.service.public != nil {
		answers = w.service.public().Metrics().Requests["node"]
	}
	in.Stuck, in.Mute = w.stalls.sample(view, answers, in.Now)
	answered := view.Running || (view.Stuck && view.HeadAt.After(st.StartedAt))
	if answered { // otherwise the head is from an earlier process
		in.Node.Head = view.Head
	}
	if view.LastReceivedAt.After(st.StartedAt) {
		in.Received = view.LastReceived.Num
	}
	if reach := w.peers()[w.cfg.Manager.ID].Report.Reach; reach != nil && reach.Links != nil {
		in.Node.OutsidePeer = len(reach.Links.Outside)+len(reach.Links.Hosts) > 0
	}
	// A node that served under the previous manager keeps serving until this manager finds a problem.
	adopted := view.HeadAt.IsZero() && st.PID != 0 && w.judge.Sync.Proven(st.StartedAt)
	switch {
	case st.State != node.StateRunning && (st.State != node.StateStarting || !adopted):
		in.Down = "the node is " + local.StateText(st.State)
	case !view.Running && !view.Stuck && !adopted:
		in.Down = "HTTP does not answer"
	case !serving.OnChain(w.chain, view.ChainID):
		in.Down = serving.OtherChain(w.chain, view.ChainID)
	}
	return in
}

// saveMark writes the mark unless the file has it. The next call repeats a failed write, without another warning.
func (w *serviceWatcher) saveMark() {
	mark := syncMark{w.judge.Sync.Mark, w.chain}
	if mark == w.saved && !w.saveFailed {
		return
	}
	err := durable.Save(w.markFile, mark)
	if err == nil {
		w.saved = mark
	} else if !w.saveFailed {
		w.log.Warn("cannot record that the node is synced; it will be rechecked after a reload", logkey.Err, err)
	}
	w.saveFailed = err != nil
}

// peers returns the members' reports, or nil before the cluster has opened.
func (m *manager) peers() map[string]health.Peer {
	if !m.hasCluster.Load() {
		return nil
	}
	return m.cluster.Peers()
}

// otherMembers returns the other members that could take a chain's clients, which excludes witnesses and readers.
func (m *manager) otherMembers(chainID string) map[string]health.Peer {
	others := maps.Clone(m.peers())
	if len(others) == 0 {
		return nil
	}
	state, _ := m.cluster.View()
	maps.DeleteFunc(others, func(id string, p health.Peer) bool {
		record, known := state.Members[id]
		return id == m.cfg.Manager.ID || !known || !record.TakesTransactions() || !serving.OnChain(chainID, p.Report.Chain)
	})
	return others
}
