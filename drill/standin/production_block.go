package standin

import (
	cryptorand "crypto/rand"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"
)

const (
	maxFillBytes           = 4 << 20 // a block must fit into one p2p message
	savannaScheduleVersion = 1 << 31
)

// draft is a block in progress. It keeps its slot and parent, no matter how late it is signed (B6).
type draft struct {
	parent    *node
	slot      uint32
	producer  string
	authority authority
}

func (d *draft) num() uint32 { return d.parent.num + 1 }

// finish signs a block, publishes it and makes it the head, in the order given by B8.
func (p *production) finish(d *draft) error {
	c := p.node.chain
	b := p.assemble(d)
	if err := p.sign(b, d.authority); err != nil {
		return err
	}
	n, err := c.forks.add(b, true)
	if errors.Is(err, errDuplicate) {
		return duplicateBlockError(b.ID())
	}
	if err != nil {
		return err
	}
	p.remember(n)
	p.node.produced.Add(1)
	p.node.net.broadcast(n, nil)
	if c.leap { // B28
		c.commit(n)
		p.log.producedByLeap(n)
	} else {
		p.log.produced(n)
		c.commit(n)
	}
	return nil
}

// assemble fills a block (B12). It runs when the block is due, to include whatever has arrived since the block was
// started.
func (p *production) assemble(d *draft) *Block {
	c := p.node.chain
	o := p.node.opts
	b := &Block{
		Trxs:        syntheticTransactions(o.float("sim-trx-rate")),
		Fill:        randomBytes(min(max(o.num("sim-block-bytes"), 0), maxFillBytes)),
		Certificate: c.finalizers.certify(d.parent),
	}
	waiting, _ := c.pack(d.parent, d.slot)
	for _, t := range waiting {
		b.Trxs = append(b.Trxs, t.id)
		b.Sent = append(b.Sent, t.signed)
	}
	_, version := c.sched.at(d.slot)
	b.Header = Header{
		Slot: d.slot, Producer: d.producer, Previous: d.parent.id, ScheduleVersion: uint32(version),
		TrxRoot: trxRoot(b.Trxs, b.Fill), ActionRoot: actionRoot(d.parent.id, d.slot),
	}
	if c.savanna {
		b.ScheduleVersion = savannaScheduleVersion
	}
	return b
}

// sign waits for the signers to respond (B9). The ledger records every signed block, even one that fails later.
func (p *production) sign(b *Block, auth authority) (err error) {
	digest := b.Digest(p.node.chain.savanna)
	began := time.Now()
	if b.Sigs, err = p.signers.sign(auth, digest); err != nil {
		return err
	}
	return p.ledger.record(ledgerLine{
		Slot: b.Slot, Num: b.Num(), ID: b.ID(), Digest: digest, TookUS: time.Since(began).Microseconds(),
		Node: p.node.opts.get("agent-name"), SignedAt: time.Now().UTC().Format(time.RFC3339Nano),
	})
}

// syntheticTransactions returns the transaction ids for one block. Unless the rate is 0 there is at least one, so that
// two nodes never produce identical blocks (fact 32).
func syntheticTransactions(perSecond float64) []Hash {
	if perSecond <= 0 {
		return nil
	}
	count := perSecond * slotDuration.Seconds() * (0.5 + rand.Float64())
	ids := make([]Hash, max(1, int(count+rand.Float64()))) // random rounding preserves the average
	for i := range ids {
		ids[i] = Hash(randomBytes(int64(len(Hash{}))))
	}
	return ids
}

func randomBytes(count int64) []byte {
	b := make([]byte, count)
	_, _ = cryptorand.Read(b) // never fails
	return b
}

// duplicateBlockError imitates nodeos' exception (B11) as recorded in f3-double-production-in-3-producer-schedule.
func duplicateBlockError(id Hash) *chainError {
	return newError(3020000, "fork_database_exception", "Fork database exception",
		"duplicate block added: "+id.String(), fmt.Sprintf(`{"id":"%s"}`, id),
		site{"fork_database.cpp", 290, "add_impl"})
}
