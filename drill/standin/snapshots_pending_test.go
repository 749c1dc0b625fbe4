package standin

import (
	"errors"
	"os"
	"testing"
)

func TestRequestsForOneBlockShareASnapshot(t *testing.T) {
	head := &node{id: Hash{1}, num: 5}
	n := &Node{log: &logger{}, chain: &controller{head: head}, dirs: folders{snapshots: t.TempDir()}}
	if err := os.WriteFile(n.snapshotPath(head.id, ".pending-"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	var outcomes []error
	answer := func(_ *node, err error) { outcomes = append(outcomes, err) }
	s := &snapshots{node: n, pending: []*pendingSnapshot{{head, []snapshotCallback{answer}}}}

	s.create(answer)
	if s.resolvePending(&node{num: 4}); len(outcomes) != 0 {
		t.Fatalf("got %v while the block is reversible, want no answer", outcomes)
	}
	s.resolvePending(head)
	s.create(answer)
	exists := errSnapshotExists(n.snapshotPath(head.id, ""))
	if len(outcomes) != 3 || outcomes[0] != nil || outcomes[1] != nil || !errors.Is(outcomes[2], exists) {
		t.Errorf("got %v, want two successes and then %q", outcomes, exists)
	}
}
