// Package standin implements cmd/simnodeos, the stand-in for nodeos: a chain without WebAssembly that looks like nodeos
// v1.2.2 to a manager. No manager uses it: only tests, drills and the sandbox run it, as a separate process. Read
// node.go first (the process and its main loop), then plan.go (what production does next), production.go and the
// production_*.go files (how it does that), forkdb.go and peer.go. profile.go has the sizes and timings of a mainnet.
// "Fact N" refers to docs/design/nodeos.md, and tags like B14 and N6 to docs/design/standin.md.
package standin

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"

	"roundtable/chain"
)

// Hash is a SHA-256 value: a block id, a transaction id or a digest. As text it is 64 hex digits.
type Hash [32]byte

func (h Hash) String() string { return hex.EncodeToString(h[:]) }

// Short abbreviates a block id as nodeos' logs do: hex digits 8 to 23.
func (h Hash) Short() string { return hex.EncodeToString(h[4:12]) }

// MarshalText returns 64 hex digits.
func (h Hash) MarshalText() ([]byte, error) { return []byte(h.String()), nil }

// UnmarshalText reads 64 hex digits.
func (h *Hash) UnmarshalText(b []byte) error {
	if len(b) != 64 {
		return fmt.Errorf("hash has %d characters, want 64", len(b))
	}
	_, err := hex.Decode(h[:], b)
	return err
}

// less compares four 64-bit words in machine order. It breaks ties between equally good fork heads.
func (h Hash) less(o Hash) bool {
	for i := 0; i < 32; i += 8 {
		a := binary.LittleEndian.Uint64(h[i:])
		b := binary.LittleEndian.Uint64(o[i:])
		if a != b {
			return a < b
		}
	}
	return false
}

// Header is a block header, packed as the chain packs it. The transaction ids are in Block.
type Header struct {
	Slot            uint32 `json:"slot"`
	Producer        string `json:"producer"`
	Confirmed       uint16 `json:"confirmed"`
	Previous        Hash   `json:"previous"`
	TrxRoot         Hash   `json:"transaction_mroot"`
	ActionRoot      Hash   `json:"action_mroot"`
	ScheduleVersion uint32 `json:"schedule_version"`
}

// Num returns the block's height, derived from the height prefix of the previous block's id.
func (h *Header) Num() uint32 { return binary.BigEndian.Uint32(h.Previous[:4]) + 1 }

func (h *Header) pack() []byte {
	b := make([]byte, 0, 128)
	b = binary.LittleEndian.AppendUint32(b, h.Slot)
	b = binary.LittleEndian.AppendUint64(b, nameValue(h.Producer))
	b = binary.LittleEndian.AppendUint16(b, h.Confirmed)
	b = append(b, h.Previous[:]...)
	b = append(b, h.TrxRoot[:]...)
	b = append(b, h.ActionRoot[:]...)
	b = binary.LittleEndian.AppendUint32(b, h.ScheduleVersion)
	return append(b, 0, 0) // no new producers, no extensions
}

// ID is the SHA-256 of the packed header with the height in its first four bytes.
func (h *Header) ID() Hash {
	id := Hash(sha256.Sum256(h.pack()))
	binary.BigEndian.PutUint32(id[:4], h.Num())
	return id
}

// Digest returns what the producer signs. In legacy consensus that is the header's hash, which reveals nothing about
// the block. Under Savanna it is the block id, which begins with the height.
func (h *Header) Digest(savanna bool) Hash {
	if savanna {
		return h.ID()
	}
	return Hash(sha256.Sum256(h.pack()))
}

// Block is a header with its signatures and synthetic transactions. It is immutable once signed.
type Block struct {
	Header
	Sigs []string `json:"signatures"`
	Trxs []Hash   `json:"transactions"`
	Fill []byte   `json:"fill,omitempty"` // padding (--sim-block-bytes)

	Sent []signedTransaction `json:"sent,omitempty"` // the real transactions, which come last in Trxs

	Certificate *certificate `json:"certificate,omitempty"`

	id Hash // cache of Header.ID
}

// ID is the block id, computed once.
func (b *Block) ID() Hash {
	if b.id == (Hash{}) {
		b.id = b.Header.ID()
	}
	return b.id
}

// decodeBlock decodes a block and checks its transactions against the header's root.
func decodeBlock(data []byte) (*Block, error) {
	b := &Block{}
	if err := json.Unmarshal(data, b); err != nil {
		return nil, fmt.Errorf("block: %w", err)
	}
	if trxRoot(b.Trxs, b.Fill) != b.TrxRoot {
		return nil, fmt.Errorf("block %s: transaction root does not match", b.ID())
	}
	b.ID()
	return b, nil
}

func trxRoot(trxs []Hash, fill []byte) Hash {
	if len(trxs) == 0 && len(fill) == 0 {
		return Hash{}
	}
	h := sha256.New()
	for i := range trxs {
		h.Write(trxs[i][:])
	}
	h.Write(fill)
	return Hash(h.Sum(nil))
}

func actionRoot(previous Hash, slot uint32) Hash {
	return Hash(sha256.Sum256(binary.LittleEndian.AppendUint32(previous[:], slot)))
}

// nameValue returns a name's 64-bit value, or 0 if it is invalid.
func nameValue(text string) uint64 {
	value, _ := chain.ParseName(text)
	return value
}

// slotTime is a slot's timestamp as the chain writes it: 2026-11-21T00:33:02.500.
func slotTime(slot uint32) string { return formatMillis(chain.Slot(slot).UnixMilli()) }
