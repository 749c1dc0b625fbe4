package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/chain/nodeargs"
	"roundtable/chain/snapshotfile"
	"roundtable/config"
	"roundtable/node"
	"roundtable/node/local"
	"roundtable/node/nodeapi"
)

// startLog collects the snapshot problems that a member has logged since its manager started. It reads the log from the
// beginning, because nodeos logs a peer on another chain only once and never reconnects to it.
type startLog struct {
	started         string
	next            int64
	defect          string       // why the manager cannot use the snapshot
	defectHint      string       // may be empty
	wrongChainConns map[int]bool // nodeos' connection numbers of peers on another chain; 0 = number unknown
}

var (
	quotedField      = regexp.MustCompile(`(\w+)=("(?:[^"\\]|\\.)*")`)
	connectionNumber = regexp.MustCompile(`" - (\d+) |closing connection (\d+)`)
)

// follow reads new log lines. After an error, the next call retries.
func (l *startLog) follow(ctx context.Context, cl *client.Client, self wire.Member) {
	if l.started != self.Started {
		*l = startLog{started: self.Started}
	}
	since, _ := time.Parse(time.RFC3339, self.Started)
	const maxPages = 20 // a syncing node never stops logging
	for range maxPages {
		page, err := cl.Logs(ctx, self.ID, client.LogFilter{After: l.next, Since: since})
		if err != nil {
			return
		}
		for _, line := range page.Lines {
			l.parseLine(line)
		}
		l.next = page.Next
		if page.Next >= page.Newest {
			return
		}
	}
}

func (l *startLog) parseLine(line wire.LogLine) {
	if line.Source != wire.SourceNodeos {
		fields := map[string]string{}
		for _, m := range quotedField.FindAllStringSubmatch(line.Fields, -1) {
			fields[m[1]], _ = strconv.Unquote(m[2])
		}
		if defect := fields[local.DefectKey]; defect != "" || line.Message == local.FetchingMessage {
			l.defect = defect
			l.defectHint = fields[local.DefectHintKey]
		}
		return
	}
	if !strings.Contains(line.Message, "wrong chain") && !strings.Contains(line.Message, "on a different chain") {
		return
	}
	number := 0
	if m := connectionNumber.FindStringSubmatch(line.Message); m != nil {
		number, _ = strconv.Atoi(m[1] + m[2])
	}
	if l.wrongChainConns == nil {
		l.wrongChainConns = map[int]bool{}
	}
	l.wrongChainConns[number] = true
}

// peerTimeout returns how long to wait for the node to connect after a peer turned out to be on another chain, or 0 if
// none did. nodeos numbers the configured peers first, so a number above peers is an incoming connection.
func (l *startLog) peerTimeout(peers int, onlyMember bool) time.Duration {
	wrongChainPeers := 0
	for number := range l.wrongChainConns {
		if number >= 1 && number <= peers {
			wrongChainPeers++
		}
	}
	switch {
	case wrongChainPeers > 0 && wrongChainPeers == peers && onlyMember:
		return definiteMisconfigTimeout
	case wrongChainPeers > 1, l.wrongChainConns[0], len(l.wrongChainConns) > 0 && wrongChainPeers == peers:
		return probableMisconfigTimeout
	case wrongChainPeers == 1: // wait longer: that peer may be misconfigured, and the other peers may be slow
		return syncTimeout
	}
	return 0
}

// snapshotObstacle returns evidence that an unsynced node was given the wrong snapshot, or nil if there is none.
func snapshotObstacle(ctx context.Context, c *config.Config, o wire.Overview, self wire.Member,
	log *startLog) *obstacle {
	const fix = "pass a complete snapshot of your chain to --snapshot"
	switch {
	case self.Node == "stopped" && log.defect != "":
		return &obstacle{"its snapshot cannot be used: " + log.defect, cmp.Or(log.defectHint, fix), 0}
	case self.Node == "failed" && strings.Contains(self.Reason, string(node.CauseBadSnapshot)):
		return &obstacle{self.Reason, fix + "; Leap cannot load a snapshot made by Spring", definiteMisconfigTimeout}
	case onDifferentChain(ctx, c, o, self):
		return &obstacle{"its node is on a different chain from the cluster, whose chain id is " + o.ChainID,
			"pass a snapshot of that chain to --snapshot; " +
				"if this node is on the right chain, fix the other members first", 0}
	case self.Node != "running" || self.Peers > 0:
		return nil
	}
	timeout := log.peerTimeout(configuredPeers(c), len(o.Members) == 1)
	if timeout == 0 {
		return nil
	}
	who := "its peers are"
	if timeout == syncTimeout {
		who = "the only peer that answered is"
	}
	return &obstacle{fmt.Sprintf("the node is running, at block %d, and %s on another chain", self.Head.Num, who),
		"pass a snapshot of your chain to --snapshot, or correct p2p-peer-address", timeout}
}

// onDifferentChain reports whether a node is on a different chain from a fit member, or is loading a snapshot of a
// different chain. Without a fit member, the cluster may still adopt this node's chain. On error it returns false, and
// the caller keeps waiting.
func onDifferentChain(ctx context.Context, c *config.Config, o wire.Overview, self wire.Member) bool {
	chainKnown := o.ChainID != "" && slices.ContainsFunc(o.Members, func(m wire.Member) bool {
		return m.ID != self.ID && m.Fit && m.Node == "running"
	})
	switch {
	case !chainKnown:
		return false
	case self.Node == "starting":
		return local.IsFirstStart(c.Manager.Home) && snapshotfile.OfOtherChain(c.Bootstrap.Snapshot, o.ChainID)
	case self.Node != "running":
		return false
	}
	api, err := nodeapi.New(nodeapi.Config{Addr: c.Node.HTTP, Timeout: chainAPITimeout})
	if err != nil {
		return false
	}
	defer api.Close()
	info, err := api.Info(ctx)
	return err == nil && cmp.Or(info.ChainID, o.ChainID) != o.ChainID
}

// configuredPeers counts the peers that the node connects to at startup; 0 if unknown.
func configuredPeers(c *config.Config) (n int) {
	text, _ := os.ReadFile(filepath.Join(c.Node.ConfigDir, "config.ini"))
	file, _ := nodeargs.ParseINI(string(text))
	for _, s := range nodeargs.Merge(file, nodeargs.Parse(c.Node.Args)) {
		if s.Key == "p2p-peer-address" {
			n++
		}
	}
	return n
}
