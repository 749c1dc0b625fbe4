package standin

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"strconv"
	"sync"

	"roundtable/chain/abi"
	"roundtable/node/nodeapi"
)

// chainTracer describes the simulated chain in Spring's deep-mind format, using ACCEPTED_BLOCK_V2 even before Savanna.
// The lines depend only on the block, so they are the same on every node and in a replay. There are no operations on
// tables, RAM or limits.
type chainTracer struct{ chain *controller }

// sequencesPerBlock is how many global sequence numbers each block reserves. The chain does not count its actions, so
// their numbers are derived from the block number.
const sequencesPerBlock = 1 << 16

// The resource usage in every receipt, as in get_block.
const (
	receiptCPU      = 100
	receiptNetWords = 15
)

func (chainTracer) start(head uint32) ([]byte, error) {
	abis := map[string][]byte{}
	for account := range contracts {
		abis[account] = packABI(account)
	}
	return appendABIDump([]byte("DMLOG DEEP_MIND_VERSION spring 1 0\n"), head, uint64(head+1)*sequencesPerBlock, abis), nil
}

func (chainTracer) switchFork(from, to Hash) []byte {
	return fmt.Appendf(nil, "DMLOG SWITCH_FORK %s %s\n", from, to)
}

func (t chainTracer) block(n *node, parent *Block) ([]byte, error) {
	b := n.block
	w := blockTrace{node: n, sequence: uint64(n.num) * sequencesPerBlock}
	w.line("START_BLOCK %d", n.num)
	w.onblock(parent)
	synthetic := action{account: "eosmechanics", name: "cpu", auth: []permissionLevel{{b.Producer, "active"}}}
	for _, id := range b.Trxs[:len(b.Trxs)-len(b.Sent)] {
		w.transaction(id, synthetic)
	}
	for _, s := range b.Sent {
		sent, err := s.unpack()
		if err != nil {
			return nil, err
		}
		w.transaction(sent.id, sent.actions...)
	}
	signed, err := packSignedBlock(b)
	if err != nil {
		return nil, err
	}
	w.line("ACCEPTED_BLOCK_V2 %s %d %d %x %x %x %x", n.id, n.num, n.lib,
		signed, packFinalityData(n, parent), t.packProposerPolicy(b.Slot), packFinalizerPolicy())
	return w.out, nil
}

// blockTrace collects the lines of one block.
type blockTrace struct {
	node     *node
	sequence uint64 // global sequence number of the last action
	out      []byte
}

func (w *blockTrace) line(format string, args ...any) {
	w.out = fmt.Appendf(w.out, "DMLOG "+format+"\n", args...)
}

func (w *blockTrace) onblock(parent *Block) {
	a := action{account: "eosio", name: "onblock", auth: []permissionLevel{{"eosio", "active"}}, data: parent.pack()}
	var p nodeapi.Packer
	p.Raw(make([]byte, 14)) // an empty header, and no context-free actions
	p.Len(1)
	packAction(&p, a)
	p.Len(0) // extensions
	id := Hash(sha256.Sum256(bytesOf(&p)))
	p.Raw([]byte{0, 0}) // no signatures or context-free data
	w.line("TRX_OP CREATE onblock %s %x", id, bytesOf(&p))
	w.transaction(id, a)
}

// execution is one receiver's execution of an action.
type execution struct {
	action
	receiver string
	creator  int // ordinal of the notifying action; 0 for a top-level action
	sequence uint64
}

// transaction prints a transaction's execution. As in nodeos, top-level actions get the first ordinals, and each runs
// before its notifications.
func (w *blockTrace) transaction(id Hash, actions ...action) {
	runs := make([]execution, len(actions))
	executed := 0
	for i, a := range actions {
		w.sequence++
		runs[i] = execution{action: a, receiver: a.account, sequence: w.sequence}
		w.line("CREATION_OP ROOT %d", executed)
		notified := a.notifies()
		for _, receiver := range notified {
			w.sequence++
			runs = append(runs, execution{action: a, receiver: receiver, creator: i + 1, sequence: w.sequence})
			w.line("CREATION_OP NOTIFY %d", executed)
		}
		executed += 1 + len(notified)
	}
	var p nodeapi.Packer
	w.packBlockRef(&p, id)
	p.Uint8(1) // it has a receipt
	packReceiptHeader(&p)
	p.Uint64(0) // elapsed
	p.Uint64(8 * receiptNetWords)
	p.Uint8(0) // not scheduled
	p.Len(len(runs))
	for i, run := range runs {
		w.packActionTrace(&p, id, i+1, run)
	}
	p.Raw([]byte{0, 0, 0, 0}) // no RAM delta, failed deferred transaction, exception or error code
	w.line("APPLIED_TRANSACTION %d %x", w.node.num, bytesOf(&p))
}

func (a action) notifies() []string {
	if a.account != tokenAccount || !builtInAction(a) {
		return nil
	}
	args := a.arguments()
	return []string{args.caller, args.to}
}

// packBlockRef packs the ids of a transaction and its block, with the block's number and time.
func (w *blockTrace) packBlockRef(p *nodeapi.Packer, id Hash) {
	p.Raw(id[:])
	p.Uint32(w.node.num)
	p.Uint32(w.node.block.Slot)
	p.Uint8(1)
	p.Raw(w.node.id[:])
}

func (w *blockTrace) packActionTrace(p *nodeapi.Packer, id Hash, ordinal int, run execution) {
	digest := sha256.Sum256(run.data)
	p.Len(ordinal)
	p.Len(run.creator)
	p.Len(run.creator) // also its closest ancestor that is not a notification
	p.Uint8(1)         // it has a receipt
	p.Uint64(nameValue(run.receiver))
	p.Raw(digest[:])
	p.Uint64(run.sequence)
	p.Uint64(run.sequence) // the receiver's sequence
	p.Raw([]byte{0, 1, 1}) // no auth sequences; code and ABI sequence 1
	p.Uint64(nameValue(run.receiver))
	packAction(p, run.action)
	p.Uint8(0)   // not context-free
	p.Uint64(0)  // elapsed
	p.String("") // console
	w.packBlockRef(p, id)
	p.Raw([]byte{0, 0, 0, 0}) // no RAM deltas, exception, error code or return value
}

func packAction(p *nodeapi.Packer, a action) {
	p.Uint64(nameValue(a.account))
	p.Uint64(nameValue(a.name))
	p.Len(len(a.auth))
	for _, l := range a.auth {
		p.Uint64(nameValue(l.actor))
		p.Uint64(nameValue(l.permission))
	}
	p.Blob(a.data)
}

func packReceiptHeader(p *nodeapi.Packer) {
	p.Uint8(0) // executed
	p.Uint32(receiptCPU)
	p.Len(receiptNetWords)
}

// packSignedBlock packs a block. The receipt of a synthetic transaction contains only its id.
func packSignedBlock(b *Block) ([]byte, error) {
	var p nodeapi.Packer
	p.Raw(b.pack())
	err := packSignature(&p, firstSignature(b))
	p.Len(len(b.Trxs))
	for _, id := range b.Trxs[:len(b.Trxs)-len(b.Sent)] {
		packReceiptHeader(&p)
		p.Uint8(0)
		p.Raw(id[:])
	}
	for _, s := range b.Sent {
		sent, unpackErr := s.unpack()
		packReceiptHeader(&p)
		p.Uint8(1)
		p.Len(len(s.Signatures))
		for _, text := range s.Signatures {
			_ = packSignature(&p, text) // the pool accepts malformed signatures; pack them as empty
		}
		p.Raw([]byte{0, 0}) // no compression or context-free data
		p.Blob(sent.packed)
		err = errors.Join(err, unpackErr)
	}
	p.Len(0) // extensions
	return bytesOf(&p), err
}

var signatureType = sync.OnceValue(func() abi.Type {
	contract, err := abi.ParseJSON([]byte(`{"version":"eosio::abi/1.0","actions":[{"name":"sign","type":"signature"}]}`))
	if err != nil {
		panic(err)
	}
	t, _ := contract.Action("sign")
	return t
})

// packSignature packs a signature, or an empty one if text is malformed.
func packSignature(p *nodeapi.Packer, text string) error {
	packed, err := signatureType().Encode([]byte(strconv.Quote(text)))
	if err != nil {
		packed = make([]byte, 1+65)
	}
	p.Raw(packed)
	return err
}

// packFinalityData packs finality data that claims a certificate for the parent. All digests are zero.
func packFinalityData(n *node, parent *Block) []byte {
	var p nodeapi.Packer
	var zero Hash
	p.Uint32(1) // version 1.0
	p.Uint32(0)
	p.Uint32(1) // generation of the active finalizer policy
	p.Raw(n.block.ActionRoot[:])
	p.Raw(zero[:])
	p.Uint32(n.num - 1)
	p.Raw(zero[:])
	p.Uint32(parent.Slot)
	p.Raw(zero[:])
	p.Uint8(0)  // no pending policy
	p.Uint32(1) // generation of the last pending policy
	return bytesOf(&p)
}

func (t chainTracer) packProposerPolicy(slot uint32) []byte {
	var p nodeapi.Packer
	names, version := t.chain.sched.at(slot)
	p.Uint32(0) // when it was proposed
	p.Uint32(uint32(version))
	p.Len(len(names))
	for _, name := range names {
		keys := t.chain.sched.authAt(slot, name).keys
		p.Uint64(nameValue(name))
		p.Uint8(0)  // the only kind of authority
		p.Uint32(1) // threshold
		p.Len(len(keys))
		for _, key := range keys {
			p.Key(key)
			p.Uint16(1) // weight
		}
	}
	return bytesOf(&p)
}

// packFinalizerPolicy packs a policy with no finalizers. The --sim-finalizers file can change independently of the
// chain, so listing its keys would make replays differ.
func packFinalizerPolicy() []byte {
	var p nodeapi.Packer
	p.Uint32(1) // generation
	p.Uint64(0) // threshold
	p.Len(0)
	return bytesOf(&p)
}

// bytesOf returns what was packed. Only Packer.Name can fail, and this file does not use it.
func bytesOf(p *nodeapi.Packer) []byte {
	packed, _ := p.Bytes()
	return packed
}
