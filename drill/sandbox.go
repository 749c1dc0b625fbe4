package drill

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	apiwire "roundtable/api/wire"
	"roundtable/chain/k1"
	"roundtable/internal/hint"
	"roundtable/node"
	"roundtable/node/finalizer"
	"roundtable/node/trial"
)

// Options configure a sandbox.
type Options struct {
	Dir        string        // root folder; a new temporary folder if empty
	Managers   int           // default 3
	Roundtable string        // path of the roundtable binary; default: this program
	Nodeos     string        // path of nodeos; default: the built-in stand-in
	NodeosNext string        // path of another version of nodeos; default: see setUpVersions
	Versions   bool          // install two versions in each member's home, for upgrades
	Latency    time.Duration // one-way, between the members; implies Wire
	Loss       float64       // the fraction of traffic that is lost, 0..1; implies Wire
	Keosd      bool          // the drill runs each member's signer, and can slow, hang or kill it
	Wire       bool          // proxies between the members, so that Cut, SetLatency and SetLoss work
	Namespaces bool          // like Wire, but uses a network namespace per member instead of proxies; needs root
	LogLevel   string        // the managers' log level; default info
	Env        []string      // NAME=VALUE, added to the managers' environment
	Baseline   string        // an alternative to run instead of Roundtable: LeaderSigns or Keepalived
	Secure     bool          // TLS, tokens and encrypted gossip, as in production; rules out disk faults
	Producers  int           // producer accounts, default 1; one is ours, and an extra node signs for the rest
	Savanna    bool          // instant finality; always on for a real Spring with several producers or Wire
	Outside    bool          // a script-run non-member node produces for our account; needs Secure and Producers > 1

	// Contracts is a folder with subfolders eosio.system and eosio.token, which hold those contracts as compiled for
	// public chains. The sandbox's chain then runs them. It needs a real nodeos and several Producers.
	Contracts string

	// Readers is the number of additional reader members.
	Readers int

	Witnesses  int  // additional members that vote and have no node
	FixedLease bool // use a fixed-length lease instead of the reserve
	FullBlocks bool // every block is full, so nodes produce ahead of the clock during their window

	// Profile makes the stand-in imitate the size and slowness of a mainnet node, scaled down: "mainnet" or "bad-day".
	Profile string

	needsOthers bool // a node outside the cluster must follow the chain, even if ours is the only producer
	earlyWindow bool // schedule our producer so that its window comes soon after startup
}

// Sandbox is a whole cluster on this machine's loopback. Each manager is a separate process with its own node.
type Sandbox struct {
	Dir         string
	Producer    string
	Members     []*Member // the signing members; faults and the checker apply only to these
	Readers     []*Member
	opts        Options
	system      system
	http        *http.Client
	network     network         // nil without Options.Wire, or while nothing runs
	others      *otherProducers // nil if the members are the whole chain
	outside     *outsideNode    // nil without Options.Outside
	versions    []version       // extra nodeos versions; none without Options.Versions
	signersOpen bool            // the signers have been started
	secure      *tlsCredentials // nil without Options.Secure
	traffic     *traffic        // sends transactions; real nodeos only; nil until started
	key         *k1.PrivateKey  // our producer's key
	savedBlocks []ChainBlock    // irreversible blocks from firstBlock on, cached by Remember

	witnesses        []*Member
	schedulePosition int // our producer's position in the schedule
}

// Member is one manager of a sandbox.
type Member struct {
	ID        string
	Home      string
	API       string // URL
	Program   string // the binary to use the next time the manager starts; default: Options.Roundtable
	host      string // listen address for raft, gossip and p2p
	proxyHost string // the host that other members dial: the proxy's, with Options.Wire
	api       int
	raft      int
	gossip    int
	http      int // its node's API port
	p2p       int
	client    *http.Client // the sandbox's client
	process   *process
	remote    bool         // started and stopped by something else, such as a container
	pid       atomic.Int64 // cached for the network proxies
	signer    *keySigner   // nil without Options.Keosd
	nodePid   atomic.Int64 // cached for the proxies

	firehose int // a reader's gRPC port; 0 for other members
	witness  bool

	finalizer finalizer.KeyPair // its node's key, on a chain with instant finality

	namespace atomic.Pointer[namespace] // nil without Options.Namespaces

	mu     sync.Mutex
	frozen []int // processes that Freeze stopped

	crashes  []string    // messages about the manager's crashes
	replaced int         // managers that the keeper replaced after a deliberate exit, since the last Revive
	orphan   *os.Process // the node left behind when the keeper was last killed
}

// chainEpoch is slot 0 of the chain in Unix milliseconds; the drill computes slots independently (see doc.go).
const chainEpoch = 946684800000

func slotAt(t time.Time) uint64 { return uint64(t.UnixMilli()-chainEpoch) / 500 }

func slotTime(slot uint64) time.Time { return time.UnixMilli(int64(slot)*500 + chainEpoch).UTC() }

// guardedFiles are the files of a sandbox whose names an operator may also use for real keys or a real chain.
var guardedFiles = []string{
	"producer.key", "finalizer.key", "unregprod.key", jobsFolder + "/jobs.key", "admin.token", "genesis.json",
}

// NewSandbox creates the folders, keys and configurations of a cluster. Start starts it.
func NewSandbox(o Options) (*Sandbox, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("drill: %w", err)
	}
	o.Managers = cmp.Or(o.Managers, 3)
	o.Roundtable = cmp.Or(o.Roundtable, self)
	o.LogLevel = cmp.Or(o.LogLevel, "info")
	o.Wire = o.Wire || o.Latency > 0 || o.Loss > 0 || o.Namespaces
	for _, binary := range []*string{&o.Roundtable, &o.Nodeos, &o.NodeosNext} {
		if *binary == "" {
			continue
		}
		if *binary, err = filepath.Abs(*binary); err != nil {
			return nil, fmt.Errorf("drill: %w", err)
		}
		if _, err := os.Stat(*binary); err != nil {
			return nil, fmt.Errorf("drill: %w", err)
		}
	}
	if o.Dir == "" {
		if o.Dir, err = os.MkdirTemp(trial.ChoosePlace(trial.Places("")...), "roundtable-"); err != nil {
			return nil, fmt.Errorf("drill: %w", err)
		}
	}
	if o.Dir, err = filepath.Abs(o.Dir); err != nil {
		return nil, fmt.Errorf("drill: %w", err)
	}
	for _, name := range guardedFiles {
		if _, err := os.Lstat(filepath.Join(o.Dir, name)); err == nil {
			return nil, hint.New(o.Dir+" already has a "+name+", which a new sandbox would overwrite",
				"choose another --dir; or, if the folder is an earlier sandbox, stop that and remove the folder")
		}
	}
	if o.Nodeos == "" {
		if o.Nodeos, err = linkStandIn(o.Dir, o.Roundtable); err != nil {
			return nil, err
		}
	}
	s := &Sandbox{Dir: o.Dir, Producer: "mybp", opts: o, system: systemOf(o.Baseline)}
	if err := s.chooseChain(); err != nil {
		return nil, err
	}
	s.http = s.client()
	if err := s.setUp(); err != nil {
		for _, name := range guardedFiles {
			_ = os.Remove(filepath.Join(s.Dir, name)) // it is new and unused, and would prevent a retry
		}
		return s, err
	}
	return s, nil
}

// chooseChain checks the chain's options and decides whether it has instant finality.
func (s *Sandbox) chooseChain() error {
	if s.opts.Contracts != "" && (s.simulated() || s.opts.Producers < 2) {
		return errors.New("drill: the system contract needs a real nodeos and several producers")
	}
	if s.opts.FullBlocks && s.opts.Baseline != "" {
		return errors.New("drill: the baselines do not support full blocks")
	}
	leap := false
	if !s.simulated() {
		var err error
		if leap, err = node.DetectLeap5(context.Background(), node.Program{Path: s.opts.Nodeos}); err != nil {
			return fmt.Errorf("drill: %w", err)
		}
	}
	s.opts.Savanna = s.opts.Savanna || (s.opts.needsOthers && !leap)
	if s.simulated() {
		return nil
	}
	if s.opts.Baseline != "" {
		return errors.New("drill: the baselines need " + StandIn + ", because a real nodeos keeps no ledger")
	}
	// Without finality votes, a chain's only producer finalizes the blocks that it signs while cut off, and its node can
	// never rejoin. With several producers, finality would lag by about 40 blocks, and a restart would roll those back.
	switch {
	case !leap:
		s.opts.Savanna = s.opts.Savanna || s.hasGaps() || s.opts.Wire
	case s.opts.Savanna || s.opts.Contracts != "":
		return hint.New("drill: Leap has no instant finality", "omit --savanna, or use Spring")
	case s.opts.Wire && !s.hasGaps():
		return hint.New("drill: on Leap, network faults need several producers", "add --producers 3")
	}
	if !s.opts.Savanna && !s.hasGaps() {
		s.Producer = systemAccount // the only producer of a new chain
	}
	return nil
}

func (s *Sandbox) setUp() error {
	key, err := k1.Generate(rand.Reader)
	if err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	s.key = key
	if err := os.MkdirAll(s.Dir, 0o700); err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	keyFile := filepath.Join(s.Dir, "producer.key")
	if err := os.WriteFile(keyFile, []byte(key.Export()+"\n"), 0o600); err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	for i := range s.opts.Managers {
		m := &Member{ID: "m" + strconv.Itoa(i+1)}
		m.Home = filepath.Join(s.Dir, m.ID)
		if err := reservePorts(&m.raft, &m.gossip, &m.http, &m.p2p, &m.api); err != nil {
			return err
		}
		m.API = "http://" + loopbackAddress(m.api)
		if s.opts.Savanna {
			if m.finalizer, err = finalizer.GenerateKey(rand.Reader); err != nil {
				return err
			}
		}
		if s.opts.Keosd {
			port, err := FreePort()
			if err != nil {
				return err
			}
			m.signer = newKeySigner(loopbackAddress(port), m.namespace.Load, key)
		}
		s.Members = append(s.Members, m)
	}
	if err := errors.Join(s.checkProfile(), s.setUpWitnesses(), s.setUpReaders(), s.setUpOthers()); err != nil {
		return err
	}
	s.chooseSchedulePosition()
	if err := errors.Join(s.setUpOutside(), s.writePolicy()); err != nil {
		return err
	}
	if err := s.writeGenesis(s.genesisKey().Public().String()); err != nil {
		return err
	}
	if err := s.setHosts(); err != nil {
		return err
	}
	if err := s.setUpSecurity(); err != nil {
		return err
	}
	if s.outside != nil {
		if err := s.writeOutside(); err != nil {
			return err
		}
	}
	for _, m := range s.endpoints() {
		m.client = s.http
	}
	for _, m := range s.Managers() {
		if err := s.system.writeConfig(s, m, keyFile); err != nil {
			return err
		}
	}
	if err := s.setUpJobs(); err != nil {
		return err
	}
	if s.opts.Versions {
		return s.setUpVersions(context.Background())
	}
	return nil
}

// genesisKey is the chain's initial key: the other producers' key if they have a real nodeos, and otherwise ours.
func (s *Sandbox) genesisKey() *k1.PrivateKey {
	if s.others == nil || s.simulated() {
		return s.key
	}
	return s.others.key
}

// hasGaps reports whether the schedule has slots that are not ours.
func (s *Sandbox) hasGaps() bool { return s.opts.Producers > 1 }

func loopbackAddress(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }

func (s *Sandbox) writeGenesis(key string) error {
	b, err := genesisWithMinCPU(s.minBilledCPU(), key, time.Now())
	if err == nil {
		b, err = s.withAccounts(b)
	}
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(s.Dir, "genesis.json"), b, 0o600)
}

// Ledgers returns a glob pattern for the nodes' ledgers (logs of signed blocks).
func (s *Sandbox) Ledgers() string { return filepath.Join(globQuoter.Replace(s.Dir), "*", ledgerFile) }

// globQuoter makes a path match only itself in a pattern.
var globQuoter = strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`)

// Repository is the folder of the members' backup repository, named "default".
func (s *Sandbox) Repository() string { return filepath.Join(s.Dir, "backups") }

// Start starts every manager; Settle waits until the cluster is producing.
func (s *Sandbox) Start() error {
	if err := s.openOutside(); err != nil {
		return err
	}
	for _, m := range s.Managers() {
		if err := s.StartMember(m); err != nil {
			return err
		}
	}
	return nil
}

// StartMember starts one manager.
func (s *Sandbox) StartMember(m *Member) error {
	if err := errors.Join(s.openNetwork(), s.openSigners(), s.openOthers()); err != nil {
		return err
	}
	s.openTraffic()
	program, args := s.system.command(s, m)
	return m.start(program, args, "manager.log", m.env(s))
}

// start starts the member's process; log is the name of a file in its home.
func (m *Member) start(program string, args []string, log string, env []string) error {
	workDir := filepath.Dir(m.Home) // a service does not run in its home either
	p, err := startProcess(m.namespace.Load(), program, args, workDir, filepath.Join(m.Home, log), env)
	if err != nil {
		return err
	}
	m.process = p
	m.pid.Store(int64(p.child.PID()))
	return nil
}

// Close stops every manager, cleanly if possible. It stops them concurrently, since no member needs to take over.
// Network faults stay in force until the managers have exited.
func (s *Sandbox) Close(ctx context.Context) error {
	defer s.closeNetwork()
	defer s.closeSigners()
	s.closeTraffic()
	errs := make(chan error, len(s.Managers()))
	for _, m := range s.Managers() {
		go func() {
			if m.process == nil {
				errs <- nil
				return
			}
			m.recordRestarts()
			errs <- errors.Join(s.Thaw(m, Both), m.process.stop(ctx)) // a frozen process would not handle SIGTERM
		}()
	}
	var all error
	for range s.Managers() {
		all = errors.Join(all, <-errs)
	}
	return errors.Join(all, s.closeOutside(ctx), s.closeOthers(ctx))
}

// Member finds a member by its id.
func (s *Sandbox) Member(id string) (*Member, error) {
	i := slices.IndexFunc(s.Managers(), func(m *Member) bool { return m.ID == id })
	if i < 0 {
		return nil, fmt.Errorf("drill: no member %q", id)
	}
	return s.Managers()[i], nil
}

// get reads JSON from a node or from a baseline's member.
func (s *Sandbox) get(ctx context.Context, url string, v any) error { return get(ctx, s.http, url, v) }

func (s *Sandbox) post(ctx context.Context, url, body string, v any) error {
	return post(ctx, s.http, url, body, v)
}

// Overview fetches the cluster's state from the running members, and returns the answer with the highest applied index.
func (s *Sandbox) Overview(ctx context.Context) (Overview, error) {
	var best Overview
	err := errors.New("drill: no manager is responding")
	for _, m := range s.Members {
		o, failed := s.overviewOf(ctx, m)
		if failed == nil && (err != nil || o.Index > best.Index) {
			best = o
			err = nil
		}
	}
	return best, err
}

func (s *Sandbox) overviewOf(ctx context.Context, m *Member) (o Overview, err error) {
	if !m.Running() {
		return o, fmt.Errorf("drill: %s is not running", m.ID)
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	o.Overview, err = m.APIClient().Overview(ctx)
	return o, err
}

// Overview is the cluster's status as the cluster itself reports it.
type Overview struct{ apiwire.Overview }

// Holder returns the member that may sign the current slot, or "". After a holder restarts, it returns "" until the old
// lease expires, because that lease belongs to the previous process.
func (o Overview) Holder() string {
	if o.Lease.Epoch == 0 || o.Lease.Released || o.Lease.SlotsLeft < 0 {
		return ""
	}
	if m, ok := o.member(o.Lease.Holder); !ok || m.Role != apiwire.RoleHolder {
		return ""
	}
	return o.Lease.Holder
}

func (o Overview) member(id string) (apiwire.Member, bool) {
	i := slices.IndexFunc(o.Members, func(m apiwire.Member) bool { return m.ID == id })
	if i < 0 {
		return apiwire.Member{}, false
	}
	return o.Members[i], true
}
