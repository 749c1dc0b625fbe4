package mutation_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// The guards: those of the lease (docs/design/lease.md), of the group (docs/design/cluster.md), of rolling operations (docs/design/operations.md), and
// of operations on backups (docs/design/backups.md).
const (
	rangeCheck   = "range check"
	epochCheck   = "epoch check"
	highestSlot  = "highest-slot record"
	recordFirst  = "record before sign [S4]"
	drainInside  = "drain inside the handler [S8]"
	finality     = "finality of a proposed release [S1]"
	incarnation  = "incarnation check [S2, S3]"
	packetTrust  = "packet trust of the slot line [S5]"
	lastBlock    = "wait for the source's last block [L2]"
	pausedAlways = "pause without a lease [L1]"
	leaderGrace  = "the leader's grace [L13]"
	reachBound   = "the bound on extensions [L6]"
	oneGroup     = "one group"
	lostLog      = "no vote without the log"
	neverHolder  = "no node of a holder is stopped"
	neverBehind  = "a node that is behind never wins"
	oneAtATime   = "one that disturbs at a time"
	wayBack      = "the way back of what fails"
	wholeOnly    = "done is only what was stored"
	keptStays    = "what is kept is not removed"
	firesOnce    = "a plan fires once"
	allRead      = "nothing is written that a member cannot read"
	toldOnce     = "what happened counts once"
)

var guards = []string{rangeCheck, epochCheck, highestSlot, recordFirst, drainInside, finality, incarnation, packetTrust, lastBlock, pausedAlways, leaderGrace, reachBound, oneGroup, lostLog, neverHolder, oneAtATime, wayBack, wholeOnly, keptStays, firesOnce, allRead, toldOnce}

// mutant removes one guard in one layer.
type mutant struct {
	name  string // describes the change, for people
	guard string
	file  string   // relative to the module
	edits []string // old text, new text, old text, new text...: each old one must occur in the file exactly once
	pkg   string   // package of the tests, relative to the module
	by    []string // its tests; each of them must fail
	world string   // the effect on a cluster without the guard
}

// registered has the mutants that other files add with register.
var registered []mutant

// register adds mutants and their guards to the table. A file calls it as `var _ = register(mutant{...}, ...)`.
func register(list ...mutant) bool {
	for _, m := range list {
		if !slices.Contains(guards, m.guard) {
			guards = append(guards, m.guard)
		}
	}
	registered = append(registered, list...)
	return true
}

// mutants returns all of them, by guard.
func mutants() []mutant {
	all := slices.Concat(registered, leaseMutants, gateMutants, controlMutants, groupMutants, rollingMutants, backupMutants, taskMutants, vaultMutants, historyMutants)
	slices.SortStableFunc(all, func(a, b mutant) int { return slices.Index(guards, a.guard) - slices.Index(guards, b.guard) })
	return all
}

// text returns the file with the edits applied.
func (m mutant) text() (string, error) {
	b, err := os.ReadFile(filepath.Join(root, m.file))
	if err != nil {
		return "", err
	}
	text := string(b)
	for i := 0; i+1 < len(m.edits); i += 2 {
		if n := strings.Count(text, m.edits[i]); n != 1 {
			return "", fmt.Errorf("%s: %s holds %d times %q, must be once: did the guard move? update the table", m.name, m.file, n, m.edits[i])
		}
		text = strings.Replace(text, m.edits[i], m.edits[i+1], 1)
	}
	if len(m.edits) == 0 || len(m.edits)%2 != 0 {
		return "", fmt.Errorf("%s: %d texts are no edits", m.name, len(m.edits))
	}
	return text, nil
}
