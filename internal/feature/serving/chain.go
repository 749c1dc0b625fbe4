package serving

import (
	"fmt"
	"strings"
)

// OnChain returns true unless a node is known to be on a chain other than id. reported is the node's chain id, or a
// prefix of it. Either may be "" for unknown.
func OnChain(id, reported string) bool { return id == "" || strings.HasPrefix(id, reported) }

// OtherChain is the reason why a node that fails OnChain does not serve.
func OtherChain(id, reported string) string {
	return fmt.Sprintf("its node is on another chain: %.16s..., the cluster's is %.16s...", reported, id)
}
