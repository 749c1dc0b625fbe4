package standin

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
)

// tracer is a source of deep-mind lines: the node's own chain, or a recording.
type tracer interface {
	// start returns what nodeos prints when it starts at a head block.
	start(head uint32) ([]byte, error)
	// block returns the deep-mind lines for a block that is being applied.
	block(n *node, parent *Block) ([]byte, error)
	// switchFork returns what nodeos prints before it leaves a branch.
	switchFork(from, to Hash) []byte
}

// deepMind prints the deep-mind trace. A nil *deepMind prints nothing. Main thread only, except the tear field.
type deepMind struct {
	log    *logger
	tracer tracer
	tear   atomic.Bool // kill the process in the middle of the next block
}

func (n *Node) initDeepMind() error {
	if !n.opts.flag("deep-mind") {
		return nil
	}
	for i, name := range []string{"api-accept-transactions", "p2p-accept-transactions"} {
		if n.opts.flag(name) {
			return configError(name+" must be set to false in order to enable deep-mind logging.", "", chainSite(1033+3*i))
		}
	}
	d := &deepMind{log: n.log, tracer: chainTracer{n.chain}}
	if path := n.opts.get("sim-deep-mind"); path != "" {
		r, err := openRecording(path)
		if err != nil {
			return configError(err.Error(), "", chainSite(1039))
		}
		d.tracer = r
	}
	n.chain.deepMindOut = d
	return nil
}

func (d *deepMind) start(head uint32) {
	if d != nil {
		d.print(d.tracer.start(head))
	}
}

func (d *deepMind) switchFork(from, to Hash) {
	if d != nil {
		d.print(d.tracer.switchFork(from, to), nil)
	}
}

func (d *deepMind) block(n, parent *node) {
	if d == nil {
		return
	}
	lines, err := d.tracer.block(n, parent.block)
	if len(lines) > 0 && d.tear.Load() {
		torn := bytes.TrimRight(lines[:len(lines)/2], "\n")
		d.print(torn, nil)
		kill()
	}
	d.print(lines, err)
}

// print writes each line with a separate call, as nodeos does, so that a process tailing the log can see incomplete
// blocks.
func (d *deepMind) print(lines []byte, err error) {
	if err != nil {
		d.log.raw("sim-deep-mind: " + err.Error() + "\n")
	}
	for line := range bytes.Lines(lines) {
		d.log.dmlog.write(line)
	}
}

// tearDeepMind serves /sim/tear.
func (n *Node) tearDeepMind([]byte) response {
	if n.chain.deepMindOut == nil {
		return failure(400, "Invalid Request", 0, "sim", "deep-mind is off")
	}
	n.chain.deepMindOut.tear.Store(true)
	return ok200(resultOK)
}

// appendABIDump appends the ABIDUMP lines that follow the version line. sequence is the last action's sequence number.
func appendABIDump(out []byte, head uint32, sequence uint64, abis map[string][]byte) []byte {
	out = fmt.Appendf(out, "DMLOG ABIDUMP START %d %d\n", head, sequence)
	for _, account := range slices.Sorted(maps.Keys(abis)) {
		if abi := abis[account]; len(abi) > 0 {
			out = fmt.Appendf(out, "DMLOG ABIDUMP ABI %s %s\n", account, base64.StdEncoding.EncodeToString(abi))
		}
	}
	return append(out, "DMLOG ABIDUMP END\n"...)
}
