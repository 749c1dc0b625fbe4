package local

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"time"

	"roundtable/node/gate"
)

// EnvLedger is an environment variable that names a file. Every signature is appended to it as a JSON line before
// leaving the gate, and survives a SIGKILL of the manager and node. Only drills read the file.
const EnvLedger = "ROUNDTABLE_SANDBOX_LEDGER"

type ledger struct {
	gate.Signer
	file   *os.File
	member string
	last   func() gate.Signed // the gate's record for the current request
}

// openLedger wraps the signer in a ledger if the environment requests one; otherwise it returns nil, nil.
func openLedger(signer gate.Signer, member string) (*ledger, error) {
	path := os.Getenv(EnvLedger)
	if path == "" {
		return nil, nil //nolint:nilnil // no ledger was requested
	}
	file, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, fmt.Errorf("ledger: %w", err)
	}
	return &ledger{Signer: signer, file: file, member: member}, nil
}

// Sign returns a signature only after it was written to the file. The gate never calls it concurrently.
func (l *ledger) Sign(ctx context.Context, digest [32]byte, key string) (string, error) {
	signature, err := l.Signer.Sign(ctx, digest, key)
	if err != nil {
		return "", err
	}
	s := l.last()
	line, err := json.Marshal(map[string]any{
		"slot": s.Slot, "num": s.Num, "id": s.ID, "digest": s.Digest, "node": l.member, "signed_at": time.Now().UTC().Format(time.RFC3339Nano), "signature": signature,
	})
	if err != nil {
		return "", fmt.Errorf("ledger: %w", err)
	}
	if _, err := l.file.Write(append(line, '\n')); err != nil {
		return "", fmt.Errorf("ledger: %w", err)
	}
	return signature, nil
}
