package node

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"roundtable/chain"
	"roundtable/internal/child"
	"roundtable/internal/nodeargs"
	"roundtable/internal/redact"
	"roundtable/node/gate"
	"roundtable/node/k1"
)

// The results of CheckGate other than success.
var (
	// ErrGateUnsupported means that the trial showed a log which the gate cannot follow.
	ErrGateUnsupported = errors.New("the signing gate cannot read the log of this nodeos")
	// ErrGateUnchecked means that the trial gave no answer.
	ErrGateUnchecked = errors.New("cannot tell whether this nodeos works with the signing gate")
)

const (
	gateCheckTimeout  = time.Minute // a trial takes one or two seconds on an idle machine
	gateCheckPoll     = 20 * time.Millisecond
	gateCheckProducer = "eosio"
	gateCheckSocket   = "gate.sock"
)

// CheckGate finds out whether the gate can sign for a nodeos: it runs the program on a new chain in a temporary folder, with a
// gate and a key made for the purpose, until the gate has signed a block. nodeos opens no port, and no process or file is left.
// The error wraps ErrGateUnsupported or ErrGateUnchecked.
func CheckGate(ctx context.Context, program string) error {
	return CheckGateOf(ctx, Program{Path: program})
}

// CheckGateOf is CheckGate for a program that needs its environment, such as a path to its libraries. Its arguments and
// sidecars are meant for the real chain and are left out.
func CheckGateOf(ctx context.Context, p Program) error {
	problem, err := tryGate(ctx, p)
	switch {
	case err != nil:
		return fmt.Errorf("%w: trial run of %s: %w", ErrGateUnchecked, p.Path, err)
	case problem != "":
		return fmt.Errorf("%w (%s): %s; no block could be signed. Use Spring 1.x or Leap 5.0. A wrapper script must "+
			"pass on its arguments, and must not redirect or filter stdout", ErrGateUnsupported, p.Path, problem)
	}
	return nil
}

// tryGate runs the trial and returns the gate's problem with the log, if it has one.
func tryGate(ctx context.Context, p Program) (problem string, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, gateCheckTimeout,
		fmt.Errorf("it produced no block within %s; try again when the machine is less busy", gateCheckTimeout))
	defer cancel()
	dir, err := gateCheckDir()
	if err != nil {
		return "", err
	}
	defer func() { _ = os.RemoveAll(dir) }() // only the trial's own chain is in it
	genesis := time.Now().UTC().Truncate(time.Second)
	g, err := prepareGateCheck(dir, genesis, IsLeap5(ctx, p))
	if err != nil {
		return "", err
	}
	if err := g.Listen(); err != nil {
		return "", err
	}
	served := make(chan struct{})
	go func() { _ = g.Serve(ctx); close(served) }() // if it fails, no block is signed, and the check says so
	defer func() { cancel(); <-served }()

	stderr := filepath.Join(dir, "stderr")
	c, err := startGateCheck(p, dir, g, genesis, stderr)
	if err != nil {
		return "", err
	}
	defer func() { c.Kill(); <-c.Done() }()

	poll := time.NewTicker(gateCheckPoll)
	defer poll.Stop()
	for {
		select {
		case <-ctx.Done():
			return "", context.Cause(ctx)
		case <-c.Done():
			return "", endedEarly(c, stderr)
		case <-poll.C:
		}
		if problem := g.LogProblem(); problem != "" {
			return problem, nil
		}
		// A wrapper of the stand-in may set a schedule of its own. The announcements are then all there is to see.
		if s := g.Brief(); s.Signatures > 0 || s.Block.Producer != "" && s.Block.Producer != gateCheckProducer {
			return "", nil
		}
	}
}

// gateCheckDir creates a private folder with a path that suits the gate's socket, which $TMPDIR may not.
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

// prepareGateCheck writes the files of a new chain with one producer, and returns a gate that may sign any slot of it.
func prepareGateCheck(dir string, begin time.Time, leap5 bool) (*gate.Gate, error) {
	key, err := k1.Generate(rand.Reader)
	if err != nil {
		return nil, err
	}
	socket, public := filepath.Join(dir, gateCheckSocket), key.Public().String()
	config, err := nodeargs.FormatINI([]Setting{
		{Key: "http-server-address", Value: ""}, {Key: "p2p-listen-endpoint", Value: ""},
		{Key: "producer-name", Value: gateCheckProducer}, {Key: "enable-stale-production", Value: "true"},
		{Key: "signature-provider", Value: public + "=KEOSD:unix://" + socket}, {Key: "keosd-provider-timeout", Value: "5000"},
		{Key: "chain-state-db-size-mb", Value: "64"}, {Key: "chain-state-db-guard-size-mb", Value: "1"},
		{Key: "resource-monitor-not-shutdown-on-threshold-exceeded", Value: "true"}, // fact 15
	})
	if err != nil {
		return nil, err
	}
	buildLogging := BuildLogging
	if leap5 {
		buildLogging = BuildLeapLogging
	}
	logging, err := buildLogging(nil)
	if err != nil {
		return nil, err
	}
	genesis := fmt.Appendf(nil, `{"initial_timestamp": %q, "initial_key": %q}`, begin.Format(timeLayout), public)
	files := map[string][]byte{"config.ini": config, "logging.json": logging, "genesis.json": genesis, "keys": []byte(key.Export())}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			return nil, err
		}
	}
	signer, err := gate.NewFileSigner(filepath.Join(dir, "keys"))
	if err != nil {
		return nil, err
	}
	g, err := gate.New(gate.Config{Socket: socket, Producers: []string{gateCheckProducer}, Signer: signer})
	if err != nil {
		return nil, err
	}
	g.Permit(gate.Permit{Epoch: 1, First: 1, Last: chain.Slot(math.MaxUint32)})
	return g, nil
}

// startGateCheck starts nodeos with its stdout on the gate, as a manager does.
func startGateCheck(p Program, dir string, g *gate.Gate, genesis time.Time, stderrPath string) (*child.Process, error) {
	stderr, err := os.Create(stderrPath)
	if err != nil {
		return nil, err
	}
	defer func() { _ = stderr.Close() }()
	stdout, err := g.Open()
	if err != nil {
		return nil, err
	}
	defer func() { _ = stdout.Close() }()
	g.ExpectHead()(chain.Block{Num: 1, Slot: chain.SlotAt(genesis.UnixMilli())}) // this nodeos has no API to ask
	cmd := exec.Command(p.Path,                                                  //nolint:noctx // the caller kills its whole group
		"--config-dir", dir, "--data-dir", filepath.Join(dir, "data"), "--genesis-json", filepath.Join(dir, "genesis.json"))
	cmd.Env, cmd.Stdout, cmd.Stderr = environment(p.Env), stdout, stderr
	c, err := startChild(cmd)
	if err != nil {
		return nil, fmt.Errorf("%w; check the path and that this user may run it", err)
	}
	return c, nil
}

// endedEarly describes a nodeos that exited before it produced a block.
func endedEarly(c *child.Process, stderrPath string) error {
	text, _ := os.ReadFile(stderrPath) // without it the exit code has to do
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	why := lastError(lines)
	if why == "" {
		why = lines[len(lines)-1] // of the loader or a wrapper
	}
	if why != "" {
		why = ": " + redact.Output(why)
	}
	return fmt.Errorf("it ended before its first block (%s%s); it must start on an empty data directory, and a wrapper "+
		"script must pass on its arguments and wait for it", exitOf(c), why)
}
