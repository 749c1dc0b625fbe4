package deepmind_test

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"testing"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/pb/antelope"
	"roundtable/node/reader/internal/readertest"
	"roundtable/node/reader/internal/unpack"
)

// packed builds data in nodeos' binary format.
type packed []byte

func (p packed) u8(v uint8) packed    { return append(p, v) }
func (p packed) u32(v uint32) packed  { return binary.LittleEndian.AppendUint32(p, v) }
func (p packed) u64(v uint64) packed  { return binary.LittleEndian.AppendUint64(p, v) }
func (p packed) count(v int) packed   { return binary.AppendUvarint(p, uint64(v)) }
func (p packed) zeros(n int) packed   { return append(p, make([]byte, n)...) }
func (p packed) raw(v []byte) packed  { return append(p, v...) }
func (p packed) blob(v []byte) packed { return p.count(len(v)).raw(v) }
func (p packed) text(v string) packed { return p.blob([]byte(v)) }

func (p packed) name(text string) packed {
	name, ok := unpack.ParseName([]byte(text))
	if !ok {
		panic("not a name: " + text)
	}
	return p.u64(uint64(name))
}

// structDef is a struct of an ABI: its name, then the name and type of each field.
type structDef []string

// abiOf returns an ABI whose action "act", its result, and its table "rows" are all the first struct.
func abiOf(structs ...structDef) []byte {
	p := packed{}.text("eosio::abi/1.2").count(0).count(len(structs))
	for _, s := range structs {
		p = p.text(s[0]).text("").count(len(s) / 2)
		for _, word := range s[1:] {
			p = p.text(word)
		}
	}
	root := structs[0][0]
	p = p.count(1).name("act").text(root).text("")
	p = p.count(1).name("rows").text("i64").count(0).count(0).text(root)
	return p.zeros(4).count(1).name("act").text(root)
}

// abiWith returns an ABI that turns the byte 7 into {"key":7}.
func abiWith(key string) []byte { return abiOf(structDef{"s", key, "uint8"}) }

// action is an action trace. The zero values give a successful action with the data 7.
type action struct {
	account, name, receiver string
	data, result            []byte
	console                 string
	creator                 int
	sequence                uint64 // 0 counts on from the action before
	unfinished              bool   // it has no receipt
	failed                  bool   // it has an exception
}

var act = action{account: "app", name: "act"}

func setabi(account string, abi []byte) action {
	return action{account: "eosio", name: "setabi", data: packed{}.name(account).blob(abi)}
}

func (a action) pack(p packed) packed {
	if a.data == nil {
		a.data = []byte{7}
	}
	return p.name(a.account).name(a.name).count(1).name("alice").name("active").blob(a.data)
}

// The statuses of a receipt, in nodeos' order.
const (
	executed = iota
	softFail
	hardFail
	delayed
	expired
	noReceipt
)

// trace is a transaction trace.
type trace struct {
	status    uint8
	scheduled bool
	actions   []action
	failed    bool // it has an exception
	deferred  *trace
}

func packFailure(p packed, failed bool) packed {
	if !failed {
		return p.zeros(2)
	}
	return p.u8(1).u64(3050003).text("eosio_assert_message_exception").text("no").count(0).u8(1).u64(42)
}

// script writes the lines of a node.
type script struct {
	bytes.Buffer
	number   uint32 // of the open block
	fork     byte   // goes into the ids of new blocks
	lib      uint32
	ids      map[uint32]block.ID
	sequence uint64
}

func newScript() *script { return &script{ids: map[uint32]block.ID{}} }

// started returns the lines of a node that has started at block 9, where the account app has an ABI.
func started(abi []byte) *script {
	s := newScript()
	s.restart(9, abi)
	return s
}

func (s *script) line(format string, args ...any) { fmt.Fprintf(s, "DMLOG "+format+"\n", args...) }

func (s *script) restart(head uint32, abi []byte) {
	s.line("DEEP_MIND_VERSION spring 1 0")
	s.line("ABIDUMP START %d %d", head, s.sequence)
	if abi != nil {
		s.line("ABIDUMP ABI app %s", base64.StdEncoding.EncodeToString(abi))
	}
	s.line("ABIDUMP END")
}

func (s *script) start(number uint32) {
	s.number, s.sequence = number, 1000*uint64(number)
	s.line("START_BLOCK %d", number)
}

func (s *script) id(number uint32) block.ID {
	id := s.ids[number]
	binary.BigEndian.PutUint32(id[:], number)
	return id
}

func (s *script) accept() {
	s.ids[s.number] = block.ID{31: s.fork}
	parent := s.id(s.number - 1)
	signed := packed{}.u32(s.number).name("eosio").zeros(2).raw(parent[:]).zeros(64 + 4 + 2 + 66 + 2)
	s.line("ACCEPTED_BLOCK_V2 %s %d %d %x %x %x %x", s.id(s.number), s.number, s.lib, []byte(signed),
		make([]byte, 153), make([]byte, 9), make([]byte, 13))
}

// block writes a block with one successful transaction for each action.
func (s *script) block(number uint32, actions ...action) {
	s.start(number)
	for _, a := range actions {
		s.line("CREATION_OP ROOT 0")
		s.apply(trace{actions: []action{a}})
	}
	s.accept()
}

func (s *script) switchFork() {
	s.fork++
	s.line("SWITCH_FORK %s %s", s.id(s.number), s.id(s.number))
}

func (s *script) apply(t trace) {
	s.line("APPLIED_TRANSACTION %d %x", s.number, []byte(s.pack(nil, t)))
}

func (s *script) pack(p packed, t trace) packed {
	origin := packed{}.u8(t.status).zeros(31).u32(s.number).u32(s.number).u8(0)
	if p = p.raw(origin); t.status == noReceipt {
		p = p.u8(0)
	} else {
		p = p.u8(1).u8(t.status).u32(100).count(12)
	}
	if p = p.u64(55).u64(96); t.scheduled {
		p = p.u8(1)
	} else {
		p = p.u8(0)
	}
	p = p.count(len(t.actions))
	for i, a := range t.actions {
		if a.receiver == "" {
			a.receiver = a.account
		}
		if s.sequence++; a.sequence == 0 {
			a.sequence = s.sequence
		}
		if p = p.count(i + 1).count(a.creator).count(a.creator); a.unfinished {
			p = p.u8(0)
		} else {
			p = p.u8(1).name(a.receiver).zeros(32).u64(a.sequence).u64(1).count(1).name("alice").u64(2).count(3).count(4)
		}
		p = a.pack(p.name(a.receiver)).u8(0).u64(33).text(a.console).raw(origin).count(0)
		p = packFailure(p, a.failed).blob(a.result)
	}
	if p = p.u8(0); t.deferred == nil {
		p = p.u8(0)
	} else {
		p = s.pack(p.u8(1), *t.deferred)
	}
	return packFailure(p, t.failed)
}

// transactionOf returns a transaction with one action.
func transactionOf(a action) packed { return a.pack(packed{}.zeros(13).count(0).count(1)).count(0) }

func (s *script) deferredOp(kind string, index int, transaction []byte) {
	s.line("DTRX_OP %s %d app 5 alice 2024-01-01T00:00:00.000 2024-01-01T00:00:01.000 2024-01-01T00:10:01.000 %064x %x",
		kind, index, 1, transaction)
}

func (s *script) implicitOp(name string, a action) {
	s.line("TRX_OP CREATE %s %064x %x", name, 2, []byte(transactionOf(a).zeros(2)))
}

func (s *script) usage(owner string) {
	const average = `{"last_ordinal":1,"value_ex":2,"consumed":3}`
	s.line(`RLIMIT_OP ACCOUNT_USAGE UPD {"owner":%q,"net_usage":%s,"cpu_usage":%[2]s,"ram_usage":4}`, owner, average)
}

// decode returns the blocks of the script. It checks that Save and Load change none of them.
func (s *script) decode(t *testing.T) []*antelope.Block {
	t.Helper()
	blocks := readertest.Decode(t, s.Bytes())
	checkResumption(t, s.Bytes(), blocks)
	messages := make([]*antelope.Block, len(blocks))
	for i, b := range blocks {
		messages[i] = readertest.Message(t, b.Payload)
	}
	return messages
}

// traces returns the traces of the last block.
func (s *script) traces(t *testing.T) []*antelope.TransactionTrace {
	t.Helper()
	blocks := s.decode(t)
	return blocks[len(blocks)-1].UnfilteredTransactionTraces
}

// actionJSON returns the JSON of all actions named act.
func actionJSON(blocks ...*antelope.Block) (all []string) {
	for _, b := range blocks {
		for _, t := range b.UnfilteredTransactionTraces {
			for _, a := range t.ActionTraces {
				if a.Action.Name == "act" {
					all = append(all, a.Action.JsonData)
				}
			}
		}
	}
	return all
}
