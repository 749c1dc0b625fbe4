package serving

import (
	"fmt"
	"strings"
)

// OnChain reports whether nothing shows that a node is on another chain than this one. reported is the id of the node's
// chain, or its first digits. Either may be "" for unknown.
func OnChain(id, reported string) bool { return id == "" || strings.HasPrefix(id, reported) }

// OtherChain is the reason why a node that fails OnChain does not serve.
func OtherChain(id, reported string) string {
	return fmt.Sprintf("its node is on another chain: %.16s..., the cluster's is %.16s...", reported, id)
}
