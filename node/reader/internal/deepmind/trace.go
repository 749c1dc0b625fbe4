package deepmind

import (
	"cmp"
	"errors"
	"math"
	"slices"

	"roundtable/node/reader/internal/pb/antelope"
	"roundtable/node/reader/internal/unpack"
)

// Sizes in nodeos' binary format.
const (
	elapsedSize        = 8
	pairSize           = 16 // a name and a number
	minActionTraceSize = 84
)

var errNestedFailure = errors.New("a failed deferred transaction contains another")

// trace is nodeos' transaction_trace. Its slices alias the binary data.
type trace struct {
	id         []byte
	hasReceipt bool
	receipt    unpack.ReceiptHeader
	netUsage   uint64
	scheduled  bool
	actions    []actionTrace // in the order of creation
	executed   []*actionTrace
	onerror    bool // this trace handles a failed deferred transaction
	failure
}

type failure struct {
	exception unpack.Exception
	errorCode uint64
}

type actionTrace struct {
	ordinal, creator, closestUnnotified uint32

	hasReceipt  bool
	receipt     actionReceipt
	receiver    unpack.Name
	action      unpack.Action
	contextFree bool
	console     []byte
	origin      []byte // the transaction's id, and the block's number, time and optional id
	ramDeltas   []byte // name-number pairs
	returnValue []byte
	failure
}

type actionReceipt struct {
	receiver                         unpack.Name
	digest                           []byte
	globalSequence, receiverSequence uint64
	authSequences                    []byte // name-number pairs
	codeSequence, abiSequence        uint32
}

// read reads a trace. For an onerror handler, it reads the deferred transaction's trace into failed.
func (t *trace) read(r *unpack.Reader, failed *trace) {
	t.id = r.Digest()
	skipBlock(r) // the accepted block supplies these fields
	t.receipt = unpack.ReceiptHeader{}
	t.hasReceipt = r.Bool()
	if t.hasReceipt {
		t.receipt = r.ReceiptHeader()
	}
	r.Take(elapsedSize)
	t.netUsage, t.scheduled = r.Uint64(), r.Bool()
	count := r.Count(minActionTraceSize)
	t.actions = slices.Grow(t.actions[:0], count)[:count]
	for i := range t.actions {
		t.actions[i].read(r)
	}
	if r.Bool() {
		r.Take(pairSize) // the payer's RAM delta, which the RAM operations also contain
	}
	t.onerror = r.Bool()
	switch {
	case t.onerror && failed == nil:
		r.Fail(errNestedFailure)
	case t.onerror:
		failed.read(r, nil)
	}
	t.failure = readFailure(r)
	t.sort()
}

// skipBlock skips a block's number, time and optional id.
func skipBlock(r *unpack.Reader) {
	r.Uint64()
	if r.Bool() {
		r.Digest()
	}
}

func readFailure(r *unpack.Reader) (f failure) {
	if r.Bool() {
		f.exception = r.Exception()
	}
	if r.Bool() {
		f.errorCode = r.Uint64()
	}
	return f
}

func readPairs(r *unpack.Reader) []byte { return r.Take(r.Count(pairSize) * pairSize) }

func (a *actionTrace) read(r *unpack.Reader) {
	a.ordinal = r.Varuint()
	a.creator = r.Varuint()
	a.closestUnnotified = r.Varuint()
	a.receipt = actionReceipt{}
	a.hasReceipt = r.Bool()
	if a.hasReceipt {
		a.receipt = actionReceipt{
			receiver: r.Name(), digest: r.Digest(), globalSequence: r.Uint64(), receiverSequence: r.Uint64(),
			authSequences: readPairs(r), codeSequence: r.Varuint(), abiSequence: r.Varuint(),
		}
	}
	a.receiver = r.Name()
	a.action = r.Action()
	a.contextFree = r.Bool()
	r.Take(elapsedSize)
	a.console = r.Bytes()
	rest := r.Rest()
	r.Digest()
	skipBlock(r)
	a.origin = rest[:len(rest)-r.Len()]
	a.ramDeltas = readPairs(r)
	a.failure = readFailure(r)
	a.returnValue = r.Bytes()
}

// sort puts the actions in execution order. Actions that never finished come last.
//
// Firehose orders unfinished actions with Go's unstable sort, so we must too. That sort is deterministic, and a test
// fails if a new Go version changes it.
func (t *trace) sort() {
	t.executed = t.executed[:0]
	for i := range t.actions {
		t.executed = append(t.executed, &t.actions[i])
	}
	slices.SortFunc(t.executed, func(a, b *actionTrace) int { return cmp.Compare(a.sequence(), b.sequence()) })
}

func (a *actionTrace) sequence() uint64 {
	if a.receipt.globalSequence == 0 {
		return math.MaxUint64
	}
	return a.receipt.globalSequence
}

// committed reports whether the trace's actions changed the chain state. A soft failure without an exception means that
// an onerror handler succeeded.
func (t *trace) committed() bool {
	status := t.receipt.Status
	return t.exception == nil && (status == antelope.TransactionStatus_TRANSACTIONSTATUS_EXECUTED ||
		(status == antelope.TransactionStatus_TRANSACTIONSTATUS_SOFTFAIL && t.onerror))
}
