package standin

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"time"

	"roundtable/chain"
)

// signedTransaction is a transaction in the form that clients send, nodes relay and blocks store.
type signedTransaction struct {
	Signatures []string `json:"signatures"`
	Packed     string   `json:"packed_trx"`
}

// transaction is an unpacked signedTransaction.
type transaction struct {
	signed    signedTransaction
	packed    []byte
	id        Hash
	expires   time.Time
	refNum    uint16
	refPrefix uint32
	actions   []action
}

type action struct {
	account, name string
	auth          []permissionLevel
	data          []byte
}

var errPacked = errors.New("the packed transaction is truncated")

func (s signedTransaction) unpack() (transaction, error) {
	packed, err := hex.DecodeString(s.Packed)
	if err != nil {
		return transaction{}, err
	}
	t := transaction{signed: s, packed: packed, id: sha256.Sum256(packed)}
	r := unpacker{rest: packed}
	t.expires = time.Unix(int64(binary.LittleEndian.Uint32(r.take(4))), 0)
	t.refNum, t.refPrefix = binary.LittleEndian.Uint16(r.take(2)), binary.LittleEndian.Uint32(r.take(4))
	r.length() // net usage
	r.take(1)  // CPU time
	r.length() // delay
	if r.length() != 0 {
		return t, errors.New("context-free actions are not imitated")
	}
	for left := r.length(); left > 0 && r.err == nil; left-- {
		a := action{account: r.name(), name: r.name()}
		for levels := r.length(); levels > 0 && r.err == nil; levels-- {
			a.auth = append(a.auth, permissionLevel{r.name(), r.name()})
		}
		a.data = r.take(r.length())
		t.actions = append(t.actions, a)
	}
	return t, r.err
}

// unpacker reads the chain's binary form. After an error it returns zeros.
type unpacker struct {
	rest []byte
	err  error
}

func (r *unpacker) take(n uint64) []byte {
	if r.err != nil || n > uint64(len(r.rest)) {
		r.err = errPacked
		return make([]byte, 8)
	}
	part := r.rest[:n]
	r.rest = r.rest[n:]
	return part
}

func (r *unpacker) length() uint64 {
	v, n := binary.Uvarint(r.rest)
	r.take(uint64(max(n, 1)))
	return v
}

func (r *unpacker) uint64() uint64 { return binary.LittleEndian.Uint64(r.take(8)) }

// name is the inverse of nameValue.
func (r *unpacker) name() string { return string(chain.AppendName(nil, r.uint64())) }
