package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/chain"
	"roundtable/internal/antelope/nodeargs"
	"roundtable/internal/antelope/trialdir"
	"roundtable/internal/lib/child"
	"roundtable/internal/lib/proc"
	"roundtable/internal/lib/redact"
	"roundtable/node/gate"
	"roundtable/node/k1"
)

const (
	gateCheckProducer = "eosio"
	gateCheckSocket   = "gate.sock"
	checkNiceness     = 10 // low priority, since a node on this host may be signing
)

// checkChain is CheckProgram's test chain: one producer with a throwaway key.
type checkChain struct {
	program Program
	leap5   bool
	key     *k1.PrivateKey
	genesis time.Time
}

// checkNode is a nodeos on a checkChain, with a gate and a folder of its own.
type checkNode struct {
	dir       string // holds the configuration and the gate's socket
	trialDir  string // holds the data
	gate      *gate.Gate
	child     *child.Process
	process   *wrapperBypass
	closeGate func()

	mu     sync.Mutex
	stdout []string
}

// gateCheckDir creates a private folder for the gate's socket, avoiding $TMPDIR if its path is unsuitable.
func gateCheckDir() (string, error) {
	const pattern, randomDigits = "roundtable-gate-", "0123456789"
	parent := os.TempDir()
	if checkSocket(filepath.Join(parent, pattern+randomDigits, gateCheckSocket)) != nil {
		parent = "/tmp"
	}
	dir, err := os.MkdirTemp(parent, pattern)
	if err != nil {
		return "", fmt.Errorf("%w; set TMPDIR to a writable folder", err)
	}
	return dir, nil
}

// start runs a node that listens on one loopback address and connects to another.
func (c checkChain) start(ctx context.Context, listen, peer string, paused bool) (*checkNode, error) {
	dir, err := gateCheckDir()
	if err != nil {
		return nil, err
	}
	n := &checkNode{dir: dir, closeGate: func() {}}
	if n.trialDir, err = trialdir.Make(trialdir.Places(c.program.Home)...); err == nil {
		err = c.writeFiles(dir, listen, peer, paused)
	}
	if err == nil {
		err = n.openGate(ctx)
	}
	if err == nil {
		err = n.spawn(c)
	}
	if err != nil {
		n.close()
		return nil, err
	}
	return n, nil
}

func (c checkChain) writeFiles(dir, listen, peer string, paused bool) error {
	socket := filepath.Join(dir, gateCheckSocket)
	public := c.key.Public().String()
	config, err := nodeargs.FormatINI([]Setting{
		{Key: "http-server-address", Value: ""}, {Key: "pause-on-startup", Value: strconv.FormatBool(paused)},
		{Key: "p2p-listen-endpoint", Value: listen}, {Key: "p2p-peer-address", Value: peer},
		{Key: "connection-cleanup-period", Value: "1"}, {Key: "p2p-max-nodes-per-host", Value: "4"},
		{Key: "producer-name", Value: gateCheckProducer}, {Key: "enable-stale-production", Value: "true"},
		{Key: "signature-provider", Value: public + "=KEOSD:unix://" + socket}, {Key: "keosd-provider-timeout", Value: "5000"},
		{Key: "chain-state-db-size-mb", Value: "64"}, {Key: "chain-state-db-guard-size-mb", Value: "1"},
		{Key: "resource-monitor-not-shutdown-on-threshold-exceeded", Value: "true"}, // fact 15
	})
	if err != nil {
		return err
	}
	buildLogging := BuildLogging
	if c.leap5 {
		buildLogging = BuildLeapLogging
	}
	logging, err := buildLogging(nil)
	if err != nil {
		return err
	}
	genesis := fmt.Appendf(nil, `{"initial_timestamp": %q, "initial_key": %q}`, c.genesis.Format(timeLayout), public)
	files := map[string][]byte{"config.ini": config, "logging.json": logging, "genesis.json": genesis, "keys": []byte(c.key.Export())}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			return err
		}
	}
	return nil
}

func (n *checkNode) openGate(ctx context.Context) error {
	signer, err := gate.NewFileSigner(filepath.Join(n.dir, "keys"))
	if err != nil {
		return err
	}
	n.gate, err = gate.New(gate.Config{
		Socket: filepath.Join(n.dir, gateCheckSocket), Producers: []string{gateCheckProducer}, Signer: signer,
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
		return err
	}
	n.gate.Permit(gate.Permit{Epoch: 1, First: 1, Last: chain.Slot(math.MaxUint32)})
	ctx, cancel := context.WithCancel(ctx)
	served := make(chan struct{})
	go func() { _ = n.gate.Serve(ctx); close(served) }() // on failure the check reports that no block was signed
	n.closeGate = func() { cancel(); <-served }
	return nil
}

// spawn starts nodeos and pipes its stdout to the gate, as a manager does.
func (n *checkNode) spawn(c checkChain) error {
	stderr, err := os.Create(filepath.Join(n.dir, "stderr"))
	if err != nil {
		return err
	}
	defer stderr.Close()
	stdout, err := n.gate.Open()
	if err != nil {
		return err
	}
	defer stdout.Close()
	n.gate.ExpectHead()(chain.Block{Num: 1, Slot: chain.SlotAt(c.genesis.UnixMilli())}) // this nodeos has no API to query
	cmd := exec.Command(c.program.Path, "--config-dir", n.dir,                          //nolint:noctx // close kills its whole group
		"--data-dir", filepath.Join(n.trialDir, "data"), "--genesis-json", filepath.Join(n.dir, "genesis.json"))
	cmd.Env = environment(c.program.Env)
	cmd.Stdout = stdout
	cmd.Stderr = stderr
	if n.child, err = startChild(cmd); err != nil {
		return fmt.Errorf("%w; check the path and that this user may run it", err)
	}
	n.process = &wrapperBypass{nodeProcess: n.child}
	_ = unix.Setpriority(unix.PRIO_PGRP, n.child.PID(), checkNiceness) // fails only if our priority is even lower
	return nil
}

// close kills the node and removes its files.
func (n *checkNode) close() {
	if n.child != nil && n.child.Running() {
		n.process.Kill()
		<-n.child.Done()
	}
	n.closeGate()
	_ = errors.Join(os.RemoveAll(n.dir), os.RemoveAll(n.trialDir)) // they hold only the test chain
}

func (n *checkNode) stderr() string {
	text, _ := os.ReadFile(filepath.Join(n.dir, "stderr")) // unreadable output counts as not logged
	return strings.TrimSpace(string(text))
}

func (n *checkNode) loggedEvent(kind EventKind) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.ContainsFunc(append(strings.Split(n.stderr(), "\n"), n.stdout...), func(line string) bool {
		e, ok := ParseEvent(line)
		return ok && e.Kind == kind
	})
}

// gateSaw reports whether a message on stdout starts with prefix.
func (n *checkNode) gateSaw(prefix string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.ContainsFunc(n.stdout, func(line string) bool {
		l, _ := ParseLogLine(line)
		return strings.HasPrefix(l.Message, prefix)
	})
}

func (n *checkNode) exitSummary() string {
	if why := finalErrorLine(strings.Split(n.stderr(), "\n")); why != "" {
		return describeExit(n.child) + ": " + redact.Output(why) + trialdir.Note(n.trialDir)
	}
	return describeExit(n.child)
}

// stop sends SIGTERM. It returns "" if the node stops cleanly, or else the problem.
func (n *checkNode) stop(ctx context.Context) string {
	if !n.child.Running() {
		return "it exited by itself after a few blocks (" + n.exitSummary() + ")"
	}
	ctx, cancel := context.WithTimeout(ctx, checkStopTimeout)
	defer cancel()
	_ = n.process.Signal(syscall.SIGTERM)
	select {
	case <-n.child.Done():
	case <-ctx.Done():
		return fmt.Sprintf("it did not stop within %s of SIGTERM, so every stop may require a rebuild",
			checkStopTimeout)
	}
	_ = n.gate.Flush(ctx)
	if c, err := DefaultLayout(filepath.Join(n.trialDir, "data")).Holds(); err != nil || !c.Clean() {
		return "SIGTERM left no clean state (" + describeExit(n.child) + "), so every stop may require a rebuild"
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
