package api

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"roundtable/api/alert"
	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/internal/metrics"
)

// collector reads the metrics at scrape time from what other components publish, so that nothing is counted in two
// places. It never waits for the disk, the node or another member, and takes no lock used for signing or the lease.
type collector struct {
	server *Server
	totals *totals
}

const scrapeWriteTimeout = 15 * time.Second // to collect the metrics and send them

func (s *Server) registerMetrics() error {
	s.requests = newRequestCounters()
	for _, c := range []prometheus.Collector{
		&collector{server: s, totals: newTotals(s.source.started)}, s.requests.total, s.requests.seconds, s.requests.streams,
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	} {
		if err := s.registry.Register(c); err != nil {
			return fmt.Errorf("api: metrics: %w", err)
		}
	}
	s.scrape = promhttp.HandlerFor(s.registry, promhttp.HandlerOpts{MaxRequestsInFlight: 4, Timeout: 10 * time.Second})
	return nil
}

func (s *Server) getMetrics(w http.ResponseWriter, r *Request) error {
	if err := r.awaitTurn(); err != nil {
		return err
	}
	defer r.leaveLane()
	setWriteDeadline(w, scrapeWriteTimeout)
	s.scrape.ServeHTTP(w, r.Request)
	return nil
}

func (c *collector) Describe(ch chan<- *prometheus.Desc) { coreMetrics.Describe(ch) }

func (c *collector) Collect(ch chan<- prometheus.Metric) {
	s := c.server
	out := metrics.Writer(ch)
	v := s.source.quickSnapshot()
	out.Value(metricBuild, 1, s.cfg.Version)
	out.Value(metricMember, 1, v.Self, v.State.Cluster.Name)
	c.alerts(out)
	c.verdict(out)
	if v.NoProducer() {
		out.Value(metricServing, float64(len(v.Serving())))
	} else {
		c.lease(v, out)
	}
	c.raft(v, out)
	c.members(v, out)
	local := s.cfg.Local()
	if n := local.Node; n != nil {
		n.collect(v, out)
		out.Flag(metricStandstill, v.State.IsStoppedOrPaused(v.Self, v.Now.UnixMilli()))
	}
	if g := local.Gate; g != nil {
		collectGate(g, v, out)
	}
	if p := s.cfg.Public(); p != nil {
		p.collect(out)
	}
	if !v.CertificateEnds.IsZero() {
		out.Value(metricCertificate, v.CertificateEnds.Sub(v.Now).Seconds(), "member")
	}
	problem, _ := s.healthProblem("ready")
	out.Flag(metricReady, problem == "")
	out.Counts(metricAPIRefused, s.Refused())
	out.Counts(metricNotified, s.cfg.Notified())
	out.Counts(metricHandshakes, s.cfg.Handshakes())
	c.totals.collect(v, out)
}

// alerts writes the metrics of the last alert evaluation, which is at most a second old, because reevaluating
// could block on the disk.
func (c *collector) alerts(out metrics.Writer) { collectAlerts(c.server.status.LatestAlerts(), out) }

func collectAlerts(alerts []wire.Alert, out metrics.Writer) {
	counts := map[[2]string]uint64{}
	rules := map[[2]string]bool{}
	memberCounts := map[[3]string]uint64{}
	for _, a := range alerts {
		if a.Member != "" {
			memberCounts[[3]string{a.Code, a.Severity, a.Member}]++
		}
		if rule := alert.Of(a.Code).RuleFor(a.Subject); rule != "" && !rules[[2]string{a.Code, rule}] {
			rules[[2]string{a.Code, rule}] = true
			out.Count(metricAlertRule, 1, a.Code, rule)
		}
		counts[[2]string{a.Code, a.Severity}]++
	}
	for labels, n := range counts {
		out.Count(metricAlerts, n, labels[:]...)
	}
	for labels, n := range memberCounts {
		out.Count(metricMemberAlerts, n, labels[:]...)
	}
}

// verdict writes whether we produce. Without a leader that depends on who votes, which a quick snapshot omits.
func (c *collector) verdict(out metrics.Writer) {
	v := c.server.source.quickSnapshot()
	for _, id := range c.server.cfg.Cluster.Metrics().Voters {
		v.Servers = append(v.Servers, wire.RaftPeer{ID: id, Suffrage: "voter"})
	}
	collectVerdict(v.Production().Verdict, out)
}

func (c *collector) lease(v *status.Snapshot, out metrics.Writer) {
	l := v.Lease()
	out.Value(metricEpoch, float64(l.Epoch))
	out.Value(metricSlotsLeft, float64(l.SlotsLeft))
	out.Flag(metricHeld, v.Held())
	out.Flag(metricFixed, l.Reserve.Fixed)
	if ms := l.Reserve.Ms; ms != nil {
		out.Value(metricReserve, float64(*ms)/1000)
	}
	e := c.server.cfg.Control.Extensions()
	out.Count(metricExtensions, e.Seconds.Count)
	out.Count(metricExtendFailures, e.Failed)
	out.Histogram(metricExtend, e.Seconds)
	out.Count(metricDoubled, v.Doubled)
}

func (c *collector) raft(v *status.Snapshot, out metrics.Writer) {
	r := c.server.cfg.Cluster.Metrics()
	out.Flag(metricLeader, v.Leading)
	out.Flag(metricKnowsLeader, v.Leader != "")
	out.Value(metricTerm, float64(r.Term))
	out.Value(metricCommit, float64(r.CommitIndex))
	out.Value(metricApplied, float64(r.AppliedIndex))
	out.Value(metricContact, r.LastContact.Seconds())
	out.Flag(metricStall, r.Stalled)
	down := func(id string) bool { return id != v.Self && !v.Peers[id].Alive }
	alive := slices.DeleteFunc(slices.Clone(r.Voters), down)
	out.Value(metricVoters, float64(len(r.Voters)))
	out.Value(metricVotersAlive, float64(len(alive)))
	out.Count(metricCanary, r.CanaryErrors)
	out.Count(metricElections, r.Elections)
	out.Count(metricProposals, r.Proposals)
	out.Count(metricForwarded, r.ForwardedOut)
	refused := uint64(0)
	for rule, n := range r.Refused {
		refused += n
		if strings.HasPrefix(rule, "lease.") {
			out.Count(metricLeaseRefused, n, rule)
		}
	}
	out.Count(metricRaftRefused, refused)
	out.Histogram(metricApply, r.Apply)
}

var (
	metricFailoverOff = coreMetrics.Gauge("failover_off",
		"1 if automatic failover is off: the cluster is in maintenance, or every standby is excluded from failover.")
	metricServing = coreMetrics.Gauge("nodes_serving",
		"Nodes that are synced and in service. Only a cluster without a producer has this metric.")
	metricConfigOK = coreMetrics.Gauge("member_config_ok",
		"0 while a member's configuration is invalid; absent if unknown. Run roundtable config check on its host.", "id")
)

func (c *collector) members(v *status.Snapshot, out metrics.Writer) {
	out.Flag(metricMaintenance, v.State.Cluster.Maintenance)
	out.Flag(metricFailoverOff, v.FailoverOff())
	members := v.Members()
	collectFinality(v, members, out)
	for _, m := range members {
		out.Flag(metricHolder, m.Role == wire.RoleHolder, m.ID)
		out.Flag(metricUp, m.Alive, m.ID)
		out.Flag(metricMemberMaintenance, m.Maintenance, m.ID)
		if v.State.Members[m.ID].TakesTransactions() {
			out.Flag(metricFit, m.Fit, m.ID)
		}
		if v.State.Members[m.ID].HasNode() {
			out.Flag(metricConfigWaits, m.Home != nil && m.Home.Offers != "", m.ID)
		}
		if m.NodeVersion != "" {
			out.Value(metricNodeInfo, 1, m.ID, m.NodeVersion)
		}
		if m.Alive {
			out.Value(metricOffset, float64(m.ClockOffsetMs)/1000, m.ID)
		}
		if ok, known := v.ConfigOK(m.ID); known {
			out.Flag(metricConfigOK, ok, m.ID)
		}
	}
}

func headAgeSeconds(now time.Time, head chain.Block) float64 {
	if head.Slot == 0 {
		return 0
	}
	return now.Sub(time.UnixMilli(head.Slot.UnixMilli())).Seconds()
}
