package deepmind

import (
	"bytes"
	"encoding/base64"
	"strings"

	"roundtable/node/reader/internal/block"
)

const (
	// genesisLine is the first line of a node that starts from the genesis state.
	genesisLine = "RLIMIT_OP CONFIG INS "
	// maxGenesisSize is far above the 5 KB that nodeos prints.
	maxGenesisSize = 1 << 20
)

// versions are the supported version strings, without the minor number. Early Leap 3 builds print "mandel" or no name.
var versions = []string{"spring 1 ", "leap 13 ", "mandel 13 ", "13 "}

// genesis holds the operations that create the system accounts. They belong to the first trace of block 2. They are
// kept as lines until that block is irreversible, because it can be started more than once.
type genesis struct {
	recording bool
	lines     []byte
}

func (g *genesis) record(w *wordReader, line []byte) {
	if len(g.lines)+len(line) > maxGenesisSize {
		w.failf("too many operations before the first block: the input must begin with nodeos' startup lines")
		return
	}
	g.lines = append(append(g.lines, line...), '\n')
}

// replay adds the operations to a block that has just been started.
func (g *genesis) replay(b *openBlock) error {
	for line := range bytes.Lines(g.lines) {
		w := wordReader{rest: bytes.TrimSuffix(line, []byte("\n"))}
		if kind := w.next("kind"); !b.readOperation(kind, &w) {
			w.unknown("operation", kind)
		}
		if !w.end() {
			return w.err
		}
	}
	b.limits.Reset() // Firehose keeps only the limit operations that belong to a trace
	return nil
}

// dump holds all the ABIs, as nodeos prints them at startup.
type dump struct {
	head      uint32
	contracts contracts
}

func (d *Decoder) readVersion(w *wordReader) {
	version := w.last("version")
	if !supported(string(version)) {
		w.failf("version %.40q is not supported: use Leap 3 to 5 (leap 13 0) or Spring 1.x (spring 1 0), "+
			"or a newer Roundtable", version)
		return
	}
	d.discardBlock()
	d.sawVersion = true
	d.dump = nil
}

func supported(version string) bool {
	for _, known := range versions {
		if minor, ok := strings.CutPrefix(version, known); ok && minor != "" && strings.Trim(minor, "0123456789") == "" {
			return true
		}
	}
	return false
}

func (d *Decoder) readDump(w *wordReader) {
	step := w.next("step")
	switch {
	case !d.sawVersion:
		w.failf("%w", errNoVersion)
	case string(step) == "START":
		d.discardBlock()
		d.dump = &dump{head: w.uint32("block number"), contracts: contracts{}}
		w.uint64("global sequence")
	case d.dump == nil:
		w.failf("no preceding ABIDUMP START line: lines were lost")
	case string(step) == "ABI":
		account := w.parseName("account", w.next("account"))
		// Some versions of nodeos add an extra padding character.
		raw, err := base64.RawStdEncoding.AppendDecode(nil, bytes.TrimRight(w.last("ABI"), "="))
		w.check("ABI", err)
		d.dump.contracts.set(account, newContract(raw))
	case string(step) == "END":
		d.abis.restart(d.dump, d.head)
		d.head = d.dump.head
		d.headID = block.ID{}
		d.dump = nil
	default:
		w.unknown("step", step)
	}
}
