package doctor

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"roundtable/api/alert"
	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster"
	"roundtable/cmd/roundtable/view"
	"roundtable/internal/netutil"
	"roundtable/internal/security"
	"roundtable/manager"
)

// skew bounds how far this host's clock is ahead of another host's.
type skew struct{ low, high time.Duration }

// maxOverviewAge is how long a manager may cache an overview, plus a margin.
const maxOverviewAge = 100 * time.Millisecond

// nextMemberDelay is how long a member has before the next is asked too.
const nextMemberDelay = time.Second

// fetchOverview gets the cluster's status from the home's manager or, if that is not running, from the first member
// that answers.
func (e *exam) fetchOverview(ctx context.Context) {
	servers := []string{netutil.SocketURL(e.cfg.APISocket())}
	transport := http.RoundTripper(nil)
	if !e.running {
		servers = e.otherAPIs()
		if transport, e.silence = e.memberTransport(); e.silence != nil {
			return
		}
	}
	race := netutil.AskRace[string, fetchedOverview]{
		Members: servers, Delay: nextMemberDelay,
		Ask: func(ctx context.Context, server string) fetchedOverview { return e.overviewAt(ctx, server, transport) },
	}
	var failures []error
	for found := range race.Answers(ctx) {
		if found.err != nil {
			failures = append(failures, found.err)
			continue
		}
		e.cluster = &found.overview
		e.manager = found.client
		e.skew = found.skew
		return
	}
	e.silence = errors.Join(failures...)
}

// because returns ": " and an error's text, or "" for nil.
func because(err error) string {
	if err == nil {
		return ""
	}
	return ": " + err.Error()
}

// fetchedOverview is one manager's answer.
type fetchedOverview struct {
	overview wire.Overview
	client   *client.Client
	skew     skew
	err      error // why it gave no overview of this cluster
}

// overviewAt asks one manager.
func (e *exam) overviewAt(ctx context.Context, server string, transport http.RoundTripper) fetchedOverview {
	c, err := client.New(client.Config{
		Servers: []string{server}, Transport: transport, Direct: true, Timeout: requestTimeout,
	})
	if err != nil {
		return fetchedOverview{err: err}
	}
	asked := e.Host.Now()
	o, err := c.Overview(ctx)
	if err != nil {
		return fetchedOverview{err: err}
	}
	if !e.running && o.Cluster != e.cfg.Cluster.Name {
		return fetchedOverview{err: fmt.Errorf("%s is in the cluster %s, not %s", server, o.Cluster, e.cfg.Cluster.Name)}
	}
	found := fetchedOverview{overview: o, client: c}
	if at, err := time.Parse(time.RFC3339, o.At); err == nil {
		found.skew = skew{asked.Sub(at) - maxOverviewAge, e.Host.Now().Sub(at)}
	}
	return found
}

// otherAPIs returns the URLs of the other members. A member that has never run knows only their gossip addresses, and
// assumes that their API has the same port as its own.
func (e *exam) otherAPIs() (urls []string) {
	saved := cluster.SavedAPIs(e.cfg.RaftDir())
	delete(saved, e.cfg.Manager.ID)
	if len(saved) > 0 {
		return slices.Sorted(maps.Values(saved))
	}
	scheme, _, _ := strings.Cut(e.cfg.APIURL(), "://")
	for _, gossip := range e.cfg.Manager.Join {
		if host := hostOf(gossip); host != hostOf(e.cfg.GossipAddr()) {
			urls = append(urls, scheme+"://"+net.JoinHostPort(host, portOf(e.cfg.Manager.API)))
		}
	}
	return urls
}

// memberTransport presents this member's certificate and accepts any member's.
func (e *exam) memberTransport() (http.RoundTripper, error) {
	if e.cfg.Plain() {
		return &http.Transport{DisableKeepAlives: true}, nil
	}
	own, err := security.Open(security.Config{Files: manager.Files(e.cfg), Member: e.cfg.Manager.ID, Now: e.Host.Now})
	if err != nil {
		return nil, fmt.Errorf("this member's certificate cannot be used: %w", err)
	}
	return own.Transport(func(string) (string, bool) { return "", true }), nil
}

// self returns this member's status, if its manager is running and has reported it.
func (e *exam) self() (wire.Member, bool) {
	if e.running && e.cluster != nil {
		for _, m := range e.cluster.Members {
			if m.ID == e.cfg.Manager.ID {
				return m, true
			}
		}
	}
	return wire.Member{}, false
}

func (e *exam) checkManager() {
	l := e.checkFor("manager", "")
	switch self, known := e.self(); {
	case known:
		l.ok("%s is running in cluster %s, as %s", self.ID, e.cluster.Cluster, self.Role)
	case e.running && e.cluster != nil:
		l.warn("roundtable status", "%s is running, but is not a member of the cluster yet", e.cfg.Manager.ID)
	case e.running:
		l.warn("wait if it is starting or stopping; otherwise read its log", "it is running, but does not answer on %s%s",
			e.cfg.APISocket(), because(e.silence))
	default:
		if err := manager.CheckRaftFolder(e.cfg); err != nil {
			l.failWith(err, "check the permissions of "+e.cfg.RaftDir())
			return
		}
		l.ok("%s is not running; its home lets it create, join or rejoin cluster %s", e.cfg.Manager.ID, e.cfg.Cluster.Name)
	}
}

func (e *exam) checkCertificate() {
	l := e.checkFor("certificate", "")
	now := e.Host.Now()
	if e.cfg.Plain() || e.skipIfInvalid(l, "tls.ca", "tls.cert", "tls.key") {
		return
	}
	const fix = "see roundtable certificate show, and check the clock"
	info, problem, err := security.Inspect(manager.Files(e.cfg), e.cfg.Manager.ID, now)
	uncovered := slices.DeleteFunc(e.cfg.Hosts(), info.ValidFor)
	switch {
	case err != nil:
		l.failWith(err, fix)
	case problem != nil && now.After(info.NotAfter):
		l.fail("if the clock is right, install the CA key as tls/ca.key, and run: roundtable certificate renew",
			"it expired at %s, so the other members reject it", view.Stamp(info.NotAfter))
	case problem != nil:
		l.failWith(problem, fix)
	case len(uncovered) > 0 && e.cfg.TLS.Renew:
		l.warn("the running manager will get a new one from a member that has the CA's key",
			"it is not valid for %s yet", strings.Join(uncovered, ", "))
	case len(uncovered) > 0:
		l.fail("issue a new one", "it is not valid for %s", strings.Join(uncovered, ", "))
	default:
		l.ok("valid until %s", view.Stamp(info.NotAfter))
	}
}

// maxClockOffset is the clock offset at which a member becomes unfit.
const maxClockOffset = chain.SlotMillis * time.Millisecond

func (e *exam) checkClock() {
	const fix = "run chrony or systemd-timesyncd (timedatectl set-ntp true); in a container, on its host"
	l := e.checkFor("clock", "")
	switch synced, err := e.Host.Synced(); {
	case err != nil:
		l.unknown("the kernel does not say whether it is synchronized: %v", err)
	case !synced:
		l.warn(fix, "the kernel does not report it as synchronized")
	default:
		l.ok("the kernel reports it as synchronized")
	}

	l = e.checkFor("clock offset", "")
	self, known := e.self()
	switch offset := time.Duration(self.ClockOffsetMs) * time.Millisecond; {
	case known && e.countAlive() < 3:
		l.unknown("three live members are needed to tell which clock is wrong")
	case known && offset.Abs() > maxClockOffset:
		l.fail(fix, "%s from the members' median; the limit is %s", millis(offset), millis(maxClockOffset))
	case known:
		l.ok("%d ms from the members' median (limit %s)", self.ClockOffsetMs, millis(maxClockOffset))
	case e.running || e.skew == skew{}:
		l.unknown("no other member answered%s", because(e.silence))
	case e.skew.low > maxClockOffset:
		l.fail(fix, "at least %s ahead of %s", millis(e.skew.low), e.cluster.Member)
	case e.skew.high < -maxClockOffset:
		l.fail(fix, "at least %s behind %s", millis(-e.skew.high), e.cluster.Member)
	case max(e.skew.high, -e.skew.low) > maxClockOffset:
		l.unknown("%s answered too slowly to tell", e.cluster.Member)
	default:
		l.ok("within %s of %s (limit %s)", millis(max(e.skew.high, -e.skew.low)), e.cluster.Member, millis(maxClockOffset))
	}
}

// maxStalls is the daily stall count at which a cluster starts losing more slots than a plain nodeos would.
const maxStalls = 100

// checkStalls uses the stall counts that members have recorded, since a short test would miss stalls. It reads every
// member's count: a stall often causes a failover, so the faulty host may no longer be the holder.
func (e *exam) checkStalls() {
	if e.cluster == nil || e.cluster.NoProducer || e.cluster.Lease.Reserve == nil {
		return
	}
	l := e.checkFor("stalls", "")
	r := e.cluster.Lease.Reserve
	worst := ""
	stalls := 0
	for _, m := range e.cluster.Members {
		if m.Stalls > stalls {
			worst = m.ID
			stalls = m.Stalls
		}
	}
	const count = "%s has the most delays of 0.7 s or more: %d in the last day"
	switch {
	case stalls >= maxStalls:
		l.warn("give each member dedicated CPU cores and a local SSD for its home, and look for packet loss between them; "+
			"if several disks stall at once, as on shared storage, add a slot of reserve: roundtable config set slots=5",
			count+", which costs slots", worst, stalls)
	case stalls > 0:
		l.ok(count+" (limit %d a day)", worst, stalls, maxStalls)
	case r.Ms == nil:
		l.unknown("%s", r.Reason)
	default:
		l.ok("no member has reported a delay of 0.7 s or more in the last day")
	}
}

func (e *exam) countAlive() (n int) {
	for _, m := range e.cluster.Members {
		if m.Alive {
			n++
		}
	}
	return n
}

func (e *exam) checkAlerts() {
	if !e.running || e.cluster == nil {
		return
	}
	before := len(e.checks)
	for _, a := range alert.Fold(e.cluster.Alerts) {
		fix := a.Hint
		if fix == "" || strings.HasPrefix(fix, "roundtable doctor") {
			fix = "see " + a.Link + " in the manual"
		}
		switch a.Severity {
		case wire.Critical:
			e.checkFor("cluster", "").fail(fix, "%s", a.Text)
		case wire.Warning:
			e.checkFor("cluster", "").warn(fix, "%s", a.Text)
		default:
			continue
		}
		if a.Member != e.cfg.Manager.ID {
			e.checks[len(e.checks)-1].OtherMember = a.Member
		}
	}
	if len(e.checks) == before {
		e.checkFor("cluster", "").ok("%d of %d members are alive, and status has no warnings",
			e.countAlive(), len(e.cluster.Members))
	}
}
