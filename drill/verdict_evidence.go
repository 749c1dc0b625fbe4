package drill

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"roundtable/drill/checker"
	"roundtable/drill/replay"
	"roundtable/internal/clock"
)

// evidence is the checker's input, apart from the ledgers (each node's record of what it signed) and the raft logs.
type evidence struct {
	first, last uint64         // the slots to count
	chain       []ChainBlock   // from the node with the highest head, without the genesis block
	chains      [][]ChainBlock // one per node; some may hold only the last blocks
	shutdownAt  time.Time      // start of the shutdown, which causes handoffs
	hasRaftLogs bool           // every manager has exited, so the raft logs can be read
}

// check runs the checker on the slots from first to last. finish closes the sandbox before the ledgers and the raft
// logs are read. If finish is nil, the sandbox keeps running and the raft logs are not checked.
func (d *drill) check(ctx context.Context, r *Report, first, last uint64, finish func() error) error {
	// The last slots' blocks must have reached the node whose chain is read.
	if err := clock.Sleep(ctx, time.Second+2*d.opts.Latency); err != nil {
		return err
	}
	e := evidence{first: first, last: last, hasRaftLogs: finish != nil && d.system == (roundtableSystem{})}
	var chainErr error
	if e.chain, chainErr = d.Chain(ctx, d.firstBlock()); chainErr == nil {
		e.chains, chainErr = d.chains(ctx, e.chain, e.hasRaftLogs && r.Unrecovered == 0)
	}
	e.shutdownAt = time.Now()
	if finish != nil {
		chainErr = errors.Join(chainErr, finish())
		r.Failures = append(r.Failures, d.takeCrashes()...)
	}
	return d.count(r, e, chainErr)
}

// count fills in the report. If the chain could not be read (chainErr), it counts only double signatures.
// An error is also a failure in the report, so that slots that were never counted do not pass.
func (d *drill) count(r *Report, e evidence, chainErr error) (err error) {
	defer func() {
		if err != nil {
			r.Failures = append(r.Failures, err.Error())
		}
	}()
	// Double signatures are counted first, so that no later error can hide them.
	all, err := d.signatures()
	if err != nil {
		return errors.Join(err, chainErr)
	}
	var members []string
	for _, m := range d.Members {
		members = append(members, m.ID)
	}
	signers := members
	if d.outside != nil { // the outside node was a member for part of the drill
		members = append(members, d.outside.ID)
		signers = append(slices.Clone(members), outsideNodeName)
	}
	ledger := slices.DeleteFunc(all, func(s Signature) bool { return !slices.Contains(signers, s.Node) })
	if n := len(all) - len(ledger); n > 0 {
		r.Failures = append(r.Failures, fmt.Sprintf("%d ledger lines belong to no member's node", n))
	}
	r.Doubles = Doubles(ledger)
	r.Doubled = len(r.Doubles)
	if chainErr != nil {
		return chainErr
	}
	checker.Identify(ledger, e.chain)
	if d.traffic != nil && d.traffic.accepted.Load() == 0 {
		r.Failures = append(r.Failures,
			"no node accepted a transaction: double production cannot be detected on an idle chain")
	}
	var replayed replay.Result
	if e.hasRaftLogs {
		if replayed, err = d.Replay(); err != nil {
			r.Failures = append(r.Failures, err.Error())
			e.hasRaftLogs = false
		}
	}
	if err := Linked(e.chain); err != nil {
		r.Failures = append(r.Failures, err.Error())
	}
	mine := []string{d.Producer}
	for _, b := range Unsigned(e.chain, mine, ledger) {
		r.Failures = append(r.Failures, fmt.Sprintf("block %d in slot %d of %s is in no ledger", b.Num, b.Slot, b.Producer))
	}
	r.Forks = len(Forks(e.chains))
	due, missed := Missed(e.chain, d.Schedule(), mine, e.first, e.last)
	r.SlotsDue, r.due = due, checker.Due(d.Schedule(), mine, e.first, e.last)
	r.recordLeadTimes(ledger, e.first, e.last)
	r.tally(missed, Lost(e.chain, ledger), ledger)
	if e.hasRaftLogs {
		r.checkEpochs(replayed, ledger, members, e.shutdownAt)
		if d.hasGaps() {
			planned := slices.DeleteFunc(slices.Clone(replayed.Epochs), func(s replay.Epoch) bool {
				return s.At.After(e.shutdownAt) || (d.faultsInWindow && eventAt(r.Events, slotAt(s.At)) != nil)
			})
			r.Failures = append(r.Failures, d.handoffsInWindow(planned)...)
		}
	}
	for i := range r.Events {
		event := &r.Events[i]
		event.Members = members
		t := timeline(*event, ledger, e.chain, replayed.Epochs, event.FirstSlot-min(4, event.FirstSlot), event.LastSlot)
		event.Timeline = &t
	}
	return nil
}

// checkEpochs compares the ledger with the raft logs. It checks that only the holder signed, that no two epochs share a
// slot, and that the holder changed only when the drill did something.
func (r *Report) checkEpochs(replayed replay.Result, ledger []Signature, members []string, closing time.Time) {
	r.Epochs = replayed.Epochs
	if replayed.Base > 0 {
		r.Failures = append(r.Failures,
			fmt.Sprintf("the raft logs begin at entry %d: earlier entries cannot be checked", replayed.Base+1))
	}
	r.Outside = Outside(ledger, members, replayed)
	for _, p := range Overlapping(replayed.Epochs) {
		r.Failures = append(r.Failures, fmt.Sprintf("epoch %d of %s (slots %d to %d) and epoch %d of %s (slots %d to %d) overlap",
			p[0].Epoch, p[0].Holder, p[0].First, p[0].Last, p[1].Epoch, p[1].Holder, p[1].First, p[1].Last))
	}
	if len(r.Events) == 0 {
		return
	}
	busy := []Interval{{From: closing}} // a holder that is shutting down hands off
	for _, e := range r.Events {
		to := e.RecoveredAt
		if e.Harmless {
			to = e.At // preparing the event may have caused a handoff
		}
		busy = append(busy, Interval{From: e.PreparedAt, To: to})
	}
	r.falseFailoverEpochs = FalseFailovers(replayed.Epochs, r.Events[0].PreparedAt, busy)
	r.FalseFailovers = len(r.falseFailoverEpochs)
	r.CostlyFailovers = len(costlyFailovers(r.falseFailoverEpochs, r.MissedSlots))
}

// Replay replays the members' raft logs. All managers must have exited.
func (s *Sandbox) Replay() (replay.Result, error) {
	dirs := make([]string, len(s.voters()))
	for i, m := range s.voters() {
		dirs[i] = filepath.Join(m.Home, "raft")
	}
	return replay.Logs(dirs)
}

func (d *drill) signatures() ([]Signature, error) {
	for _, m := range d.Members {
		if _, err := os.Stat(filepath.Join(m.Home, ledgerFile)); err != nil {
			return nil, fmt.Errorf("drill: the ledger of %s is missing: %w", m.ID, err)
		}
	}
	list, err := ReadLedgers(d.Ledgers())
	if err != nil || d.outside == nil {
		return list, err
	}
	signed, err := d.outside.signedBlocks(d.Producer)
	return append(list, signed...), err
}
