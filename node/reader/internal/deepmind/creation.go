package deepmind

import (
	"errors"
	"slices"

	"roundtable/node/reader/internal/pb/field"
	"roundtable/node/reader/internal/unpack"
)

type creationKind uint8

const (
	createRoot creationKind = iota
	createNotification
	createContextFree
	createInline
)

var errCreations = errors.New("the CREATION_OP lines do not match the actions: lines were lost or repeated. " +
	"nodeos repeats them when it interrupts a transaction for a compiled contract; set eos-vm-oc-enable = none")

// creation is a top-level action of the transaction, or an action created by another.
type creation struct {
	kind    creationKind
	creator uint32 // the creator's index in execution order; a root holds its own index

	// Set by creationTree.
	executionIndex uint32
	children       span // indexes into the list of creations
}

// readCreation parses the fields "kind action".
func readCreation(w *wordReader) (c creation) {
	switch kind := w.next("kind of creation"); string(kind) {
	case "ROOT":
		c.kind = createRoot
	case "NOTIFY":
		c.kind = createNotification
	case "CFA_INLINE":
		c.kind = createContextFree
	case "INLINE":
		c.kind = createInline
	default:
		w.unknown("kind of creation", kind)
	}
	c.creator = w.uint32("action index")
	return c
}

// creationTree determines which action created which, by simulating nodeos' execution order. It uses stacks instead of
// recursion, because the input controls the depth.
type creationTree struct {
	nodes    []creation
	next     int    // the first node whose creator has not been executed
	executed uint32 // the number of actions so far

	waiting, notified []int
	walk              []walkStep
}

type walkStep struct{ node, parent int }

// write writes the tree as fields of a trace: depth first, with children in the order of their creation.
func (t *creationTree) write(out *unpack.Writer, creations []creation) error {
	t.nodes = creations
	t.next = 0
	t.executed = 0
	for t.next < len(t.nodes) {
		root := t.next
		if t.nodes[root].kind != createRoot || t.nodes[root].creator != t.executed {
			return errCreations
		}
		t.next++
		for t.waiting = append(t.waiting[:0], root); len(t.waiting) > 0; {
			t.executeNext()
		}
		t.writeRoot(out, root)
	}
	return nil
}

// executeNext executes the action on top of the stack and all its notifications. The actions they create run next,
// context-free ones first.
func (t *creationTree) executeNext() {
	top := len(t.waiting) - 1
	first := t.next
	t.notified = append(t.notified[:0], t.waiting[top])
	t.waiting = t.waiting[:top]
	for i := 0; i < len(t.notified); i++ {
		node := &t.nodes[t.notified[i]]
		node.executionIndex = t.executed
		node.children.from = t.next
		for ; t.next < len(t.nodes) && t.nodes[t.next].creator == t.executed; t.next++ {
			if t.nodes[t.next].kind == createRoot {
				break
			}
			if t.nodes[t.next].kind == createNotification {
				t.notified = append(t.notified, t.next)
			}
		}
		node.children.to = t.next
		t.executed++
	}
	for _, kind := range [...]creationKind{createInline, createContextFree} {
		for i, child := range slices.Backward(t.nodes[first:t.next]) {
			if child.kind == kind {
				t.waiting = append(t.waiting, first+i)
			}
		}
	}
}

func (t *creationTree) writeRoot(out *unpack.Writer, root int) {
	// Every node before root already has one entry in the output.
	position := root
	for t.walk = append(t.walk[:0], walkStep{root, -1}); len(t.walk) > 0; position++ {
		step := t.walk[len(t.walk)-1]
		t.walk = t.walk[:len(t.walk)-1]
		node := &t.nodes[step.node]
		start := out.Begin(field.TransactionTrace_CreationTree)
		out.Int(field.CreationFlatNode_CreatorActionIndex, int64(step.parent))
		out.Uint(field.CreationFlatNode_ExecutionActionIndex, uint64(node.executionIndex))
		out.End(start)
		for child := node.children.to - 1; child >= node.children.from; child-- {
			t.walk = append(t.walk, walkStep{child, position})
		}
	}
}
