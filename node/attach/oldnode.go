package attach

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"roundtable/chain/nodeargs"
	"roundtable/internal/fsutil"
	"roundtable/internal/textfile"
	"roundtable/node/attach/running"
	"roundtable/node/nodeapi"
)

// oldNode is one of the old node's processes.
type oldNode struct {
	running.Node
	isStray bool // see Record.isStray
}

// oldNodes returns the old node's processes: the recorded one, any other unmanaged process using the data, and any
// that match Record.isStray. After an error, the list is unreliable.
func (m *move) oldNodes() (all []oldNode, err error) {
	r := m.r
	users, err := m.host.Using(r.Data)
	if err != nil {
		return nil, err
	}
	for _, n := range users {
		if !n.Managed {
			all = append(all, oldNode{Node: n})
		}
	}
	listed := func(pid int) bool { return slices.ContainsFunc(all, func(n oldNode) bool { return n.PID == pid }) }
	if r.Process.Start != 0 && !listed(r.Process.PID) { // without a start time, the pid may have been reused
		alive, err := m.host.Alive(r.Process)
		if err != nil {
			return nil, err
		} else if alive {
			all = append(all, oldNode{Node: running.Node{PID: r.Process.PID, DataDir: r.Data}})
		}
	}
	// Earlier releases kept Launched after a rollback.
	if r.Launched.IsZero() || r.Step == Preparing || m.skipStrayCheck {
		return all, nil
	}
	others, _, err := m.host.Find()
	for _, n := range others {
		if r.isStray(&n) && !listed(n.PID) {
			all = append(all, oldNode{Node: n, isStray: true})
		}
	}
	return all, err
}

// isStray reports whether a node appears to have been launched by the old node's start command, but on different data.
// That happens with scripts that depend on their working directory or environment. Such a node may still sign.
func (r *Record) isStray(n *running.Node) bool {
	const precision = 2 * time.Second // of a process's start time
	if n.Managed || fsutil.SamePath(n.DataDir, r.Data) || n.Started.Before(r.Launched.Add(-precision)) {
		return false
	}
	signsForUs := overlap(n.All("producer-name"), r.Accounts) && overlap(signingKeys(n.Settings), r.Keys)
	return fsutil.SamePath(n.ConfigFile, r.Config) || (signsForUs && !startsPaused(n.Settings))
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(s string) bool { return slices.Contains(b, s) })
}

// accountsOr returns the process's accounts, or the given ones if its settings could not be read.
func (n oldNode) accountsOr(recorded []string) []string {
	if len(n.Settings) == 0 {
		return recorded
	}
	return n.All("producer-name")
}

func processList(nodes []oldNode) string {
	var all []string
	for _, n := range nodes {
		switch {
		case n.PID <= 0:
			all = append(all, "a process in another container")
		case n.isStray:
			all = append(all, fmt.Sprintf("pid %d (other data directory: %s)", n.PID, n.DataDir))
		default:
			all = append(all, fmt.Sprintf("pid %d", n.PID))
		}
	}
	return strings.Join(all, ", ")
}

// probeOldNode reports whether the old node is still serving. nodeos closes its API as soon as it receives the stop
// signal, long before it has written its state. It updates head, the head block number, for the next call. On error
// it returns false. That hands nothing over: production moves only after the wait for the process.
func (m *move) probeOldNode(ctx context.Context, head *uint32) (isServing bool) {
	const limit = 500 * time.Millisecond // keep it short, to notice the process's exit quickly
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if _, err := query(ctx, m.host, m.r.ProducerAPI, nodeAPI.Paused); err == nil {
		return true
	}
	if m.r.Relayed { // by now the manager's public API may answer on that port
		return false
	}
	info, err := query(ctx, m.host, m.r.ChainAPI, nodeAPI.Info)
	before := *head
	*head = info.HeadNum
	return err == nil && before != 0 && info.HeadNum > before
}

// oldSettings reads the config.ini that the old node would start with. The operator may have edited it since attach.
func (r *Record) oldSettings() ([]nodeargs.Setting, error) {
	if r.Config == "" {
		return nil, nil
	}
	file := r.oldConfigPath()
	text, err := textfile.Read(file)
	if errors.Is(err, fs.ErrNotExist) || strings.Contains(string(text), guardMark) {
		return nil, r.missingConfigError()
	} else if err != nil {
		return nil, err
	}
	all, err := nodeargs.ParseINI(string(text))
	if err != nil { // omit the error: it might quote a private key
		return nil, &Problem{file + " has a line that is not `key = value`", "correct it: nodeos would not start"}
	}
	return all, nil
}

func startsPaused(all []nodeargs.Setting) (paused bool) {
	for _, s := range all {
		if s.Key == "pause-on-startup" {
			paused, _ = nodeargs.Bool(s.Value)
			paused = paused || s.Value == ""
		}
	}
	return paused
}

// signingKeys returns the public block-signing keys in the signature-provider settings.
func signingKeys(all []nodeargs.Setting) (keys []string) {
	for _, s := range all {
		public, _, _ := strings.Cut(s.Value, "=")
		if s.Key == "signature-provider" && !strings.HasPrefix(public, "PUB_BLS_") {
			keys = append(keys, canonicalKey(strings.TrimSpace(public)))
		}
		if s.Key == "private-key" { // EOSIO 1.x format: ["PUBLIC","PRIVATE"]
			public, _, _ = strings.Cut(s.Value, ",")
			keys = append(keys, canonicalKey(strings.Trim(public, `[" `)))
		}
	}
	return keys
}

// keyMatch compares a node's keys with those of its accounts in the active, pending and proposed schedules.
type keyMatch struct {
	scheduled   bool     // one of the accounts is in a schedule
	matches     bool     // at least one key is in a schedule
	complete    bool     // the keys are certain to meet every threshold
	missingKeys []string // a scheduled authority's keys, if the node has none of them
}

func compareKeys(s nodeapi.Schedules, accounts, keys []string) keyMatch {
	result := keyMatch{complete: true}
	for _, p := range entries(&s, accounts) {
		have := 0
		for _, key := range p.Keys {
			if slices.Contains(keys, canonicalKey(key)) {
				have++
			}
		}
		result.scheduled = true
		result.matches = result.matches || have > 0
		// The weights are unknown, but each is at least 1.
		result.complete = result.complete && have > 0 && (have == len(p.Keys) || have >= int(p.Threshold))
		if have == 0 {
			result.missingKeys = p.Keys
		}
	}
	return result
}
