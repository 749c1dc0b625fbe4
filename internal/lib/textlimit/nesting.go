package textlimit

import (
	"fmt"

	"github.com/pelletier/go-toml/v2"
	"github.com/pelletier/go-toml/v2/unstable"
)

// MaxNesting is the maximum depth of a TOML value. Each part of a dotted key or heading counts, and so does each list.
const MaxNesting = 128

// ErrTooDeep means that a TOML document exceeds MaxNesting.
var ErrTooDeep = fmt.Errorf("it is nested more than %d levels deep", MaxNesting)

// UnmarshalTOML calls CheckTOML, then toml.Unmarshal.
func UnmarshalTOML(text []byte, v any) error {
	if err := CheckTOML(text); err != nil {
		return err
	}
	return toml.Unmarshal(text, v)
}

// CheckTOML returns ErrTooDeep or nil, and leaves syntax errors to the decoder. Decoding takes memory quadratic in the
// depth.
func CheckTOML(text []byte) error {
	var p unstable.Parser
	p.Reset(text)
	for section := 0; p.NextExpression(); {
		e := p.Expression()
		depth := depthOf(e)
		if e.Kind == unstable.KeyValue {
			depth += section
		} else {
			section = depth
		}
		if depth > MaxNesting {
			return ErrTooDeep
		}
	}
	return nil
}

func depthOf(n *unstable.Node) int {
	own := 0
	inner := 0
	if n.Kind == unstable.Array {
		own = 1
	}
	for children := n.Children(); children.Next(); {
		if child := children.Node(); child.Kind == unstable.Key {
			own++
		} else {
			inner = max(inner, depthOf(child))
		}
	}
	return own + inner
}
