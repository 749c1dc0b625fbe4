package observe

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/production"
	"roundtable/internal/textutil"
	"roundtable/node/nodeapi"
)

// Without a manager or a node, only a third-party chain API can tell whether a producer signed its last window. Such an
// API may be distant and rate-limited, so this file asks it with few requests.

const (
	maxChainHeadAge = 30 * time.Second // each absent producer leaves a gap of 6 s
	graceSlots      = 4                // wait after a window for late blocks and short forks
)

// ChainAPI is the part of nodeapi.Client that public APIs serve.
type ChainAPI interface {
	Info(ctx context.Context) (nodeapi.Info, error)
	Schedule(ctx context.Context) (nodeapi.Schedules, error)
	BlockInfo(ctx context.Context, num uint32) (nodeapi.BlockInfo, error)
}

// ChainVerdict is what the chain says about a producer.
type ChainVerdict string

// The possible verdicts.
const (
	Producing    ChainVerdict = "producing"
	MissingSlots ChainVerdict = "missing slots"
	NotProducing ChainVerdict = "not producing"
	NotScheduled ChainVerdict = "not in the schedule"
)

// ChainReport holds the verdicts obtained from one API.
type ChainReport struct {
	ChainID   string           `json:"chain_id"`
	Head      uint32           `json:"head"`
	Producers []ProducerReport `json:"producers"`
}

// ProducerReport is the result of checking an account's last finished window.
type ProducerReport struct {
	Name     string       `json:"name"`
	Verdict  ChainVerdict `json:"verdict"`
	WindowAt time.Time    `json:"window_at,omitzero"`
	Signed   int          `json:"signed"`
}

// String returns the verdict and its evidence.
func (p ProducerReport) String() string {
	text := fmt.Sprintf("%s is %s", p.Name, p.Verdict)
	if p.Verdict == NotScheduled {
		return text
	}
	return fmt.Sprintf("%s: the chain has %d of %d blocks of its last window, at %s",
		text, p.Signed, chain.WindowSlots, chain.Clock(p.WindowAt.UnixMilli()))
}

// AskChain returns a verdict for each producer. An error means that the answer is unknown.
func AskChain(ctx context.Context, api ChainAPI, producers []string, now time.Time) (ChainReport, error) {
	api = retryingAPI{api}
	info, err := api.Info(ctx)
	if err != nil {
		return ChainReport{}, err
	}
	if info.HeadNum == 0 {
		return ChainReport{}, errors.New("the API reports no head block")
	}
	if age := now.Sub(info.HeadTime.Time); age > maxChainHeadAge {
		return ChainReport{}, fmt.Errorf("the API's newest block is %s old: it is behind, or the chain has halted",
			textutil.FormatDuration(age))
	}
	schedules, err := api.Schedule(ctx)
	if err != nil {
		return ChainReport{}, err
	}
	schedule := schedules.Active.Names()
	if len(schedule) == 0 {
		return ChainReport{}, errors.New("the API reports no schedule")
	}
	r := ChainReport{ChainID: info.ChainID, Head: info.HeadNum}
	for _, name := range producers {
		p, err := checkLastWindow(ctx, api, info.Head(), schedule, name)
		if err != nil {
			return ChainReport{}, err
		}
		r.Producers = append(r.Producers, p)
	}
	return r, nil
}

func checkLastWindow(ctx context.Context, api ChainAPI, head chain.Block, schedule []string, name string) (ProducerReport, error) {
	if !slices.Contains(schedule, name) {
		return ProducerReport{Name: name, Verdict: NotScheduled}, nil
	}
	first := (head.Slot - graceSlots).WindowFirst() - chain.WindowSlots
	for schedule[first.Owner(len(schedule))] != name {
		first -= chain.WindowSlots
	}
	num, err := firstBlockFrom(ctx, api, head, first)
	if err != nil {
		return ProducerReport{}, err
	}
	marks := bytes.Repeat([]byte{production.Missed}, chain.WindowSlots)
	signed := 0
	for ; signed < chain.WindowSlots; num++ {
		b, err := api.BlockInfo(ctx, num)
		if err != nil {
			return ProducerReport{}, err
		}
		slot := b.Block().Slot
		if slot > first.WindowLast() {
			if signed == 0 {
				err = checkScheduleAround(ctx, api, schedule, b)
			}
			return reportOf(production.Window{Account: name, First: first, Slots: string(marks)}, head), err
		}
		if b.Producer != name || slot < first {
			return ProducerReport{}, errNewSchedule
		}
		marks[slot-first] = production.Signed
		signed++
	}
	return reportOf(production.Window{Account: name, First: first, Slots: string(marks)}, head), nil
}

// reportOf puts the verdict on a finished window into the words of this command.
func reportOf(w production.Window, head chain.Block) ProducerReport {
	p := ProducerReport{
		Name: w.Account, Verdict: Producing, WindowAt: time.UnixMilli(w.First.UnixMilli()).UTC(), Signed: window(w).Signed,
	}
	switch a := production.Judge(production.Marks{w}, []string{w.Account}, true, head.Slot); {
	case a.Verdict == wire.VerdictOut:
		p.Verdict = NotProducing
	case a.LastMissed != 0:
		p.Verdict = MissingSlots
	}
	return p
}

var errNewSchedule = errors.New("the schedule has changed within the last round")

// checkScheduleAround returns an error unless the blocks on both sides of an empty window fit a schedule. Otherwise the
// window may have been another producer's. next is the first block after the window.
func checkScheduleAround(ctx context.Context, api ChainAPI, schedule []string, next nodeapi.BlockInfo) error {
	previous, err := api.BlockInfo(ctx, next.Num-1)
	if err != nil {
		return err
	}
	for _, b := range []nodeapi.BlockInfo{previous, next} {
		if b.Producer != schedule[b.Block().Slot.Owner(len(schedule))] {
			return errNewSchedule
		}
	}
	return nil
}

// firstBlockFrom returns the number of the first block in or after a slot, which must not be later than the head
// block's slot.
func firstBlockFrom(ctx context.Context, api ChainAPI, head chain.Block, slot chain.Slot) (uint32, error) {
	// a slot has at most one block
	low := head.Num - min(uint32(head.Slot-slot), head.Num-1)
	high := head.Num
	for low < high {
		middle := low + (high-low)/2
		b, err := api.BlockInfo(ctx, middle)
		switch {
		case err != nil:
			return 0, err
		case b.Block().Slot < slot:
			low = middle + 1
		default:
			high = middle
		}
	}
	return low, nil
}
