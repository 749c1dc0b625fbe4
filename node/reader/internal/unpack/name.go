package unpack

import "roundtable/chain/abi"

const nameSize = 8

// Name is the name of an account, action, table or permission.
type Name uint64

// ParseName parses a name and reports whether it is valid.
func ParseName(text []byte) (Name, bool) {
	v, ok := abi.ParseName(string(text))
	return Name(v), ok
}

// Append appends the name's text.
func (n Name) Append(dst []byte) []byte { return abi.AppendName(dst, uint64(n)) }

// String returns the name's text.
func (n Name) String() string { return string(n.Append(nil)) }

// Write writes the name's text as field f.
func (n Name) Write(w *Writer, f Field) {
	if n != 0 {
		start := w.Begin(f)
		w.Buf = n.Append(w.Buf)
		w.End(start)
	}
}
