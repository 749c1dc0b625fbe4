package trial

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"roundtable/chain"
	"roundtable/chain/k1"
	"roundtable/chain/nodeargs"
	"roundtable/internal/proc"
	"roundtable/internal/redact"
	"roundtable/node"
	"roundtable/node/gate"
	"roundtable/node/nodelog"
)

const (
	gateCheckProducer = "eosio"
	gateCheckSocket   = "gate.sock"
)

// checkChain is CheckProgram's test chain: one producer with a throwaway key.
type checkChain struct {
	program node.Program
	leap5   bool
	key     *k1.PrivateKey
	genesis time.Time
}

// checkNode is a temporary nodeos on a checkChain, with a gate of its own.
type checkNode struct {
	*Node
	listen, peer string // p2p addresses

	gateDir   string // holds the gate's socket and key
	gate      *gate.Gate
	closeGate func()

	mu     sync.Mutex
	stdout []string
}

// gateCheckDir creates a private folder for the gate's socket, avoiding $TMPDIR if its path is unsuitable.
func gateCheckDir() (string, error) {
	const pattern, randomDigits = "roundtable-gate-", "0123456789"
	parent := os.TempDir()
	if node.CheckSocket(filepath.Join(parent, pattern+randomDigits, gateCheckSocket)) != nil {
		parent = "/tmp"
	}
	dir, err := os.MkdirTemp(parent, pattern)
	if err != nil {
		return "", fmt.Errorf("%w; set TMPDIR to a writable folder", err)
	}
	return dir, nil
}

// start runs the producer or, if that is given, its paused standby. ready is as await in Spec.Start, and finds the
// node in n.
func (c checkChain) start(ctx context.Context, n, producer *checkNode, ready func() error) (err error) {
	n.closeGate = func() {}
	n.gateDir, err = gateCheckDir()
	if err != nil {
		return err
	}
	listen := ""
	if producer != nil {
		listen = producer.peer
		n.peer = producer.listen
	}
	t := Spec{Program: c.program, Urgent: true}
	t.Program.Args = nil // they are meant for the real chain
	t.Configure = func(configDir string, freeAddress func() string) (Setup, error) {
		n.listen = cmp.Or(listen, freeAddress())
		listen = "" // another start means that it was taken
		if producer == nil {
			n.peer = freeAddress()
		}
		files, err := c.configFiles(n, producer != nil)
		return Setup{
			Files: files, Args: []string{"--genesis-json", filepath.Join(configDir, "genesis.json")},
			OpenStdout: func() (*os.File, error) { return n.openGate(ctx, c) },
		}, err
	}
	_, err = t.Start(ctx, func(started *Node) error {
		n.Node = started
		return ready()
	})
	if errors.Is(err, ErrNotStarted) {
		return fmt.Errorf("%w; check the path and that this user may run it", err)
	}
	return err
}

func (c checkChain) configFiles(n *checkNode, paused bool) (map[string][]byte, error) {
	socket := filepath.Join(n.gateDir, gateCheckSocket)
	public := c.key.Public().String()
	config, err := nodeargs.FormatINI([]node.Setting{
		{Key: "http-server-address", Value: ""}, {Key: "pause-on-startup", Value: strconv.FormatBool(paused)},
		{Key: "p2p-listen-endpoint", Value: n.listen}, {Key: "p2p-peer-address", Value: n.peer},
		{Key: "connection-cleanup-period", Value: "1"}, {Key: "p2p-max-nodes-per-host", Value: "4"},
		{Key: "producer-name", Value: gateCheckProducer}, {Key: "enable-stale-production", Value: "true"},
		{Key: "signature-provider", Value: public + "=KEOSD:unix://" + socket}, {Key: "keosd-provider-timeout", Value: "5000"},
		{Key: "chain-state-db-size-mb", Value: "64"}, {Key: "chain-state-db-guard-size-mb", Value: "1"},
		{Key: "resource-monitor-not-shutdown-on-threshold-exceeded", Value: "true"}, // fact 15
	})
	if err != nil {
		return nil, err
	}
	buildLogging := node.BuildLogging
	if c.leap5 {
		buildLogging = node.BuildLeapLogging
	}
	logging, err := buildLogging(nil)
	if err != nil {
		return nil, err
	}
	genesis := fmt.Appendf(nil, `{"initial_timestamp": %q, "initial_key": %q}`, c.genesis.Format(nodelog.TimeLayout), public)
	return map[string][]byte{"config.ini": config, "logging.json": logging, "genesis.json": genesis}, nil
}

// openGate replaces the gate of an earlier start, and returns the pipe for nodeos' stdout, as a manager does.
func (n *checkNode) openGate(ctx context.Context, c checkChain) (*os.File, error) {
	n.closeGate()
	keys := filepath.Join(n.gateDir, "keys")
	if err := os.WriteFile(keys, []byte(c.key.Export()), 0o600); err != nil {
		return nil, err
	}
	signer, err := gate.NewFileSigner(keys)
	if err != nil {
		return nil, err
	}
	n.gate, err = gate.New(gate.Config{
		Socket: filepath.Join(n.gateDir, gateCheckSocket), Producers: []string{gateCheckProducer}, Signer: signer,
		OnLine: func(line []byte) {
			n.mu.Lock()
			defer n.mu.Unlock()
			n.stdout = append(n.stdout, string(line))
		},
	})
	if err == nil {
		err = n.gate.Listen()
	}
	if err != nil {
		return nil, err
	}
	n.gate.Permit(gate.Permit{Epoch: 1, First: 1, Last: chain.Slot(math.MaxUint32)})
	ctx, cancel := context.WithCancel(ctx)
	served := make(chan struct{})
	go func() { _ = n.gate.Serve(ctx); close(served) }() // on failure the check reports that no block was signed
	n.closeGate = func() { cancel(); <-served }
	stdout, err := n.gate.Open()
	if err != nil {
		return nil, err
	}
	n.gate.ExpectHead()(chain.Block{Num: 1, Slot: chain.SlotAt(c.genesis.UnixMilli())}) // this nodeos has no API to query
	return stdout, nil
}

// close kills the node and removes its files, also after start has failed.
func (n *checkNode) close() {
	if n.Node != nil {
		n.Close()
	}
	n.closeGate()
	_ = os.RemoveAll(n.gateDir) // it holds only the test chain's key
}

func (n *checkNode) loggedEvent(kind nodelog.EventKind) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.ContainsFunc(append(strings.Split(n.Output(), "\n"), n.stdout...), func(line string) bool {
		e, ok := nodelog.ParseEvent(line)
		return ok && e.Kind == kind
	})
}

// gateSaw reports whether a message on stdout starts with prefix.
func (n *checkNode) gateSaw(prefix string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.ContainsFunc(n.stdout, func(line string) bool {
		l, _ := nodelog.Parse(line)
		return strings.HasPrefix(l.Message, prefix)
	})
}

func (n *checkNode) exitSummary() string {
	if why := node.FinalErrorLine(strings.Split(n.Output(), "\n")); why != "" {
		return n.ExitText() + ": " + redact.Output(why) + PlaceNote(n.Dir)
	}
	return n.ExitText()
}

// stop sends SIGTERM. It returns "" if the node stops cleanly, or else the problem.
func (n *checkNode) stop(ctx context.Context) string {
	if !n.child.Running() {
		return "it exited by itself after a few blocks (" + n.exitSummary() + ")"
	}
	ctx, cancel := context.WithTimeout(ctx, checkStopTimeout)
	defer cancel()
	_ = n.signals.Signal(syscall.SIGTERM)
	select {
	case <-n.child.Done():
	case <-ctx.Done():
		return fmt.Sprintf("it did not stop within %s of SIGTERM, so every stop may require a rebuild",
			checkStopTimeout)
	}
	_ = n.gate.Flush(ctx)
	if c, err := node.DefaultLayout(n.dataDir()).Holds(); err != nil || !c.Clean() {
		return "SIGTERM left no clean state (" + n.ExitText() + "), so every stop may require a rebuild"
	}
	return ""
}

func exeContains(pid int, text string) (bool, error) {
	f, err := os.Open(proc.Default.Path(pid, "exe"))
	if err != nil {
		return false, err
	}
	defer f.Close()
	buffer := make([]byte, 1<<20)
	for at := int64(0); ; at += int64(len(buffer) - len(text)) {
		n, err := f.ReadAt(buffer, at)
		if found := bytes.Contains(buffer[:n], []byte(text)); found || errors.Is(err, io.EOF) {
			return found, nil
		} else if err != nil {
			return false, err
		}
	}
}
