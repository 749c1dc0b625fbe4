package nodeapi

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	"roundtable/chain/k1"
)

// Permission is an authority that an action claims: "bp@active".
type Permission struct{ Actor, Name Name }

// Action is a call of a contract. Data is packed according to the contract's ABI; see Packer.
type Action struct {
	Account Name // the contract's account
	Name    Name
	Auth    []Permission
	Data    []byte
}

// Sign creates and signs a transaction for the chain in info. The transaction expires lifetime after the head block's
// time (chains allow up to an hour). It refers to the last irreversible block, so that a fork cannot invalidate it.
func Sign(info Info, lifetime time.Duration, key *k1.PrivateKey, actions ...Action) (Transaction, error) {
	chainID, err := hex.DecodeString(info.ChainID)
	if err != nil || len(chainID) != sha256.Size {
		return Transaction{}, errors.New("tx: the node's chain id is invalid")
	}
	t, packed, err := build(info, lifetime, actions)
	if err == nil {
		t.Signatures = []string{key.Sign(digest(chainID, packed)).String()}
	}
	return t, err
}

// Unsigned is Sign without the signature. The result is meant for Client.ComputeTransaction, and can never take
// effect.
func Unsigned(info Info, lifetime time.Duration, actions ...Action) (Transaction, error) {
	t, _, err := build(info, lifetime, actions)
	return t, err
}

// build returns an unsigned transaction and its binary form.
func build(info Info, lifetime time.Duration, actions []Action) (Transaction, []byte, error) {
	block, err := hex.DecodeString(info.LIBID)
	if err != nil || len(block) != sha256.Size {
		return Transaction{}, nil, errors.New("tx: the node's last irreversible block has no id")
	}
	expires := info.HeadTime.Add(lifetime).UTC().Truncate(time.Second)
	packed, err := pack(expires, block, actions)
	if err != nil {
		return Transaction{}, nil, fmt.Errorf("tx: %w", err)
	}
	return Transaction{
		ID: fmt.Sprintf("%x", sha256.Sum256(packed)), Expires: expires,
		Signatures: []string{}, Compression: "none", Packed: hex.EncodeToString(packed),
	}, packed, nil
}

// pack returns the transaction's binary form. block is the id of the block it refers to.
func pack(expires time.Time, block []byte, actions []Action) ([]byte, error) {
	var p Packer
	p.Uint32(uint32(expires.Unix()))
	p.Uint16(uint16(binary.BigEndian.Uint32(block))) // a block id begins with the block number
	p.Raw(block[8:12])
	p.Len(0)   // no limit on net usage
	p.Uint8(0) // no limit on CPU time
	p.Len(0)   // no delay
	p.Len(0)   // no context-free actions
	p.Len(len(actions))
	for _, a := range actions {
		p.Name(a.Account)
		p.Name(a.Name)
		p.Len(len(a.Auth))
		for _, level := range a.Auth {
			p.Name(level.Actor)
			p.Name(level.Name)
		}
		p.Blob(a.Data)
	}
	p.Len(0) // no extensions
	return p.Bytes()
}

// digest returns the hash to sign, which covers the chain id, the transaction, and 32 zeros for "no context-free data".
func digest(chainID, packed []byte) [32]byte {
	h := sha256.New()
	h.Write(chainID)
	h.Write(packed)
	h.Write(make([]byte, sha256.Size))
	return [32]byte(h.Sum(nil))
}
