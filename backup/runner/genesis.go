package runner

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"roundtable/internal/durable"
	"roundtable/internal/logkey"
	"roundtable/internal/textfile"
)

// To reset a testnet, an operator deletes the node's data and replaces its genesis. The node must not then fall back to
// the old chain's snapshots.

// The records of the genesis that the node last started with, in the journal folder.
const (
	genesisRecordFile  = "genesis.sha256"  // the SHA-256 of the file; earlier releases know nothing else
	genesisContentFile = "genesis.content" // that checksum, a space, and the one of its content
)

// genesisSum identifies a genesis. An empty field is unknown.
type genesisSum struct {
	file    string
	content string // the same whatever the file's encoding, line endings and white space
}

func sumOfGenesis(file []byte) genesisSum {
	sum := genesisSum{file: fmt.Sprintf("%x", sha256.Sum256(file))}
	text, err := textfile.Decode(file)
	var content bytes.Buffer
	if err == nil && json.Compact(&content, text) == nil {
		sum.content = fmt.Sprintf("%x", sha256.Sum256(content.Bytes()))
	}
	return sum
}

// replaces reports whether both genesis files are known, and differ by more than how they were saved.
func (g genesisSum) replaces(earlier genesisSum) bool {
	sameContent := g.content != "" && g.content == earlier.content
	return g.file != "" && earlier.file != "" && g.file != earlier.file && !sameContent
}

// genesisSums returns the checksums of the configured and the recorded genesis.
func (v survey) genesisSums() (configured, recorded genesisSum) {
	if text, err := textfile.ReadBytes(cmp.Or(v.bootstrap.Genesis, v.oneOffArgs.path(optGenesis))); err == nil {
		configured = sumOfGenesis(text)
	}
	file, _ := textfile.ReadBytes(v.paths.Journal(genesisRecordFile)) // missing until the node has started once
	recorded.file = string(file)
	both, _ := textfile.ReadBytes(v.paths.Journal(genesisContentFile)) // missing or outdated after an earlier release
	if content, current := strings.CutPrefix(string(both), recorded.file+" "); current {
		recorded.content = content
	}
	return configured, recorded
}

func (v survey) genesisReplaced() bool {
	configured, recorded := v.genesisSums()
	return configured.replaces(recorded)
}

// recordGenesis records the genesis of a node that has started. A replacement genesis is recorded only after it has
// been passed to nodeos.
func (s *starter) recordGenesis() {
	v, _ := s.survey() // the logs do not matter
	swap, _ := s.data.Unsettled()
	passed := swap.Genesis != "" || (v.bootstrap.Genesis == "" && swap.Snapshot == "")
	configured, recorded := v.genesisSums()
	waiting := configured.replaces(recorded) && !passed
	if configured.file == "" || configured == recorded || waiting {
		return
	}
	if err := errors.Join(
		durable.Write(s.paths.Journal(genesisRecordFile), []byte(configured.file)),
		durable.Write(s.paths.Journal(genesisContentFile), []byte(configured.file+" "+configured.content)),
	); err != nil {
		s.log.Warn("cannot record the node's genesis", logkey.Err, err)
	}
}
