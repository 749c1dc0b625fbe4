package tomlfile

import (
	"fmt"

	"github.com/pelletier/go-toml/v2/unstable"
)

// MaxNesting is the maximum depth of a TOML value, since decoding takes memory quadratic in the depth. Each part of a
// dotted key or heading counts, and so does each list.
const MaxNesting = 128

// ErrTooDeep means that a TOML document exceeds MaxNesting.
var ErrTooDeep = fmt.Errorf("it is nested more than %d levels deep", MaxNesting)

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
