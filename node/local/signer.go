package local

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"roundtable/internal/clock"
	"roundtable/internal/logkey"
	"roundtable/node/gate"
)

// maxSignerFailures is the number of unanswered requests after which a signer counts as unavailable. One explicit
// refusal is enough.
const maxSignerFailures = 3

// remoteSigner tracks an external signer, which may be down or locked, and whose keys may change. It is zero for an
// in-process signer.
type remoteSigner struct {
	keosd *gate.KeosdSigner
	state atomic.Pointer[signerState]

	mu     sync.Mutex // serializes state changes
	failed int        // unanswered requests since the last response
}

type signerState struct {
	answered bool
	problem  string // why it cannot sign, or ""
}

// openSigner opens the configured signer. An external signer need not be running yet.
func (n *Node) openSigner(ctx context.Context) (gate.Signer, error) {
	c := n.cfg.Signer
	if c.Kind != "keosd" {
		f, err := openKeyFile(c.KeyFile, n.cfg.Manager.ID, n.log)
		if err != nil {
			return nil, err
		}
		n.signing.file = f
		return f, nil
	}
	s, err := gate.OpenKeosd(c.URL, c.Timeout.D())
	if err != nil {
		return nil, err
	}
	n.remote.keosd = s
	n.refreshSigner(ctx)
	return watchedSigner{s, n}, nil
}

// watchedSigner marks the member unfit as soon as a remote signer reports that it cannot sign. The gate then notifies
// the controllers, so the holder releases the lease in the same slot.
type watchedSigner struct {
	gate.Signer
	node *Node
}

// Sign implements gate.Signer.
func (s watchedSigner) Sign(ctx context.Context, digest [32]byte, key string) (string, error) {
	signature, err := s.Signer.Sign(ctx, digest, key)
	if errors.Is(err, gate.ErrSignerUnavailable) {
		s.node.updateSignerState(err)
	}
	return signature, err
}

// followSigner tracks the signer's keys until ctx ends.
func (n *Node) followSigner(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	if n.remote.keosd != nil { // separate goroutine, or a hung nodeos would let the wallet auto-lock
		wg.Go(func() { everySecond(ctx, func() { n.refreshSigner(ctx) }) })
	}
	n.followKeys(ctx)
}

func everySecond(ctx context.Context, do func()) {
	timer := time.NewTimer(clock.NextTick(time.Second))
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
			do()
			timer.Reset(clock.NextTick(time.Second))
		}
	}
}

// refreshSigner asks the remote signer for its keys. It must not be called concurrently.
func (n *Node) refreshSigner(ctx context.Context) {
	known := n.remote.keosd.Keys()
	err := n.remote.keosd.Refresh(ctx)
	if ctx.Err() != nil {
		return
	}
	if keys := n.remote.keosd.Keys(); !slices.Equal(keys, known) {
		n.log.Info("the signer's keys", "keys", keys)
	}
	n.updateSignerState(err)
}

func (n *Node) updateSignerState(err error) {
	r := &n.remote
	r.mu.Lock()
	defer r.mu.Unlock()
	before := n.signerState()
	now := signerState{answered: true}
	if err != nil {
		r.failed++
		now = before
		if !before.answered || r.failed >= maxSignerFailures ||
			errors.Is(err, gate.ErrSignerUnavailable) {
			now.problem = "its signer cannot sign: " + err.Error()
		}
	} else {
		r.failed = 0
	}
	if now == before {
		return
	}
	r.state.Store(&now)
	switch {
	case now.problem == "" && before.problem != "":
		n.log.Info("the signer can sign again")
	case now.problem != "" && before.problem == "":
		n.log.Warn("the signer cannot sign; this member does not produce until it can", logkey.Err, err)
	}
}

// SignerProblem returns why an external signer cannot sign, or "".
func (n *Node) SignerProblem() string { return n.signerState().problem }

func (n *Node) signerState() signerState {
	if s := n.remote.state.Load(); s != nil {
		return *s
	}
	return signerState{}
}

// RemoteKeys returns an external signer's public keys, or none before its first response. remote is false for an
// in-process signer.
func (n *Node) RemoteKeys() (keys []string, remote bool) {
	if n.remote.keosd == nil {
		return nil, false
	}
	return n.remote.keosd.Keys(), true
}

// UnknownKey is a placeholder for a remote signer's keys in Settings, so that a configuration can be checked before
// they are known.
const UnknownKey = "-"

func (n *Node) providedKeys() []string {
	if n.remote.keosd != nil {
		return []string{UnknownKey}
	}
	return n.keys
}
