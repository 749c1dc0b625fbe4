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
	"roundtable/node/nodeapi"
)

const (
	admissionInterval = 5 * time.Second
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
	for clock.Sleep(ctx, clock.NextTick(admissionInterval)) == nil {
		program := n.program.Load()
		if v, _ := n.Monitor.View(); !v.Healthy || program == nil {
			continue
		}
		start := n.Supervisor.Status().Starts
		digest, err := n.readAdmission(ctx, program.Args)
		if err == nil {
			failures = 0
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

func (n *Node) readAdmission(ctx context.Context, args []string) ([]byte, error) {
	text, err := os.ReadFile(filepath.Join(n.cfg.Node.ConfigDir, "config.ini"))
	if err != nil {
		return nil, err
	}
	file, err := nodeargs.ParseINI(string(text))
	if err != nil {
		return nil, err
	}
	return nodeargs.AdmissionDigest(nodeargs.Merge(file, nodeargs.Parse(args)), func(path string) (a nodeargs.AdmissionAnswer, err error) {
		if err = n.Client.Call(ctx, path, nil, &a); errors.Is(err, nodeapi.ErrUnknownEndpoint) {
			return nil, nil
		}
		return a, err
	})
}
