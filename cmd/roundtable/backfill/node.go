package backfill

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"roundtable/chain/nodeargs"
	"roundtable/internal/clock"
	"roundtable/internal/hint"
	"roundtable/internal/writeback"
	"roundtable/node"
	"roundtable/node/nodelog"
	"roundtable/node/trial"
)

const (
	deepMindPipe = "/dev/fd/3"

	// firstResponseTimeout limits the time from a node's first deep-mind output (the ABIs) to its first API response.
	firstResponseTimeout = 5 * time.Minute
)

// process is a temporary nodeos. Reading from it yields its deep-mind output.
type process struct {
	*trial.Node
	log       *os.File
	output    *os.File
	bytesRead atomic.Int64 // bytes of output
	sawEOF    atomic.Bool  // output reached EOF

	chainID string   // "" if the node did not tell it
	spool   *os.File // the output that was read while waiting for chainID
}

// startNode starts the range's node in dir, and waits for its chain ID. The caller must close it.
func (j Job) startNode(ctx context.Context, dir, logPath string) (*process, error) {
	files, err := j.configFiles(ctx)
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	origin, err := j.fetch(ctx, dir)
	if err != nil {
		return nil, err
	}
	p := new(process)
	p.log, err = os.Create(logPath)
	if err != nil {
		return nil, err
	}
	t := trial.Spec{Program: node.Program{Path: j.Nodeos}, Places: []string{dir}, Log: p.log}
	t.Configure = func(_ string, freeAddress func() string) (trial.Setup, error) {
		api := freeAddress()
		addresses := []string{"--http-server-address", api, "--p2p-listen-endpoint", "127.0.0.1:0"}
		return trial.Setup{Files: files, Args: slices.Concat(origin, addresses), API: api, OpenFD3: p.openPipe}, nil
	}
	_, err = t.Start(ctx, func(n *trial.Node) error {
		p.Node = n
		return p.awaitChainID(ctx, dir)
	})
	if err != nil {
		p.close()
		return nil, err
	}
	return p, nil
}

// openPipe discards the output of an earlier start, and returns the end that nodeos writes deep mind to.
func (p *process) openPipe() (deepMind *os.File, err error) {
	p.closeOutput()
	p.bytesRead.Store(0)
	p.sawEOF.Store(false)
	p.output, deepMind, err = os.Pipe()
	return deepMind, err
}

func (p *process) closeOutput() {
	_ = errors.Join(p.output.Close(), p.spool.Close()) // either may be nil
}

func (p *process) close() {
	if p.Node != nil {
		p.Close()
	}
	p.closeOutput()
	_ = p.log.Close()
}

// configFiles returns a reader's nodeos configuration.
func (j Job) configFiles(ctx context.Context) (map[string][]byte, error) {
	tiersUp, err := node.TiersUp(ctx, node.Program{Path: j.Nodeos})
	if err != nil {
		return nil, hint.With(fmt.Errorf("cannot run %s: %w", j.Nodeos, err), "specify the binary with --nodeos")
	}
	template, err := node.ParseINI(j.Template)
	if err != nil {
		return nil, hint.With(err, "correct the --nodeos-config file")
	}
	hasPeers := len(j.Peers) > 0
	for _, s := range template {
		hasPeers = hasPeers || s.Key == "p2p-peer-address"
		if nodeargs.IsPath(s.Key) && filepath.IsAbs(s.Value) && strings.HasSuffix(s.Key, "-dir") {
			return nil, hint.With(fmt.Errorf("%s is a folder that all ranges and other nodes would share", s.Key),
				"remove it from the --nodeos-config file: each range keeps its own folders in --work-dir")
		}
	}
	if !hasPeers {
		return nil, hint.New("nodeos has no peer to get the blocks from", "add --peer HOST:PORT of a node that has them")
	}
	deepMind := &node.DeepMind{File: deepMindPipe, TiersUp: tiersUp, NoConsole: !j.Console}
	logging, err := deepMind.Logging(nil)
	if err != nil {
		return nil, err
	}
	built, err := node.Build(node.Settings{
		Template: j.Template, Peers: j.Peers, HTTP: "127.0.0.1:8888", DeepMind: deepMind,
		Extra: []node.Setting{{Key: "block-log-retain-blocks", Value: "0"}},
	})
	return map[string][]byte{"config.ini": built.Text, "logging.json": logging}, err
}

func (p *process) Read(b []byte) (int, error) {
	n, err := p.output.Read(b)
	p.bytesRead.Add(int64(n))
	if errors.Is(err, io.EOF) {
		p.sawEOF.Store(true)
	}
	return n, err
}

// awaitChainID asks the node for its chain ID, which stays "" if the node exits first or exceeds firstResponseTimeout.
// A node responds only while its output is being drained, so the output is spooled to a file in dir, which is then
// positioned at its start.
func (p *process) awaitChainID(ctx context.Context, dir string) error {
	api, err := p.Dial()
	if err != nil {
		return err
	}
	defer api.Close()
	p.spool, err = os.Create(filepath.Join(dir, "start.dmlog"))
	if err != nil {
		return err
	}
	copied := make(chan error, 1)
	go func() {
		_, err := io.Copy(writeback.To(p.spool), p)
		copied <- err
	}()
	p.chainID = ""
	for waitStart := time.Now(); p.chainID == "" && len(copied) == 0 && time.Since(waitStart) < firstResponseTimeout; {
		if p.bytesRead.Load() == 0 { // loading a snapshot has no time limit
			waitStart = time.Now()
		}
		if info, err := api.Info(ctx); err == nil {
			p.chainID = info.ChainID
		} else if clock.Sleep(ctx, 100*time.Millisecond) != nil {
			break
		}
	}
	_ = p.output.SetReadDeadline(time.Now()) // pipes support deadlines
	if err = <-copied; err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		_, err = p.spool.Seek(0, io.SeekStart)
	}
	if p.sawEOF.Load() { // only its exit shows whether it has lost its port
		select {
		case <-p.Done():
		case <-ctx.Done():
		}
	}
	return errors.Join(err, p.output.SetReadDeadline(time.Time{}), context.Cause(ctx))
}

// failure describes an unexpected exit.
func (p *process) failure() error {
	how := p.ExitText()
	return hint.With(fmt.Errorf("nodeos exited before the range was complete (%s)%s", how, p.logTail()),
		"fix the cause, and run this range again; the full log is in "+p.log.Name())
}

// logTail returns the end of the node's log for an error message, since the log file is lost when a container is
// removed.
func (p *process) logTail() string {
	const tailLines, lineLength = 12, 2000
	lines := strings.Split(p.Output(), "\n")
	lines = lines[max(len(lines)-tailLines, 0):]
	for i, line := range lines {
		lines[i] = fmt.Sprintf("%.*s", lineLength, nodelog.Mask(line))
	}
	return ". Its log ends with:\n" + strings.Join(lines, "\n")
}
