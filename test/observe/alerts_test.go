package observe

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/test/box"
)

// undrilled are the alerts that no drill can cause, with the reason; TestAlertRules covers them.
var undrilled = map[string]string{
	"StateDatabaseFull":    "simnodeos has no state",
	"DiskFull":             "it takes five minutes",
	"ClusterLabelShared":   "it takes a second cluster",
	"NobodyServes":         "it takes a cluster without a producer",
	"FinalityStands":       "it takes three minutes",
	"CertificateExpires":   "certificates last for months",
	"OperationFailed":      "the members here have one version and one configuration",
	"OperationLong":        "it takes an hour",
	"VersionsDiffer":       "the same nodeos everywhere",
	"ConfigurationWaits":   "nothing is changed here",
	"ConfigurationInvalid": "nothing is changed here",
	"VerifyOld":            "TestAMonthOfPlans covers it",
	"BackupOld":            "TestAMonthOfPlans covers it",
	"LeaderFlapping":       "status waits two minutes",
	"NodeBehind":           "status waits a minute, and restarts a node that hangs",
	"PlanMissed":           "it takes an hour",
	"CatalogueFull":        "it takes hundreds of backups",
	"JobFailing":           "it takes five minutes",
	"JobNeedsAttention":    "the members here have no jobs",
	"ChainLost":            "it takes other producers, as in the drill chain-lost",
	"MemberDegraded":       "it takes failing writes, as in the drill log-stuck",
	"StatusAlert":          "TestEveryAlertReachesPrometheus covers it",
	"FeatureStopped":       "it takes a bug in a manager",
	"LastResortSent":       "it takes an outside API and a stopped cluster, as in test/jobs",
	"LastResortUnready":    "it takes five minutes",
	"ReaderDown":           "it takes a reader that stays down; its manager starts it again at once",
	"ReaderGap":            "it takes five minutes",
	"ReaderUploadsLate":    "it takes five minutes",
	"ReaderNeedsAttention": "it follows roundtable_alerts, as JobNeedsAttention does",
}

// The alerts that each drill causes; any other alert is a failure, unless the drill itself allows it.
var (
	nuisances = []string{"GateRefusals", "GateSlow", "FailoverOff", "MaintenanceForgotten", "LeaseFlapping", "UnknownNodeosLines", "APIRefusals", "BackupFailed", "BackupDamaged"}
	oneDown   = []string{"ManagerCrashLoop", "ScrapeDown", "MemberDown", "NoQuorumMargin"}
	noStandby = []string{"NoFitStandby"}
	twoDown   = []string{"NoLeader", "NobodySigns", "SlotsNotCounted"}
	twoBack   = []string{"SlotsMissed"}
	nodeOff   = []string{"NodeCrashLoop", "NodeDown"}
	clockOff  = []string{"ClockOff"}
	diskOff   = []string{"DiskStall"}
	keyStolen = []string{"DoubleSigned", "GateSealed"}
)

// TestEveryAlertHasItsDrill compares the lists above with the deployed rules.
func TestEveryAlertHasItsDrill(t *testing.T) {
	drilled := slices.Concat(nuisances, oneDown, noStandby, twoDown, twoBack, nodeOff, clockOff, diskOff, keyStolen)
	known := map[string]bool{}
	for _, a := range alerts(t) {
		known[a.Alert] = true
		if !slices.Contains(drilled, a.Alert) && undrilled[a.Alert] == "" {
			t.Errorf("no drill causes %s", a.Alert)
		}
	}
	for _, name := range drilled {
		if !known[name] || undrilled[name] != "" {
			t.Errorf("%s is drilled, and is no such alert", name)
		}
	}
}

// TestHealthyAndNuisances: in a healthy cluster every panel of the dashboard has data and no alert fires. Then several harmless problems
// occur at once, and each has its alert.
func TestHealthyAndNuisances(t *testing.T) {
	short(t)
	t.Parallel()
	tool(t, "prometheus")
	b := start(t, drill.Options{Keosd: true, Secure: true, Readers: 1}) // like a production setup
	box.Must(t, b.SettleReaders(t.Context()))
	b.handoff() // so that there is an operation to show
	backup := b.backedUp()
	p := b.watch(t, nuisances...)
	box.Eventually(t, 30*time.Second, "a while of scrapes", func(ctx context.Context) error {
		if _, err := b.Overview(ctx); err != nil { // occasional API requests
			return err
		}
		got, err := p.query(ctx, `min(count_over_time(up[1h])) > 15`)
		if err == nil && len(got) == 0 {
			err = errors.New("not yet")
		}
		return err
	})
	p.showsEverything(t)
	p.onlyFired(t)
	b.lintMetrics(t)

	holder, standby := b.holder(), b.bystander()
	for _, m := range b.Members {
		box.Must(t, b.SlowSigner(m, 120*time.Millisecond)) // nodeos waits longer than that
	}
	b.maintenance(holder, true, "")
	b.spoil(backup)
	for range 15 {
		knock(t, standby)
		babble(t, standby)
	}
	for range 30 {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, standby.API+"/cluster/handoff", strings.NewReader("{}"))
		box.Must(t, err)
		req.Header.Set("Sec-Fetch-Site", "cross-site")
		resp, err := standby.Client().Do(req)
		box.Must(t, err)
		resp.Body.Close()
		if resp.StatusCode != http.StatusForbidden && resp.StatusCode != http.StatusTooManyRequests {
			t.Fatalf("a request out of another site's page: %s", resp.Status)
		}
	}
	for range 8 {
		b.handoff()
	}
	p.fires(t, 40*time.Second, nuisances...)
	p.onlyFired(t, nuisances...)
}

// backedUp makes and verifies a backup, and plans one; it returns the backup's id.
func (b *sandbox) backedUp() (id string) {
	b.T.Helper()
	box.Call(b.T, b.API().CreatePlan, wire.PlanRequest{ID: "hourly", Kind: "data", Every: "1h"})
	id = b.RunOperation(box.Backup(wire.BackupRequest{Kind: "data"}), time.Minute).Backup
	b.RunOperation(box.Verify(id, wire.VerifyRequest{}), time.Minute)
	return id
}

// spoil changes a bit of a backup in its repository and has the cluster detect it: no good backup is left.
func (b *sandbox) spoil(backup string) {
	b.T.Helper()
	files, err := filepath.Glob(filepath.Join(b.Repository(), "packs", backup, "*"))
	if err != nil || len(files) == 0 {
		b.T.Fatalf("no packs of %s: %v", backup, err)
	}
	text, err := os.ReadFile(files[0])
	box.Must(b.T, err)
	text[len(text)/2] ^= 1
	box.Must(b.T, errors.Join(os.Chmod(files[0], 0o600), os.WriteFile(files[0], text, 0o600)))
	b.StartOperation(box.Verify(backup, wire.VerifyRequest{}))
}

// knock sends a request to a member's gate that nodeos would never send.
func knock(t *testing.T, m *drill.Member) {
	t.Helper()
	c, err := new(net.Dialer).DialContext(t.Context(), "unix", filepath.Join(m.Home, "gate.sock"))
	box.Must(t, err)
	defer c.Close()
	if _, err := c.Write([]byte("GET / HTTP/1.1\r\n\r\n")); err != nil {
		t.Fatal(err)
	}
	answer := make([]byte, 12)
	if _, err := c.Read(answer); err != nil || !strings.HasSuffix(string(answer), " 500") {
		t.Fatalf("the gate answered %q, %v", answer, err)
	}
}

// babble makes a peer write lines in an unknown format to a node's log, like those of a new nodeos version. They follow a line that allows no
// continuation.
func babble(t *testing.T, m *drill.Member) {
	t.Helper()
	at := time.Now().UTC().Format("2006-01-02T15:04:05.000")
	line := "\ninfo  " + at + " nodeos    main.cpp:1                    main                 ] a line"
	box.Must(t, box.InjectLogLine(t.Context(), m, line+"\nanother kind of line\nand one more\n"))
}

// TestMembersDown repeatedly kills a standby's manager, then stops it and also the lease holder's, and brings both back.
func TestMembersDown(t *testing.T) {
	short(t)
	t.Parallel()
	tool(t, "prometheus")
	b := start(t, drill.Options{})
	p := b.watch(t, slices.Concat(oneDown, noStandby, twoDown, twoBack)...)
	holder, standby := b.holder(), b.bystander()
	began := p.began(t, standby, 0)
	for range 3 {
		box.Must(t, b.KillMember(t.Context(), standby))
		box.Must(t, b.StartMember(standby))
		began = p.began(t, standby, began)
	}
	box.Must(t, b.KillMember(t.Context(), standby))
	p.fires(t, 20*time.Second, oneDown...)
	p.onlyFired(t, oneDown...)

	last := b.Other(standby.ID, holder.ID)
	box.Call(t, box.Bind(last.APIClient().UpdateMember, last.ID), wire.MemberPatch{NoFailover: new(true)})
	p.fires(t, 90*time.Second, noStandby...) // status waits a minute
	box.Call(t, box.Bind(last.APIClient().UpdateMember, last.ID), wire.MemberPatch{NoFailover: new(false)})

	box.Must(t, b.KillMember(t.Context(), holder))
	p.fires(t, 30*time.Second, twoDown...)
	p.onlyFired(t, slices.Concat(oneDown, noStandby, twoDown)...)

	for _, m := range []*drill.Member{standby, holder} {
		box.Must(t, b.StartMember(m))
	}
	b.AwaitHealthy()
	p.fires(t, 60*time.Second, twoBack...)
	p.onlyFired(t, slices.Concat(oneDown, noStandby, twoDown, twoBack)...)
	b.plainText(t)
}

// began returns the start time of a member's process once it differs from the previous one.
func (p *prometheus) began(t *testing.T, m *drill.Member, before float64) (at float64) {
	t.Helper()
	box.Eventually(t, 20*time.Second, "a new process of "+m.ID+" scraped", func(ctx context.Context) error {
		got, err := p.query(ctx, fmt.Sprintf(`process_start_time_seconds{instance=%q}`, strings.TrimPrefix(m.API, "http://")))
		switch {
		case err != nil:
			return err
		case len(got) != 1 || got[0].value == before:
			return fmt.Errorf("%v, before %v", got, before)
		}
		at = got[0].value
		return nil
	})
	return at
}

// TestMachinesOfOneMember lets the node, clock and disk of one member fail, one after the other, and then has another node sign with the stolen key.
func TestMachinesOfOneMember(t *testing.T) {
	short(t)
	t.Parallel()
	tool(t, "prometheus")
	b := &sandbox{box.New(t, built, drill.Options{})}
	for _, m := range b.Members {
		box.EditConfig(t, m, map[string]string{"crash_budget = 1000": "crash_budget = 5"})
	}
	b.Up()
	m := b.bystander()
	t.Run("node", func(t *testing.T) {
		p := b.watch(t, nodeOff...)
		b.crash(t, m, 3, "roundtable_node_restarts_total")
		p.fires(t, 30*time.Second, "NodeCrashLoop")
		b.crash(t, m, 1, "roundtable_node_state", `state="failed"`)
		taken, err := new(net.ListenConfig).Listen(t.Context(), "tcp", m.P2P()) // so that the next starts fail, too
		box.Must(t, err)
		defer taken.Close()
		p.fires(t, 90*time.Second, nodeOff...) // status waits a minute
		p.onlyFired(t, nodeOff...)
	})
	b.RunOperation(box.Restart(wire.RestartRequest{Member: m.ID}), time.Minute)
	b.AwaitHealthy()
	t.Run("clock", func(t *testing.T) {
		p := b.watch(t, clockOff...)
		b.AwaitNewManager(m, func() error { return b.StepClock(m, 2*time.Second) })
		p.fires(t, 40*time.Second, clockOff...)
		p.onlyFired(t, append(clockOff, "ScrapeDown", "MemberDown", "NoQuorumMargin", "GateSealed")...) // the clock step made the manager exit
		b.AwaitNewManager(m, func() error { return b.ResetClock(m) })
	})
	b.AwaitHealthy()
	t.Run("disk", func(t *testing.T) {
		if m = b.bystander(); m == nil { // a leader whose disk hangs exits
			t.Fatal("nobody stands by")
		}
		p := b.watch(t, diskOff...)
		box.Must(t, b.StallDisk(m))
		p.fires(t, 30*time.Second, diskOff...)
		p.onlyFired(t, diskOff...)
		box.Must(t, b.UnstallDisk(m))
	})
	b.AwaitHealthy()
	t.Run("key", func(t *testing.T) {
		p := b.watch(t, keyStolen...)
		box.StartRogue(t, b.Sandbox, filepath.Join(built, "simnodeos"))
		p.fires(t, 40*time.Second, keyStolen...)
		for _, other := range oneDown { // two signers may cause other alerts, but no member is down
			fired, err := p.fired(t.Context())
			box.Must(t, err)
			if fired[other] {
				box.ErrorUnlessStalledAt(t, p.onsets(t, other), "%s fired", other)
			}
		}
	})
}

// crash kills a member's node whenever it is up, until a metric of its manager reaches a value. Counting requests would be wrong: two can
// reach the same dying process.
func (b *sandbox) crash(t *testing.T, m *drill.Member, want float64, metric string, labels ...string) {
	t.Helper()
	box.Eventually(t, time.Minute, fmt.Sprint(metric, labels, " reaches ", want), func(ctx context.Context) error {
		got, err := box.Metric(ctx, m, metric, labels...)
		if err != nil || got >= want {
			return err
		}
		return errors.Join(fmt.Errorf("it is %v", got), b.NodeExit(ctx, m))
	})
}

func short(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("starts real processes")
	}
}
