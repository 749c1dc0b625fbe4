package nodebackup

import (
	"cmp"
	"crypto/sha256"
	"fmt"

	"roundtable/durable"
	"roundtable/internal/lib/textlimit"
	"roundtable/logkey"
)

// To reset a testnet, an operator deletes the node's data and replaces its genesis. The node must not then fall back to
// the old chain's snapshots.

// genesisRecordFile, in the journal folder, stores the SHA-256 of the genesis that the node last started with.
const genesisRecordFile = "genesis.sha256"

// genesisSums returns the checksums of the configured and the recorded genesis, or "" if unknown.
func (v survey) genesisSums() (configured, recorded string) {
	if text, err := textlimit.ReadFile(cmp.Or(v.bootstrap.Genesis, v.oneOffArgs.path(optGenesis))); err == nil {
		configured = fmt.Sprintf("%x", sha256.Sum256(text))
	}
	record, _ := textlimit.ReadFile(v.paths.Journal(genesisRecordFile)) // missing until the node has started once
	return configured, string(record)
}

func (v survey) genesisReplaced() bool {
	configured, recorded := v.genesisSums()
	return configured != "" && recorded != "" && configured != recorded
}

// recordGenesis records the genesis of a node that has started. A replacement genesis is recorded only after it has
// been passed to nodeos.
func (s *starter) recordGenesis() {
	v, _ := s.survey() // the logs do not matter
	swap, _ := s.data.Unsettled()
	passed := swap.Genesis != "" || v.bootstrap.Genesis == "" && swap.Snapshot == ""
	configured, recorded := v.genesisSums()
	if configured == "" || configured == recorded || recorded != "" && !passed {
		return
	}
	if err := durable.Write(s.paths.Journal(genesisRecordFile), []byte(configured)); err != nil {
		s.log.Warn("cannot record the node's genesis", logkey.Err, err)
	}
}
