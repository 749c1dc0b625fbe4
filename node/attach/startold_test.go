package attach

import (
	"testing"
	"time"

	"roundtable/node"
	"roundtable/node/attach/running"
)

// The record of an earlier release does not say that the node was resumed.
func TestAPausedNodeWithoutAChainAPIIsNotAwaitedInVain(t *testing.T) {
	steps := &Steps{System: &System{Proc: "/proc"}, Say: t.Logf, Now: time.Now}
	c := &oldNodeStart{move: steps.newMove(&Record{}, "detach")}
	n := &running.Node{Settings: []node.Setting{{Key: "pause-on-startup", Value: "true"}}}
	_, err := c.awaitLoggedBlock(t.Context(), n)
	wantRefusal(t, "no API to resume it", err, "starts paused")
}
