package nodeapi

import (
	"encoding/binary"

	"roundtable/chain/k1"
)

// Packer appends values in the chain's binary form. An invalid name records an error, after which the data is
// meaningless. The zero value is ready for use.
type Packer struct {
	data []byte
	err  error
}

// Bytes returns the packed data, or the first error.
func (p *Packer) Bytes() ([]byte, error) { return p.data, p.err }

// Uint8 appends a byte.
func (p *Packer) Uint8(v uint8) { p.data = append(p.data, v) }

// Uint16 appends two bytes.
func (p *Packer) Uint16(v uint16) { p.data = binary.LittleEndian.AppendUint16(p.data, v) }

// Uint32 appends four bytes.
func (p *Packer) Uint32(v uint32) { p.data = binary.LittleEndian.AppendUint32(p.data, v) }

// Uint64 appends eight bytes.
func (p *Packer) Uint64(v uint64) { p.data = binary.LittleEndian.AppendUint64(p.data, v) }

// Len appends a list's length prefix (varuint32).
func (p *Packer) Len(n int) { p.data = binary.AppendUvarint(p.data, uint64(n)) }

// Raw appends bytes unchanged, for values of fixed size such as keys and digests.
func (p *Packer) Raw(b []byte) { p.data = append(p.data, b...) }

// Blob appends bytes preceded by their length.
func (p *Packer) Blob(b []byte) {
	p.Len(len(b))
	p.Raw(b)
}

// String appends a string preceded by its length.
func (p *Packer) String(s string) { p.Blob([]byte(s)) }

// Key appends a public key.
func (p *Packer) Key(key k1.PublicKey) {
	p.Len(0) // K1 is key type 0
	p.Raw(key.Bytes())
}

// Name appends a name.
func (p *Packer) Name(n Name) {
	v, err := n.Value()
	if p.err == nil {
		p.err = err
	}
	p.Uint64(v)
}
