package drill

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"roundtable/chain/nodeargs"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/proc"
	"roundtable/node/finalizer"
	"roundtable/node/local"
)

// outsideNode is a node that its operator runs with scripts, without Roundtable and with the producer's key in its
// config.ini. It produces for our account while no member does.
type outsideNode struct {
	*Member               // the member it becomes when attached; holds the node's ports
	dir            string // holds the node's data, its configuration and the scripts
	originalConfig []byte // the config.ini as its operator wrote it
}

// outsideNodeName is the node's agent-name while its operator runs it. A member's node uses the member's id.
const outsideNodeName = "plain"

// The operator's scripts, in the node's folder.
const (
	startNode    = "start"
	stopNode     = "stop"
	startManager = "start-manager"
	stopManager  = "stop-manager"
)

func (s *Sandbox) setUpOutside() (err error) {
	if !s.opts.Outside {
		return nil
	}
	if !s.opts.Secure || s.opts.Producers < 2 || s.opts.Wire {
		return errors.New("drill: a node outside the cluster needs TLS, several producers, and no network faults")
	}
	id := "m" + strconv.Itoa(len(s.Members)+1)
	o := &outsideNode{
		Member: &Member{ID: id, Home: filepath.Join(s.Dir, id), remote: true},
		dir:    filepath.Join(s.Dir, outsideNodeName),
	}
	if err := reservePorts(&o.raft, &o.gossip, &o.http, &o.p2p, &o.api); err != nil {
		return err
	}
	o.API = "https://" + loopbackAddress(o.api)
	if s.opts.Savanna {
		if o.finalizer, err = finalizer.GenerateKey(rand.Reader); err != nil {
			return err
		}
	}
	s.outside = o
	return nil
}

// writeOutside writes the node's config.ini and the scripts.
func (s *Sandbox) writeOutside() error {
	o := s.outside
	o.client = s.http
	var b strings.Builder
	set := func(name, value string) { fmt.Fprintf(&b, "%s = %s\n", name, value) }
	set("http-server-address", o.httpBind())
	set("p2p-listen-endpoint", o.p2pBind())
	set("agent-name", outsideNodeName)
	set("producer-name", s.Producer)
	set("signature-provider", s.key.Public().String()+"=KEY:"+s.key.Export())
	if o.finalizer.Public != "" {
		b.WriteString(o.finalizer.Provider() + "\n")
	}
	for _, peer := range o.peerAddresses(s) {
		set("p2p-peer-address", peer)
	}
	for _, plugin := range []string{"chain_api", "producer", "producer_api", "net", "net_api"} {
		set("plugin", "eosio::"+plugin+"_plugin")
	}
	args := (&Member{Home: o.dir}).nodeArgs(s)
	if s.simulated() { // the stand-in's own options
		own, others := nodeargs.Parse(args).Split(func(o nodeargs.Option) bool { return strings.HasPrefix(o.Name, "sim-") })
		for _, option := range own {
			if !option.Is("sim-ledger") { // its signatures are read from its log, like those of a real nodeos
				set(option.Name, cmp.Or(option.Value(), "true"))
			}
		}
		args = others.Args()
	}
	o.originalConfig = []byte(b.String())
	if err := os.MkdirAll(filepath.Join(o.dir, "config"), 0o700); err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	files := map[string][]byte{
		filepath.Join("config", "config.ini"): o.originalConfig,
		startNode: startScript("nodeos", "",
			append([]string{s.opts.Nodeos, "--config-dir", "config", "--data-dir", "data"}, args...)),
		stopNode: stopScript("nodeos"),
		startManager: startScript("manager", local.EnvLedger+"="+hint.Quote(filepath.Join(o.dir, ledgerFile)),
			[]string{s.opts.Roundtable, "run", "--home", o.Home}),
		stopManager: stopScript("manager"),
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(o.dir, name), text, 0o700); err != nil {
			return fmt.Errorf("drill: %w", err)
		}
	}
	return nil
}

// startScript returns a script that starts a program in the background, with its pid file and log in the node's folder.
func startScript(name, env string, command []string) []byte {
	words := make([]string, len(command))
	for i, w := range command {
		words[i] = hint.Quote(w)
	}
	return fmt.Appendf(nil, "#!/bin/sh\ncd \"$(dirname \"$0\")\" || exit 1\n%s nohup %s >>%s.log 2>&1 &\necho $! >%s.pid\n",
		env, strings.Join(words, " "), name, name)
}

// stopScript returns a script that stops that program and waits until all its threads have exited.
func stopScript(name string) []byte {
	return fmt.Appendf(nil, `#!/bin/sh
cd "$(dirname "$0")" || exit 1
pid=$(cat %s.pid) && kill "$pid" || exit 1
while grep -qs '^State:.[^ZX]' "/proc/$pid"/task/*/status; do sleep 0.05; done
`, name)
}

func (o *outsideNode) run(ctx context.Context, script string) error {
	c := exec.CommandContext(ctx, filepath.Join(o.dir, script))
	if text, err := c.CombinedOutput(); err != nil {
		return fmt.Errorf("drill: %s: %w: %s", script, err, text)
	}
	return nil
}

// pid returns the process that a script started, or 0 if it is not running.
func (o *outsideNode) pid(name string) int {
	text, err := os.ReadFile(filepath.Join(o.dir, name+".pid"))
	pid, parseErr := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil || parseErr != nil {
		return 0
	}
	if alive, err := proc.Default.Alive(pid); err == nil && !alive {
		return 0
	}
	// The file outlives its process, and pids are reused. The scripts start their programs in the node's folder.
	cwd := proc.Default.Path(pid, "cwd")
	if _, err := os.Stat(cwd); err == nil && !fsutil.SameFile(cwd, o.dir) {
		return 0
	}
	return pid
}

// openOutside starts the node as its operator would, and waits until a full window of its blocks is on the chain.
// Without that wait, the members would start producing too.
func (s *Sandbox) openOutside() error {
	if s.outside == nil {
		return nil
	}
	if err := s.openOthers(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), settleTimeout)
	defer cancel()
	if err := s.outside.run(ctx, startNode); err != nil {
		return err
	}
	return Poll(ctx, 200*time.Millisecond, func(ctx context.Context) error {
		n, err := s.acceptedOutsideBlocks(ctx)
		if err == nil && n < 12 {
			err = fmt.Errorf("drill: only %d blocks from the operator's node are on the chain", n)
		}
		return err
	})
}

// acceptedOutsideBlocks counts the blocks from the operator's node that the other producers accepted in the last round.
func (s *Sandbox) acceptedOutsideBlocks(ctx context.Context) (n int, err error) {
	t, err := chainRangeOf(ctx, s.http, s.others.NodeHTTP())
	if err != nil {
		return 0, err
	}
	chain, err := readChain(ctx, s.http, s.others.NodeHTTP(),
		max(2, t.Head-min(uint32(s.roundSlots()), t.Head)), t.Head)
	if err != nil {
		return 0, err
	}
	signed, err := s.outside.signedBlocks(s.Producer)
	for _, b := range chain {
		if slices.ContainsFunc(signed, func(l Signature) bool { return l.ID == shortID(b.ID) }) {
			n++
		}
	}
	return n, err
}

// closeOutside stops the processes that the scripts started.
func (s *Sandbox) closeOutside(ctx context.Context) error {
	if s.outside == nil {
		return nil
	}
	var all error
	for _, p := range [][2]string{{"manager", stopManager}, {"nodeos", stopNode}} { // nodeos exits with its manager
		if s.outside.pid(p[0]) != 0 {
			all = errors.Join(all, s.outside.run(ctx, p[1]))
		}
	}
	return all
}

// killOutside kills the processes that the scripts started.
func (s *Sandbox) killOutside() {
	if s.outside == nil {
		return
	}
	for _, name := range []string{"manager", "nodeos"} {
		if pid := s.outside.pid(name); pid > 1 {
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
	}
}

// checkOutsideProduces returns nil if the operator's node is producing, every member is fit, and none holds the lease.
func (s *Sandbox) checkOutsideProduces(ctx context.Context) error {
	if s.outside.pid("nodeos") == 0 {
		return errors.New("the operator's nodeos is not running")
	}
	if s.outside.pid("manager") != 0 {
		return errors.New("the manager of the operator's node is still running")
	}
	switch n, err := s.acceptedOutsideBlocks(ctx); {
	case err != nil:
		return err
	case n == 0:
		return errors.New("the operator's node produced no block in the last round")
	}
	for _, m := range s.Members {
		o, err := s.overviewOf(ctx, m)
		if err != nil {
			return err
		}
		if holder := o.Holder(); holder != "" {
			return fmt.Errorf("%s holds the lease while the operator's node runs", holder)
		}
		for _, p := range s.Members {
			if err := o.checkHealthy(p, true); err != nil {
				return fmt.Errorf("%w, as %s reports", err, m.ID)
			}
		}
	}
	return s.checkAllVote(ctx, s.Members[0].ID)
}

// producedLine matches nodeos' log line for a block that it signed.
var producedLine = regexp.MustCompile(
	`^\S+ +(\S+) .* Produced block ([0-9a-f]{16})\.\.\. #(\d+) @ (\S+) signed by (\S+) `)

// signedBlocks lists the blocks that the node signed while its operator ran it. They come from its log, since a node
// with its own key has no gate to record them. The node may build a slot's block several times, which is not the
// cluster's fault, so only the last one counts.
func (o *outsideNode) signedBlocks(producer string) ([]Signature, error) {
	text, err := os.ReadFile(filepath.Join(o.dir, "nodeos.log"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("drill: %w", err)
	}
	bySlot := map[uint64]Signature{}
	lines := bufio.NewScanner(bytes.NewReader(text))
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		m := producedLine.FindStringSubmatch(lines.Text())
		if m == nil || m[5] != producer {
			continue
		}
		const layout = "2006-01-02T15:04:05.000"
		at, err1 := time.Parse(layout, m[4])
		logged, err2 := time.Parse(layout, m[1])
		num, err3 := strconv.ParseUint(m[3], 10, 32)
		if err := errors.Join(err1, err2, err3); err != nil {
			return nil, fmt.Errorf("drill: %s: %w", lines.Text(), err)
		}
		slot := slotAt(at)
		bySlot[slot] = Signature{
			Slot: slot, Num: uint32(num), ID: m[2], Node: outsideNodeName, SignedAt: logged.UTC().Format(time.RFC3339Nano),
		}
	}
	list := make([]Signature, 0, len(bySlot))
	for _, l := range bySlot {
		list = append(list, l)
	}
	return list, lines.Err()
}
