package local

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"roundtable/chain/nodeargs"
	"roundtable/internal/clock"
	"roundtable/internal/logkey"
	"roundtable/internal/memo"
	"roundtable/node/nodeapi"
)

const (
	admissionInterval = 5 * time.Second
	// admissionRate limits the bytes per second of the readings. An operator can change nodeos' lists at any time, and
	// it gives them only whole. Lists of up to about 5,000 accounts are read in every interval.
	admissionRate = 16 << 10
	// accountSize is about how many bytes an entry of a list takes.
	accountSize = 16
	// maxAdmissionFailures is how many consecutive reads must fail before the digest is reported as unreadable.
	maxAdmissionFailures = 6
)

// admissionReading is a digest of the node's admission rules, which decide what transactions it accepts.
type admissionReading struct {
	digest []byte
	start  int // the node's start count when it was read
}

// current returns the digest, or nil if the node has since restarted and is healthy, as its rules may have changed.
func (r admissionReading) current(healthy bool, start int) []byte {
	if healthy && start != r.start {
		return nil
	}
	return r.digest
}

// followAdmission keeps the digest up to date. An unhealthy node keeps its last digest.
func (n *Node) followAdmission(ctx context.Context) {
	failures := 0
	var usedUntil time.Time
	lastStart := 0
	for clock.Sleep(ctx, clock.NextTick(admissionInterval)) == nil {
		program := n.program.Load()
		if v, _ := n.Monitor.View(); !v.Healthy || program == nil {
			continue
		}
		start := n.Supervisor.Status().Starts
		if start == lastStart && time.Now().Before(usedUntil) {
			continue
		}
		digest, size, err := n.readAdmission(ctx, program.Args)
		if err == nil {
			failures = 0
			lastStart = start
			usedUntil = time.Now().Add(time.Duration(size) * time.Second / admissionRate)
		} else {
			failures++
			if failures < maxAdmissionFailures {
				continue
			}
			digest = []byte(nodeargs.AdmissionUnreadable)
		}
		if failures == maxAdmissionFailures {
			n.log.Warn("cannot read the node's rules for transactions", logkey.Err, err)
		}
		n.mu.Lock()
		n.admission = admissionReading{digest, start}
		n.mu.Unlock()
	}
}

// readWholeINI is like nodeargs.ReadINI, but keeps the lists of accounts.
var readWholeINI = memo.PerFile(func(path string) ([]nodeargs.Setting, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return nodeargs.ParseINI(string(text))
})

// readAdmission returns the digest, and the size of the lists in bytes.
func (n *Node) readAdmission(ctx context.Context, args []string) (digest []byte, size int, err error) {
	file, err := readWholeINI(filepath.Join(n.cfg.Node.ConfigDir, "config.ini"))
	if err != nil {
		return nil, 0, err
	}
	ask := func(path string) (a nodeargs.AdmissionAnswer, err error) {
		if err = n.Client.Call(ctx, path, nil, &a); errors.Is(err, nodeapi.ErrUnknownEndpoint) {
			return nil, nil
		}
		for _, value := range a {
			size += len(value)
		}
		return a, err
	}
	digest, err = nodeargs.AdmissionDigest(nodeargs.Merge(file, nodeargs.Parse(args)), ask)
	return digest, max(size, len(file)*accountSize), err
}
