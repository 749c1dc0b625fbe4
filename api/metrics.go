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

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/chain"
)

// collector reads the metrics at scrape time from what other components publish, so that nothing is counted in two
// places. It never waits for the disk, the node or another member, and takes no lock that signing or the lease needs.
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
	setWriteDeadline(w, scrapeWriteTimeout)
	s.scrape.ServeHTTP(w, r.Request)
	return nil
}

func (c *collector) Describe(ch chan<- *prometheus.Desc) { coreMetrics.describe(ch) }

func (c *collector) Collect(ch chan<- prometheus.Metric) {
	s, out := c.server, metricWriter(ch)
	v := s.source.quickSnapshot()
	out.value(metricBuild, 1, s.cfg.Version)
	out.value(metricMember, 1, v.Self, v.State.Cluster.Name)
	c.alerts(out)
	c.lease(v, out)
	c.raft(v, out)
	c.members(v, out)
	local := s.cfg.Local()
	if n := local.Node; n != nil {
		n.collect(v, out)
	}
	if g := local.Gate; g != nil {
		g.collect(v, out)
	}
	if p := s.cfg.Public(); p != nil {
		p.collect(out)
	}
	if !v.CertificateEnds.IsZero() {
		out.value(metricCertificate, v.CertificateEnds.Sub(v.Now).Seconds(), "member")
	}
	problem, _ := s.health("ready")
	out.flag(metricReady, problem == "")
	out.counts(metricAPIRefused, s.Refused())
	out.counts(metricNotified, s.cfg.Notified())
	out.counts(metricHandshakes, s.cfg.Handshakes())
	c.totals.collect(v, out)
}

// alerts uses the last evaluation, which is at most a second old, because a new one could wait for the disk.
func (c *collector) alerts(out metricWriter) {
	counts := map[[2]string]uint64{}
	for _, a := range c.server.status.LatestAlerts() {
		counts[[2]string{a.Code, a.Severity}]++
	}
	for labels, n := range counts {
		out.count(metricAlerts, n, labels[:]...)
	}
}

func (c *collector) lease(v *status.Snapshot, out metricWriter) {
	l := v.Lease()
	out.value(metricEpoch, float64(l.Epoch))
	out.value(metricSlotsLeft, float64(l.SlotsLeft))
	out.flag(metricHeld, v.Held())
	out.flag(metricFixed, l.Reserve.Fixed)
	if ms := l.Reserve.Ms; ms != nil {
		out.value(metricReserve, float64(*ms)/1000)
	}
	e := c.server.cfg.Control.Extensions()
	out.count(metricExtensions, e.Seconds.Count)
	out.count(metricUnextended, e.Failed)
	out.histogram(metricExtend, e.Seconds)
	out.count(metricDoubled, v.Doubled)
}

func (c *collector) raft(v *status.Snapshot, out metricWriter) {
	r := c.server.cfg.Cluster.Metrics()
	out.flag(metricLeader, v.Leading)
	out.flag(metricKnowsLeader, v.Leader != "")
	out.value(metricTerm, float64(r.Term))
	out.value(metricCommit, float64(r.CommitIndex))
	out.value(metricApplied, float64(r.AppliedIndex))
	out.value(metricContact, r.LastContact.Seconds())
	out.flag(metricStall, r.Stalled)
	down := func(id string) bool { return id != v.Self && !v.Peers[id].Alive }
	alive := slices.DeleteFunc(slices.Clone(r.Voters), down)
	out.value(metricVoters, float64(len(r.Voters)))
	out.value(metricVotersAlive, float64(len(alive)))
	out.count(metricCanary, r.CanaryErrors)
	out.count(metricElections, r.Elections)
	out.count(metricProposals, r.Proposals)
	out.count(metricForwarded, r.ForwardedOut)
	refused := uint64(0)
	for rule, n := range r.Refused {
		refused += n
		if strings.HasPrefix(rule, "lease.") {
			out.count(metricLeaseRefuse, n, rule)
		}
	}
	out.count(metricRaftRefused, refused)
	out.histogram(metricApply, r.Apply)
}

var (
	metricFailoverOff = coreMetrics.gauge("failover_off",
		"1 if automatic failover is off: the cluster is in maintenance, or every standby is excluded from failover.")
	metricConfigOK = coreMetrics.gauge("member_config_ok",
		"0 while a member's configuration is invalid; absent if unknown. Run roundtable config check on its host.", "id")
)

func (c *collector) members(v *status.Snapshot, out metricWriter) {
	out.flag(metricMaintenance, v.State.Cluster.Maintenance)
	out.flag(metricFailoverOff, v.FailoverOff())
	members := v.Members()
	collectFinality(v, members, out)
	for _, m := range members {
		out.flag(metricHolder, m.Role == wire.RoleHolder, m.ID)
		out.flag(metricUp, m.Alive, m.ID)
		out.flag(metricMaintained, m.Maintenance, m.ID)
		if v.State.Members[m.ID].MaySign() {
			out.flag(metricFit, m.Fit, m.ID)
		}
		if v.State.Members[m.ID].HasNode() {
			out.flag(metricConfigWaits, m.Home != nil && m.Home.Offers != "", m.ID)
		}
		if m.NodeVersion != "" {
			out.value(metricNodeInfo, 1, m.ID, m.NodeVersion)
		}
		if m.Alive {
			out.value(metricOffset, float64(m.ClockOffsetMs)/1000, m.ID)
		}
		if ok, known := v.ConfigOK(m.ID); known {
			out.flag(metricConfigOK, ok, m.ID)
		}
	}
}

// drift returns the age of a block in seconds.
func drift(now time.Time, head chain.Block) float64 {
	if head.Slot == 0 {
		return 0
	}
	return now.Sub(time.UnixMilli(head.Slot.UnixMilli())).Seconds()
}
