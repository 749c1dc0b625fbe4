package drill

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	"roundtable/chain"
)

var (
	// The 16 digits are characters 8 to 23 of the block's id.
	producedBlock = regexp.MustCompile(`^Produced block ([0-9a-f]{16})\.\.\. #(\d+) @ (\S+) signed by \S+ \[trxs: .*\]$`)

	// The groups are the time and the message.
	producedInStderr = regexp.MustCompile(`^(?:<\d>)?info +([\dT:.-]{23}) \S+ +\S+:\d+ +\S.*? +\] (Produced block .*)$`)
	producedInLog    = regexp.MustCompile(`^time=(\S+) level=DEBUG msg="(Produced block [^"]*)`)
)

// ReadProduced returns the "Produced block" lines from nodeos' stderr or from a manager's debug log. Digest stays
// empty, and ID has 16 digits. A truncated last line is ignored; any other malformed line is an error, because it could
// hide a slot that was signed twice.
//
// Deprecated: nodeos logs a block after signing it, so killing nodeos can lose the line. Use ReadLedgers.
func ReadProduced(node string, files ...string) ([]Signature, error) {
	var all []Signature
	for _, name := range files {
		list, err := readProducedFile(node, name)
		if err != nil {
			return nil, fmt.Errorf("drill: log of %s: %w", node, err)
		}
		all = append(all, list...)
	}
	return all, nil
}

func readProducedFile(node, name string) ([]Signature, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var list []Signature
	var broken error
	lines := bufio.NewScanner(f)
	lines.Buffer(nil, 4<<20)
	for n := 1; lines.Scan(); n++ {
		if broken != nil {
			return nil, broken // it was not the last line
		}
		at, message, ok := producedMessage(lines.Text())
		if !ok {
			continue
		}
		s, err := parseProduced(message)
		if err != nil {
			broken = fmt.Errorf("%s, line %d: %w", name, n, err)
			continue
		}
		s.Node = node
		s.SignedAt = at
		list = append(list, s)
	}
	return list, lines.Err()
}

// producedMessage returns the time and the message of a line about a produced block, even if it is truncated.
func producedMessage(line string) (at, message string, ok bool) {
	if m := producedInStderr.FindStringSubmatch(line); m != nil {
		return m[1] + "Z", m[2], true
	}
	if m := producedInLog.FindStringSubmatch(line); m != nil {
		return m[1], m[2], true
	}
	var record struct{ Time, Msg string }
	ok = json.Unmarshal([]byte(line), &record) == nil && strings.HasPrefix(record.Msg, "Produced block ")
	return record.Time, record.Msg, ok
}

func parseProduced(message string) (Signature, error) {
	m := producedBlock.FindStringSubmatch(message)
	if m == nil {
		return Signature{}, fmt.Errorf("%q does not identify a block", message)
	}
	num, err := strconv.ParseUint(m[2], 10, 32)
	if err != nil {
		return Signature{}, fmt.Errorf("block number: %w", err)
	}
	at, err := time.Parse("2006-01-02T15:04:05.000", m[3])
	if err != nil {
		return Signature{}, fmt.Errorf("block time: %w", err)
	}
	return Signature{Slot: uint64(chain.SlotAt(at.UnixMilli())), Num: uint32(num), ID: m[1]}, nil
}
