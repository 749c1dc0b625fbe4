package api

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"
	"time"

	"roundtable/fsm"
)

// A host may lose the response to its join, for example in a power cut. It has saved its key before it asked, so it can
// prove that it is the host that used the invite. The state remembers that host in the entry's idempotency key.

// joinKey returns the idempotency key with which a request uses its invite: "join HOST REQUEST". HOST is a hash of the
// invite and the public key, and REQUEST one of the signature. It returns "" for a malformed CSR.
func joinKey(use fsm.UseInvite, csr string) string {
	block, _ := pem.Decode([]byte(csr))
	if block == nil {
		return ""
	}
	request, err := x509.ParseCertificateRequest(block.Bytes)
	if err != nil {
		return "" // checkCSR refuses it
	}
	host := sha256.Sum256(slices.Concat([]byte(use.Hash), request.RawSubjectPublicKeyInfo))
	signature := sha256.Sum256(request.Signature)
	return fmt.Sprintf("join %x %x", host, signature[:8])
}

// isRepeatedJoin reports whether the host that used an invite has signed a new request, before the invite's expiry and
// its own first start. The caller must verify the CSR's signature.
func isRepeatedJoin(state *fsm.State, use fsm.UseInvite, csr string, now time.Time) bool {
	invite, ok := state.Invites[use.ID]
	if !ok || invite.Hash != use.Hash || invite.Member != use.Member {
		return false
	}
	if invite.Used == 0 || now.UnixMilli() >= invite.Expires {
		return false
	}
	_, isBanned := state.Banned[use.Member]
	hasStarted := state.Members[use.Member].Raft != ""
	key := joinKey(use, csr)
	if isBanned || hasStarted || key == "" {
		return false
	}
	host := key[:strings.LastIndexByte(key, ' ')+1]
	return slices.ContainsFunc(state.Requests, func(r fsm.Request) bool {
		return r.Refusal == nil && r.Key != key && strings.HasPrefix(r.Key, host)
	})
}
