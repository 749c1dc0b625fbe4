package readertest

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"fmt"

	"roundtable/node/nodeapi"
	"roundtable/node/reader/internal/block"
)

// Recordings do not serve tests that must restart nodeos at any block or need blocks of a certain size. For those, this
// file generates deep-mind output for a chain without forks. Tests of the decoder itself use recordings.

// FinalityLag is how far the last irreversible block trails the head.
const FinalityLag = 2

const (
	contract          = "counter"
	firstSlot         = 1_600_000_000
	sequencesPerBlock = 1 << 16
)

// Chain generates a chain's deep-mind lines. Its block ids depend only on Seed.
type Chain struct {
	Transactions int // per block
	Seed         byte

	ids []block.ID
}

// ID returns a block's id.
func (c *Chain) ID(number uint32) block.ID {
	if c.ids == nil {
		c.ids = []block.ID{{}}
	}
	for next := uint32(len(c.ids)); next <= number; next++ {
		id := block.ID(sha256.Sum256(c.header(next)))
		binary.BigEndian.PutUint32(id[:], next)
		c.ids = append(c.ids, id)
	}
	return c.ids[number]
}

func (c *Chain) header(number uint32) []byte {
	return pack(func(p *nodeapi.Packer) {
		p.Uint32(firstSlot + number)
		p.Name("producer")
		p.Uint16(0) // confirmed
		p.Raw(c.ids[number-1][:])
		p.Uint8(c.Seed)
		p.Raw(make([]byte, 63+4+2)) // the rest of the Merkle roots, the schedule's version, no producers or extensions
	})
}

// Run returns the output of one nodeos run covering the blocks from first to last.
func (c *Chain) Run(first, last uint32) []byte {
	return append(StartupOutput(first-1), c.Blocks(first, last)...)
}

// StartupOutput returns nodeos' startup output for a head block, including the ABI needed to decode the actions.
func StartupOutput(head uint32) []byte {
	abi := pack(func(p *nodeapi.Packer) {
		p.String("eosio::abi/1.0")
		p.Raw([]byte{0, 1}) // no aliases, one struct
		p.String("add")
		p.Raw([]byte{0, 1}) // no base, one field
		p.String("amount")
		p.String("uint64")
		p.Len(1) // action
		p.Name("add")
		p.String("add")
		p.Raw(make([]byte, 5)) // no Ricardian contract, tables, clauses, errors or extensions
	})
	return fmt.Appendf(nil, "DMLOG DEEP_MIND_VERSION spring 1 0\n"+
		"DMLOG ABIDUMP START %d %d\nDMLOG ABIDUMP ABI %s %s\nDMLOG ABIDUMP END\n",
		head, uint64(head+1)*sequencesPerBlock, contract, base64.StdEncoding.EncodeToString(abi))
}

// Blocks returns the lines of the blocks from first to last.
func (c *Chain) Blocks(first, last uint32) []byte {
	var lines []byte
	for number := first; number <= last; number++ {
		lines = fmt.Appendf(lines, "DMLOG START_BLOCK %d\n", number)
		for i := range uint64(c.Transactions) {
			lines = fmt.Appendf(lines, "DMLOG CREATION_OP ROOT 0\nDMLOG APPLIED_TRANSACTION %d %x\n",
				number, c.trace(number, uint64(number)*sequencesPerBlock+i+1))
		}
		id := c.ID(number)
		// The zeros stand for a signature, empty lists, finality data and two policies.
		lines = fmt.Appendf(lines, "DMLOG ACCEPTED_BLOCK_V2 %s %d %d %x%x %x %x %x\n",
			id, number, max(number, FinalityLag+1)-FinalityLag,
			c.header(number), [66 + 2]byte{}, [153]byte{}, [9]byte{}, [13]byte{})
	}
	return lines
}

// trace returns a single-action transaction trace.
func (c *Chain) trace(number uint32, sequence uint64) []byte {
	data := binary.LittleEndian.AppendUint64(nil, sequence)
	digest := sha256.Sum256(data)
	id := c.ID(number)
	place := pack(func(p *nodeapi.Packer) {
		p.Raw(digest[:])
		p.Uint32(number)
		p.Uint32(firstSlot + number)
		p.Uint8(1)
		p.Raw(id[:])
	})
	return pack(func(p *nodeapi.Packer) {
		p.Raw(place)
		p.Uint8(1)                   // it has a receipt
		p.Raw(make([]byte, 6+8+8+1)) // executed, with no usage, and not scheduled
		p.Raw([]byte{1, 1, 0, 0, 1}) // one action, its three ordinals, its receipt flag
		p.Name(contract)
		p.Raw(digest[:])
		p.Uint64(sequence)
		p.Raw(make([]byte, 8+3)) // the other sequences
		p.Name(contract)         // the receiver
		p.Name(contract)
		p.Name("add")
		p.Len(0) // authorizations
		p.Blob(data)
		p.Raw(make([]byte, 1+8+1)) // not context-free, no time or console
		p.Raw(place)
		p.Raw(make([]byte, 4+4)) // the trailing optional fields of the action and the transaction
	})
}

func pack(write func(*nodeapi.Packer)) []byte {
	var p nodeapi.Packer
	write(&p)
	packed, err := p.Bytes()
	if err != nil {
		panic(err) // the names are constants
	}
	return packed
}
