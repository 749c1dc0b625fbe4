package serving

import (
	"fmt"
	"strings"
)

// ChainDigits is how many digits of the chain id a member's report contains.
const ChainDigits = 16

// OnChain returns true unless a node is known to be on a chain other than id. reported is the node's chain id, or a
// prefix of it. Either may be "" for unknown. Only ChainDigits are compared, so that a member comes to the same
// conclusion about its own node as the others do, even if the rest of id was mistyped.
func OnChain(id, reported string) bool {
	digits := reported[:min(len(reported), ChainDigits)]
	return id == "" || strings.HasPrefix(id, digits)
}

// OtherChain is the reason why a node that fails OnChain does not serve.
func OtherChain(id, reported string) string {
	return fmt.Sprintf("its node is on another chain: %.16s..., the cluster's is %.16s...", reported, id)
}
