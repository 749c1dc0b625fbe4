package local

import "roundtable/node/nodelog"

// Tell passes an event to the node as if from its log.
func (n *Node) Tell(e nodelog.Event) { n.onEvent(e) }

// Waiting is the number of heads in the queue of identify.
func (n *Node) Waiting() int { return len(n.unapplied) }
