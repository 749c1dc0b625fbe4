package standin

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
)

// recording plays back a file of deep-mind lines. For block N of the simulated chain, it prints the lines up to the
// recording's (N-1)th accepted block, regardless of that block's number. It tracks the recorded ABIs, so that it can
// dump them after a restart.
type recording struct {
	in     *bufio.Reader // its file stays open until the process ends
	played uint32        // accepted blocks that have been read
	ended  bool

	version string         // the last version line
	head    uint32         // block number of the last accepted block or ABI dump
	history []recordedStep // since the last ABI dump, excluding abandoned forks
}

// recordedStep holds the changes made by an ABI dump or a transaction.
type recordedStep struct {
	block    uint32
	sequence uint64 // global sequence number of its last action
	abis     map[string][]byte
}

func openRecording(path string) (*recording, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("sim-deep-mind: %w", err)
	}
	in := bufio.NewReader(f)
	if magic, _ := in.Peek(2); bytes.Equal(magic, []byte{0x1f, 0x8b}) {
		unzipped, err := gzip.NewReader(in)
		if err != nil {
			return nil, errors.Join(fmt.Errorf("sim-deep-mind: %s: %w", path, err), f.Close())
		}
		in = bufio.NewReader(unzipped)
	}
	return &recording{in: in}, nil
}

// start skips the lines up to head. At genesis it prints nothing, because the recording's own startup lines are printed
// with its first block.
func (r *recording) start(head uint32) ([]byte, error) {
	if _, err := r.readTo(head, false); head < 2 || r.version == "" {
		return nil, err
	}
	abis := map[string][]byte{}
	sequence := uint64(0)
	for _, step := range r.history {
		if step.block <= r.head {
			sequence = step.sequence
			maps.Copy(abis, step.abis)
		}
	}
	return appendABIDump([]byte(r.version), r.head, sequence, abis), nil
}

// block prints nothing for a height that was already played, so forks of the simulated chain are not visible.
func (r *recording) block(n *node, _ *Block) ([]byte, error) { return r.readTo(n.num, true) }

func (*recording) switchFork(_, _ Hash) []byte { return nil }

// readTo reads the lines up to a block of the simulated chain, and returns them if keep is set. It reports the end of
// the file as an error, but only once.
func (r *recording) readTo(num uint32, keep bool) (lines []byte, err error) {
	for !r.ended && r.played+1 < num {
		line, err := r.in.ReadString('\n')
		if keep {
			lines = append(lines, line...)
		}
		if err != nil {
			r.ended = true
			if errors.Is(err, io.EOF) {
				err = fmt.Errorf("the recording ends after %d blocks", r.played)
			}
			return lines, err
		}
		r.track(line)
	}
	return lines, nil
}

// track updates the state needed for a later ABI dump. It ignores malformed lines, since tests may include them on
// purpose.
func (r *recording) track(line string) {
	words := append(strings.SplitN(strings.TrimSpace(line), " ", 5), "", "", "", "")
	if words[0] != "DMLOG" {
		return
	}
	switch kind, args := words[1], words[2:]; {
	case kind == "DEEP_MIND_VERSION":
		r.version = line
	case kind == "ABIDUMP" && args[0] == "START":
		sequence, _ := strconv.ParseUint(args[2], 10, 64)
		r.head = blockNumber(args[1])
		r.history = []recordedStep{{sequence: sequence, abis: map[string][]byte{}}}
	case kind == "ABIDUMP" && args[0] == "ABI" && len(r.history) > 0:
		r.history[0].abis[args[1]], _ = base64.RawStdEncoding.DecodeString(strings.TrimRight(args[2], "="))
	case kind == "START_BLOCK":
		num := blockNumber(args[0])
		r.history = slices.DeleteFunc(r.history, func(s recordedStep) bool { return s.block >= num })
	case kind == "APPLIED_TRANSACTION":
		trace, _ := hex.DecodeString(args[1])
		if step, ok := readTrace(trace); ok {
			r.record(step)
		}
	case kind == "ACCEPTED_BLOCK":
		r.played, r.head = r.played+1, blockNumber(args[0])
	case kind == "ACCEPTED_BLOCK_V2":
		r.played, r.head = r.played+1, blockNumber(args[1])
	}
}

// record adds a transaction to the history, merging it into the block's last step unless it changes an ABI.
func (r *recording) record(step recordedStep) {
	if last := len(r.history) - 1; last > 0 && r.history[last].block == step.block && step.abis == nil {
		r.history[last].sequence = step.sequence
		return
	}
	r.history = append(r.history, step)
}

func blockNumber(text string) uint32 {
	n, _ := strconv.ParseUint(text, 10, 32)
	return uint32(n)
}

// readTrace parses a transaction trace. It returns false if the transaction had no effect.
func readTrace(trace []byte) (step recordedStep, ok bool) {
	const executed, softFail = 0, 1
	r := unpacker{rest: trace}
	step.block = r.skipBlockRef()
	if !r.present() {
		return step, false
	}
	if status := r.take(1)[0]; status != executed && status != softFail {
		return step, false
	}
	r.take(4)  // CPU time
	r.length() // net usage
	r.take(8 + 8 + 1)
	for left := r.length(); left > 0 && r.err == nil; left-- {
		run := r.actionTrace()
		step.sequence = max(step.sequence, run.sequence)
		if run.receiver == "eosio" && run.account == "eosio" && run.name == "setabi" {
			data := unpacker{rest: run.data}
			if step.abis == nil {
				step.abis = map[string][]byte{}
			}
			account := data.name()
			step.abis[account] = data.take(data.length())
		}
	}
	return step, r.err == nil && step.sequence > 0
}

// actionTrace reads the trace of an action that has not failed.
func (r *unpacker) actionTrace() (run execution) {
	for range 3 {
		r.length() // ordinals
	}
	if r.present() { // the receipt
		r.take(8 + 32)
		run.sequence = r.uint64()
		r.take(8)
		r.take(16 * r.length())
		r.length()
		r.length()
	}
	run.receiver = r.name()
	run.account = r.name()
	run.name = r.name()
	r.take(16 * r.length()) // authorization
	run.data = r.take(r.length())
	r.take(1 + 8)
	r.take(r.length()) // console
	r.skipBlockRef()
	r.take(16 * r.length()) // RAM deltas
	if r.present() {
		r.err = errors.New("the action has failed")
	}
	if r.present() {
		r.take(8) // error code
	}
	r.take(r.length()) // return value
	return run
}

// skipBlockRef skips what blockTrace.packBlockRef wrote, and returns the block number.
func (r *unpacker) skipBlockRef() uint32 {
	r.take(32)
	num := uint32(r.uint64()) // the upper half is the block's time
	if r.present() {
		r.take(32)
	}
	return num
}

// present reads the flag of an optional value.
func (r *unpacker) present() bool { return r.take(1)[0] != 0 }
