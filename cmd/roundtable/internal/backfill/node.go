package backfill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"roundtable/clock"
	"roundtable/download"
	"roundtable/internal/antelope/genesisfile"
	"roundtable/internal/antelope/nodeargs"
	"roundtable/internal/antelope/snapshotfile"
	"roundtable/internal/lib/child"
	"roundtable/internal/lib/hint"
	"roundtable/internal/lib/redact"
	"roundtable/internal/lib/userpath"
	"roundtable/node"
)

const (
	deepMindPipe = "/dev/fd/3" // the first of a command's ExtraFiles

	// firstResponseTimeout limits the time from a node's first deep-mind output (the ABIs) to its first API response.
	firstResponseTimeout = 5 * time.Minute

	downloadRetries      = 5
	downloadStallTimeout = 2 * time.Minute
)

// process is a throwaway nodeos. Reading from it yields its deep-mind output.
type process struct {
	*child.Process
	output    *os.File
	bytesRead atomic.Int64 // bytes of output
	sawEOF    atomic.Bool  // output reached EOF
	log       string
	http      string // API address
}

func (j Job) startNode(ctx context.Context, dir, logPath string) (*process, error) {
	configDir := filepath.Join(dir, "config")
	if err := j.writeConfig(ctx, configDir); err != nil {
		return nil, err
	}
	flag := "--genesis-json"
	path := cmp.Or(j.Genesis, j.Snapshot)
	path, err := j.fetch(ctx, path, filepath.Join(dir, "download"))
	if err == nil && j.Snapshot != "" {
		flag = "--snapshot"
		path, err = j.unpack(ctx, path, filepath.Join(dir, "snapshot.bin"))
	}
	if err != nil {
		return nil, err
	}
	source, err := genesisfile.Readable([]string{flag, path}, configDir)
	if err != nil {
		return nil, err
	}
	// Use arbitrary free ports, so that ranges can share a host.
	probe, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	http := probe.Addr().String()
	probe.Close()
	log, err := os.Create(logPath)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	output, deepMind, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer deepMind.Close()
	folders := []string{"--config-dir", configDir, "--data-dir", filepath.Join(dir, "data")}
	addresses := []string{"--http-server-address", http, "--p2p-listen-endpoint", "127.0.0.1:0"}
	cmd := exec.CommandContext(ctx, j.Nodeos, slices.Concat(folders, source, addresses)...)
	cmd.Stdout = log
	cmd.Stderr = log
	cmd.ExtraFiles = []*os.File{deepMind}
	p, err := child.Start(cmd, child.Options{DeathSignal: syscall.SIGKILL})
	if err != nil {
		return nil, errors.Join(err, output.Close())
	}
	return &process{Process: p, output: output, log: logPath, http: http}, nil
}

// writeConfig writes a reader's nodeos configuration to dir.
func (j Job) writeConfig(ctx context.Context, dir string) error {
	tiersUp, err := node.TiersUp(ctx, node.Program{Path: j.Nodeos})
	if err != nil {
		return hint.With(fmt.Errorf("cannot run %s: %w", j.Nodeos, err), "specify the binary with --nodeos")
	}
	template, err := node.ParseINI(j.Template)
	if err != nil {
		return hint.With(err, "correct the --nodeos-config file")
	}
	hasPeers := len(j.Peers) > 0
	for _, s := range template {
		hasPeers = hasPeers || s.Key == "p2p-peer-address"
		if nodeargs.IsPath(s.Key) && filepath.IsAbs(s.Value) && strings.HasSuffix(s.Key, "-dir") {
			return hint.With(fmt.Errorf("%s is a folder that all ranges and other nodes would share", s.Key),
				"remove it from the --nodeos-config file: each range keeps its own folders in --work-dir")
		}
	}
	if !hasPeers {
		return hint.New("nodeos has no peer to get the blocks from", "add --peer HOST:PORT of a node that has them")
	}
	deepMind := &node.DeepMind{File: deepMindPipe, TiersUp: tiersUp, NoConsole: !j.Console}
	logging, err := deepMind.Logging(nil)
	if err != nil {
		return err
	}
	built, err := node.Build(node.Settings{
		Template: j.Template, Peers: j.Peers, HTTP: "127.0.0.1:8888", DeepMind: deepMind,
		Extra: []node.Setting{{Key: "block-log-retain-blocks", Value: "0"}},
	})
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return errors.Join(os.WriteFile(filepath.Join(dir, "config.ini"), built.Text, 0o600),
		os.WriteFile(filepath.Join(dir, "logging.json"), logging, 0o600))
}

// fetch returns the absolute path of source, first downloading it into dir if it is a URL.
func (j Job) fetch(ctx context.Context, source, dir string) (string, error) {
	if !strings.Contains(source, "://") {
		if err := redact.CheckPath(source); err != nil {
			return "", hint.With(fmt.Errorf("the range's snapshot or genesis: %w", err),
				"run this where the plan's files are, or create the plan with URLs")
		}
		return userpath.Abs(source)
	}
	from, err := url.Parse(source)
	if err != nil {
		return "", errors.New("the range's file is neither a path nor a URL") // the error's text may contain a password
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	j.Say("downloading %s from %s", filepath.Base(from.Path), from.Host)
	c := download.New(download.Config{Retries: downloadRetries, Stall: downloadStallTimeout})
	defer c.Close()
	path, _, err := c.Fetch(ctx, download.File{
		Request: download.Request{URL: from}, Dir: dir,
		Room: func(int64, int64) error { return nil }, Report: func(int64, int64, string) {}, Step: func(string) {},
	})
	return path, err
}

// unpack returns the path of a snapshot that nodeos can read, unpacking it to the path "to" if necessary.
func (j Job) unpack(ctx context.Context, path, to string) (string, error) {
	if snapshotfile.Readable(path) {
		return path, nil
	}
	j.Say("unpacking the snapshot")
	packed, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer packed.Close()
	defer context.AfterFunc(ctx, func() { packed.Close() })()
	file, err := snapshotfile.Decompress(packed)
	if err == nil {
		defer file.Close()
		err = file.Unwrap(func(snapshot io.Reader) error {
			out, err := os.Create(to)
			if err != nil {
				return err
			}
			_, err = io.Copy(out, snapshot)
			return errors.Join(err, out.Close())
		})
	}
	if err != nil {
		return "", fmt.Errorf("cannot unpack %s: %w", path, err)
	}
	return to, nil
}

func (p *process) Read(b []byte) (int, error) {
	n, err := p.output.Read(b)
	p.bytesRead.Add(int64(n))
	if errors.Is(err, io.EOF) {
		p.sawEOF.Store(true)
	}
	return n, err
}

// awaitChainID asks the node for its chain ID. It returns "" if the node exits first or exceeds firstResponseTimeout. A
// node responds only while its output is being drained, so the output is spooled to a file in dir. The returned file is
// positioned at its start.
func (p *process) awaitChainID(ctx context.Context, dir string) (chainID string, spool *os.File, err error) {
	api, err := node.NewClient(node.ClientConfig{Addr: p.http})
	if err != nil {
		return "", nil, err
	}
	defer api.Close()
	if spool, err = os.Create(filepath.Join(dir, "start.dmlog")); err != nil {
		return "", nil, err
	}
	copied := make(chan error, 1)
	go func() {
		_, err := io.Copy(spool, p)
		copied <- err
	}()
	for waitStart := time.Now(); chainID == "" && len(copied) == 0 && time.Since(waitStart) < firstResponseTimeout; {
		if p.bytesRead.Load() == 0 { // loading a snapshot has no time limit
			waitStart = time.Now()
		}
		if info, err := api.Info(ctx); err == nil {
			chainID = info.ChainID
		} else if clock.Sleep(ctx, 100*time.Millisecond) != nil {
			break
		}
	}
	_ = p.output.SetReadDeadline(time.Now()) // pipes support deadlines
	if err = <-copied; err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		_, err = spool.Seek(0, io.SeekStart)
	}
	if err = errors.Join(err, p.output.SetReadDeadline(time.Time{}), context.Cause(ctx)); err != nil {
		spool.Close()
	}
	return chainID, spool, err
}

func (p *process) kill() {
	p.Kill()
	<-p.Done()
	p.output.Close()
}

// failure describes an unexpected exit.
func (p *process) failure() error {
	code, signal := p.Exit()
	how := fmt.Sprintf("with exit code %d", code)
	if signal != 0 {
		how = "on signal " + signal.String()
	}
	return hint.With(fmt.Errorf("nodeos exited before the range was complete, %s%s", how, p.logTail()),
		"fix the cause, and run this range again; the full log is in "+p.log)
}

// logTail returns the end of the node's log for an error message, since the log file is lost when a container is
// removed.
func (p *process) logTail() string {
	const tailBytes, tailLines = 16 << 10, 12
	log, err := os.Open(p.log)
	if err != nil {
		return ""
	}
	defer log.Close()
	_, _ = log.Seek(-tailBytes, io.SeekEnd) // a shorter log is read from its start
	tail, _ := io.ReadAll(log)
	lines := strings.Split(strings.TrimSpace(string(tail)), "\n")
	lines = lines[max(len(lines)-tailLines, 0):]
	for i, line := range lines {
		lines[i] = node.Mask(line)
	}
	return ". Its log ends with:\n" + strings.Join(lines, "\n")
}
