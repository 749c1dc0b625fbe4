package deepmind

import (
	"unsafe"

	"roundtable/chain/abi"
	"roundtable/node/reader/internal/unpack"
)

// Limits on a block's JSON, in bytes. A failed conversion is charged for the work it did. Each value to convert adds
// enough budget for ordinary data, so that a hostile transaction cannot deprive later ones of their JSON. The increase
// is based on data size, not line length, which differs between nodes.
const (
	blockJSON    = 4 << 20
	valueJSON    = 512
	jsonPerByte  = 16
	maxBlockJSON = 256 << 20
)

const (
	eosio      unpack.Name = 0x5530ea0000000000
	eosioToken unpack.Name = 0x5530ea033482a600
	setabi     unpack.Name = 0xc2b263b800000000
	transfer   unpack.Name = 0xcdcd3c2d57000000

	maxNameLength   = 13
	minTransferSize = 33
)

// tokenTransfer is the type of eosio.token::transfer, which Firehose decodes regardless of the account's ABI.
var tokenTransfer = func() abi.Type {
	token, err := abi.ParseJSON([]byte(`{
		"version": "eosio::abi/1.0",
		"actions": [{"name": "transfer", "type": "transfer"}],
		"structs": [{"name": "transfer", "fields": [
			{"name": "from", "type": "name"}, {"name": "to", "type": "name"},
			{"name": "quantity", "type": "asset"}, {"name": "memo", "type": "string"}
		]}]
	}`))
	if err != nil {
		panic(err)
	}
	t, _ := token.Action("transfer")
	return t
}()

// abis converts contract data to JSON using the current ABIs. Anyone can publish an ABI, so nothing here is an error:
// data that cannot be converted within the limits has no JSON.
type abis struct {
	history
	credit, spent int64
	name          [maxNameLength]byte // scratch for the current action's name
	actionJSON    unpack.ActionJSON   // a.appendAction, cached because method values allocate
}

func (a *abis) startBlock() {
	a.cache.startBlock()
	a.credit = blockJSON
	a.spent = 0
}

// startTransaction returns a mark for undoing the transaction's changes with undoTo.
func (a *abis) startTransaction() (mark int) {
	a.cache.credit += transactionWeight
	return len(a.changes)
}

// lookup finds a type in an ABI. It is one of abi.ABI's methods for actions, tables or results.
type lookup func(*abi.ABI, string) (abi.Type, bool)

func (a *abis) appendAction(dst []byte, account, action unpack.Name, data []byte) []byte {
	if account == eosioToken && action == transfer && len(data) >= minTransferSize {
		if out := a.appendJSON(dst, tokenTransfer, data); len(out) > len(dst) {
			return out
		}
	}
	return a.appendData(dst, account, (*abi.ABI).Action, action.Append(a.name[:0]), data)
}

// writeJSON writes the JSON of data as a field.
func (a *abis) writeJSON(out *unpack.Writer, f unpack.Field, account unpack.Name, find lookup, name, data []byte) {
	if len(data) > 0 && a.current[account] != nil {
		start := out.Begin(f)
		out.Buf = a.appendData(out.Buf, account, find, name, data)
		out.EndString(start)
	}
}

// appendData appends data as JSON, decoded by Firehose's rules or, if that fails, by nodeos'.
func (a *abis) appendData(dst []byte, account unpack.Name, find lookup, name, data []byte) []byte {
	for k := a.current[account]; ; k = k.nodeosDialect() {
		parsed := a.cache.get(k)
		if parsed == nil {
			return dst
		}
		t, ok := find(parsed, unsafe.String(unsafe.SliceData(name), len(name))) // lookups do not retain the string
		if !ok {
			return dst
		}
		if out := a.appendJSON(dst, t, data); len(out) > len(dst) || k.nodeosRules {
			return out
		}
	}
}

func (a *abis) appendJSON(dst []byte, t abi.Type, data []byte) []byte {
	a.credit += valueJSON + jsonPerByte*int64(len(data))
	limit := min(a.credit, maxBlockJSON-a.spent)
	if limit <= 0 {
		return dst
	}
	dst, spent, _ := t.AppendJSONWithin(dst, data, int(limit)) // on an error it appends nothing
	a.credit = max(a.credit-int64(spent), 0)
	a.spent += int64(spent)
	return dst
}
