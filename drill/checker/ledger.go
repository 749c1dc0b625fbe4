package checker

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strings"
)

// Signature is one line of a node's ledger: a block that the node signed, recorded before any other node received it.
// The stand-in writes its own ledger. For a real nodeos the gate writes it, and knows the block's ID only on a chain
// with instant finality.
type Signature struct {
	Slot      uint64 `json:"slot"`
	Num       uint32 `json:"num"`
	ID        string `json:"id"`
	Digest    string `json:"digest"`
	Node      string `json:"node"`
	SignedAt  string `json:"signed_at"`
	Signature string `json:"signature,omitempty"`
}

// Identify fills in missing IDs from the chain's block with the same signature. For a block that is not in the chain,
// it uses the digest.
func Identify(ledger []Signature, chain []ChainBlock) {
	ids := map[string]string{}
	for _, b := range chain {
		ids[b.Signature] = b.ID
	}
	for i := range ledger {
		if s := &ledger[i]; s.ID == "" {
			s.ID = cmp.Or(ids[s.Signature], s.Digest)
		}
	}
}

// ReadLedgers reads every ledger that matches the pattern. It ignores a last line that was truncated when the writer
// was killed; any other malformed line is an error.
func ReadLedgers(pattern string) ([]Signature, error) {
	files, err := filepath.Glob(pattern)
	if err != nil {
		return nil, fmt.Errorf("drill: ledgers: %w", err)
	}
	if len(files) == 0 {
		return nil, fmt.Errorf("drill: no ledger matches %s: %w", pattern, fs.ErrNotExist)
	}
	var all []Signature
	for _, name := range files {
		list, err := readLedger(name)
		if err != nil {
			return nil, err
		}
		all = append(all, list...)
	}
	return all, nil
}

func readLedger(name string) ([]Signature, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, fmt.Errorf("drill: ledger: %w", err)
	}
	defer f.Close()
	var list []Signature
	var broken error
	lines := bufio.NewScanner(f)
	for n := 1; lines.Scan(); n++ {
		if broken != nil {
			return nil, broken // it was not the last line
		}
		var s Signature
		if err := json.Unmarshal(lines.Bytes(), &s); err != nil {
			broken = fmt.Errorf("drill: ledger %s, line %d: %w", name, n, err)
			continue
		}
		list = append(list, s)
	}
	return list, lines.Err()
}

// Double is a slot that was signed twice: by two nodes, or as two different blocks.
type Double struct {
	Slot       uint64      `json:"slot"`
	Signatures []Signature `json:"signatures"`
}

// Doubles finds the slots that were signed twice. If one node signs the same digest again, that counts once, because
// nodeos may repeat a request. Signatures from two nodes always count twice: on an idle chain both build the same
// block, but a single transaction could have made them differ. The block's ID is used if the digest is unknown.
func Doubles(ledger []Signature) []Double {
	type key struct{ node, digest string }
	bySlot := map[uint64]map[key]Signature{}
	for _, s := range ledger {
		if bySlot[s.Slot] == nil {
			bySlot[s.Slot] = map[key]Signature{}
		}
		k := key{s.Node, cmp.Or(s.Digest, ShortID(s.ID))}
		if _, seen := bySlot[s.Slot][k]; !seen {
			bySlot[s.Slot][k] = s // the first time it was signed
		}
	}
	var doubles []Double
	for slot, signed := range bySlot {
		if len(signed) < 2 {
			continue
		}
		d := Double{Slot: slot}
		for _, s := range signed {
			d.Signatures = append(d.Signatures, s)
		}
		slices.SortFunc(d.Signatures, func(a, b Signature) int {
			return cmp.Or(strings.Compare(a.SignedAt, b.SignedAt), strings.Compare(a.Node, b.Node),
				strings.Compare(a.Digest, b.Digest))
		})
		doubles = append(doubles, d)
	}
	sort.Slice(doubles, func(i, j int) bool { return doubles[i].Slot < doubles[j].Slot })
	return doubles
}
