package observe

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"roundtable/chain"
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
	p := ProducerReport{Name: name, Verdict: NotProducing, WindowAt: time.UnixMilli(first.UnixMilli()).UTC()}
	for ; p.Signed < chain.WindowSlots; num++ {
		b, err := api.BlockInfo(ctx, num)
		switch {
		case err != nil:
			return ProducerReport{}, err
		case b.Block().Slot > first.WindowLast() && p.Signed == 0:
			return p, checkScheduleAround(ctx, api, schedule, b)
		case b.Block().Slot > first.WindowLast():
			return p, nil
		case b.Producer != name:
			return ProducerReport{}, errNewSchedule
		}
		p.Signed++
		p.Verdict = MissingSlots
	}
	p.Verdict = Producing
	return p, nil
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
