package nodebackup

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"roundtable/internal/textlimit"
	"roundtable/logkey"
)

// To reset a test net, an operator deletes the node's data and replaces its genesis. The node must not return to the
// old chain's snapshots then, so the boot record also lists the content of each genesis that it has had.

const genesisMarkPrefix = "genesis with SHA-256 "

// genesisMark identifies the configured genesis; "" if there is none, or it cannot be read.
func (v survey) genesisMark() string {
	text, err := textlimit.ReadFile(cmp.Or(v.bootstrap.Genesis, v.once.path(optGenesis)))
	if err != nil {
		return ""
	}
	return fmt.Sprintf("%s%x", genesisMarkPrefix, sha256.Sum256(text))
}

// genesisReplaced reports whether the node has had a genesis before, but never the configured one.
func (v survey) genesisReplaced() bool {
	mark, isMark := v.genesisMark(), func(label string) bool { return strings.HasPrefix(label, genesisMarkPrefix) }
	return mark != "" && slices.ContainsFunc(v.applied.Applied, isMark) && !slices.Contains(v.applied.Applied, mark)
}

// noteGenesis records the genesis of a node that has come up. A replaced one counts only once nodeos was given it.
func (s *starter) noteGenesis() {
	v, _ := s.survey() // the logs do not matter
	swap, _ := s.data.Unsettled()
	given := swap.Genesis != "" || v.bootstrap.Genesis == "" && swap.Snapshot == ""
	if mark := v.genesisMark(); mark != "" && (given || !v.genesisReplaced()) {
		if err := s.bootApplied(mark); err != nil {
			s.log.Warn("cannot record the node's genesis", logkey.Err, err)
		}
	}
}
