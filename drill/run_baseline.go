package drill

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"roundtable/chain/k1"
)

// The baselines, as values of Options.Baseline.
const (
	LeaderSigns = "leader"     // the raft leader resumes its node; the others pause theirs
	Keepalived  = "keepalived" // keepalived chooses which node produces; needs Options.Namespaces
)

// baseline is a conventional failover setup, implemented by the program in test/baseline.
type baseline struct{ kind string }

func systemOf(kind string) system {
	if kind == "" {
		return roundtableSystem{}
	}
	return baseline{kind} // writeConfig rejects an unknown kind
}

// runBaselines repeats a plan's runs on each baseline and adds the results to r. The report's note says which baselines
// were skipped.
func runBaselines(ctx context.Context, p Plan, act scenario, r *Report) error {
	run := func(p Plan, kind string) error {
		b, err := campaign{Plan: p, scenario: act, baseline: kind}.run(ctx)
		r.addBaseline(b)
		if err != nil {
			return fmt.Errorf("the baseline %s: %w", kind, err)
		}
		return nil
	}
	version, unavailable := keepalivedVersion(ctx, p.Sandbox)
	if unavailable != nil {
		r.Note = "keepalived was skipped: " + unavailable.Error()
		fmt.Fprintln(p.Progress, r.Note)
	}
	if err := run(p, LeaderSigns); err != nil || unavailable != nil {
		return err
	}
	r.Note = keepalivedNote(version, p)
	p.Sandbox.Namespaces = true
	return run(p, Keepalived)
}

func (b baseline) name() string {
	if b.kind == LeaderSigns {
		return "leader signs"
	}
	return b.kind
}

func (b baseline) command(s *Sandbox, m *Member) (string, []string) {
	return b.program(s), []string{b.kind, "--config", b.file(m)}
}

func (baseline) program(s *Sandbox) string {
	return filepath.Join(filepath.Dir(s.opts.Roundtable), "baseline")
}

func (baseline) file(m *Member) string { return filepath.Join(m.Home, "baseline.json") }

// baselinePeer is another member in a baseline's configuration.
type baselinePeer struct {
	ID      string `json:"id"`
	API     string `json:"api"`
	Address string `json:"address"`
}

// writeConfig writes a member's configuration. In a baseline, nodeos holds the key because there is no gate.
func (b baseline) writeConfig(s *Sandbox, m *Member, keyFile string) error {
	if b.kind != LeaderSigns && b.kind != Keepalived {
		return fmt.Errorf("drill: unknown baseline %q: choose %s or %s", b.kind, LeaderSigns, Keepalived)
	}
	if b.kind == Keepalived && !s.opts.Namespaces {
		return errors.New("drill: keepalived runs only in network namespaces (Options.Namespaces)")
	}
	if _, err := os.Stat(b.program(s)); err != nil {
		return fmt.Errorf("drill: %w (build it with: make build)", err)
	}
	text, err := os.ReadFile(keyFile)
	if err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	key, err := k1.ParsePrivate(strings.TrimSpace(string(text)))
	if err != nil {
		return fmt.Errorf("drill: %s: %w", keyFile, err)
	}
	peers := []baselinePeer{}
	for _, o := range s.Members {
		if o != m {
			_, address := b.addresses(o)
			peers = append(peers, baselinePeer{o.ID, "http://" + hostPort(o.proxyHost, o.api), address})
		}
	}
	bind, advertise := b.addresses(m)
	config, err := json.MarshalIndent(map[string]any{
		"id": m.ID, "home": m.Home, "api": m.apiBind(),
		"bind": bind, "advertise": advertise, "peers": peers,
		"priority": vrrpPriority(s, m), // the first member is the preferred one
		"nodeos":   s.opts.Nodeos, "args": m.nodeArgs(s), "node_http": m.httpBind(), "node_p2p": m.p2pBind(), "node_peers": m.peerAddresses(s),
		"producer": s.Producer, "signature_provider": key.Public().String() + "=KEY:" + key.Export(),
	}, "", "  ")
	if err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	if err := os.MkdirAll(m.Home, 0o700); err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	if err := os.WriteFile(b.file(m), config, 0o600); err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	return nil
}

// addresses returns the member's listen and advertised addresses. For keepalived (VRRP) they have no port.
func (b baseline) addresses(m *Member) (bind, advertise string) {
	if b.kind == LeaderSigns {
		return m.raftBind(), m.raftAddress()
	}
	return m.host, m.proxyHost
}

type baselineStatus struct {
	ID       string `json:"id"`
	Leader   string `json:"leader"`
	Holder   bool   `json:"holder"`
	Paused   bool   `json:"paused"`
	NodeUp   bool   `json:"node_up"`
	HeadNum  uint32 `json:"head_num"`
	HeadSlot uint64 `json:"head_slot"`
	Error    string `json:"error"`
}

// statuses queries all running members concurrently, since some may be frozen. It omits those that do not answer.
func (baseline) statuses(ctx context.Context, s *Sandbox) map[string]baselineStatus {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	var mu sync.Mutex
	var all sync.WaitGroup
	answers := map[string]baselineStatus{}
	for _, m := range s.Members {
		if !m.Running() {
			continue
		}
		all.Go(func() {
			var v baselineStatus
			if err := s.get(ctx, m.API+"/status", &v); err != nil {
				return
			}
			mu.Lock()
			answers[m.ID] = v
			mu.Unlock()
		})
	}
	all.Wait()
	return answers
}

func (b baseline) currentView(ctx context.Context, s *Sandbox) (View, error) {
	answers := b.statuses(ctx, s)
	if len(answers) == 0 {
		return View{}, errors.New("drill: no manager is responding")
	}
	return b.view(answers), nil
}

func (b baseline) view(answers map[string]baselineStatus) View {
	v := View{Heads: map[string]uint64{}}
	var holders []string
	votes := map[string]int{}
	for id, m := range answers {
		if m.NodeUp {
			v.Heads[id] = m.HeadSlot
			v.HeadNum = max(v.HeadNum, m.HeadNum)
		}
		if m.Holder && !m.Paused {
			holders = append(holders, id)
		}
		votes[m.Leader]++
	}
	if len(holders) == 1 {
		v.Holder = holders[0]
	}
	for id, n := range votes { // only a majority counts: an isolated member may name an old leader
		if b.kind == LeaderSigns && id != "" && 2*n > len(answers) {
			v.Leader = id
		}
	}
	return v
}

func (b baseline) settled(ctx context.Context, s *Sandbox) error {
	answers := b.statuses(ctx, s)
	holder := b.view(answers).Holder
	if holder == "" {
		return errors.New("expected exactly one producing member")
	}
	now := slotAt(time.Now())
	for _, m := range s.Members {
		v, ok := answers[m.ID]
		switch {
		case !ok:
			return fmt.Errorf("%s does not answer", m.ID)
		case !v.NodeUp:
			return fmt.Errorf("the node of %s does not answer: %s", m.ID, v.Error)
		case b.kind == LeaderSigns && v.Leader != holder:
			return fmt.Errorf("%s reports %q as the leader, but %s is producing", m.ID, v.Leader, holder)
		case m.ID != holder && (v.Holder || !v.Paused):
			return fmt.Errorf("%s is not paused, but %s is producing", m.ID, holder)
		case v.HeadNum < 2:
			return fmt.Errorf("%s has only the genesis block", m.ID)
		case v.HeadSlot+3 < now && !s.hasGaps():
			return fmt.Errorf("the head of %s is at slot %d, but the current slot is %d", m.ID, v.HeadSlot, now)
		}
	}
	return nil
}

// handoff sends one request: the leader pauses its node, waits for its last block, and transfers leadership.
func (baseline) handoff(ctx context.Context, s *Sandbox, via *Member, to string) error {
	var v baselineStatus
	return s.post(ctx, via.API+"/handoff", fmt.Sprintf(`{"to":%q}`, to), &v)
}
