package observe

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/chain"
	"roundtable/node/nodeapi"
)

const (
	producers              = 21
	round                  = producers * chain.WindowSlots
	firstWindow chain.Slot = 1000 * round // of bp0
)

type fakeAPI struct {
	blocks   []nodeapi.BlockInfo
	schedule nodeapi.Schedules
	allowed  int // requests for blocks
}

// newAPI returns a chain up to a slot. It lacks the first slots of window, and all blocks of bp7.
func newAPI(head chain.Slot, missed int) *fakeAPI {
	f := &fakeAPI{allowed: 21}
	for i := range producers {
		f.schedule.Active.Producers = append(f.schedule.Active.Producers, nodeapi.Producer{Name: fmt.Sprint("bp", i)})
	}
	for s := firstWindow - round; s <= head; s++ {
		if owner := s.Owner(producers); owner != 7 && (s < firstWindow || s >= firstWindow+chain.Slot(missed)) {
			f.blocks = append(f.blocks, nodeapi.BlockInfo{
				Num: uint32(len(f.blocks) + 1), Producer: fmt.Sprint("bp", owner), Time: nodeapi.Time{Time: timeOf(s)},
			})
		}
	}
	return f
}

func timeOf(s chain.Slot) time.Time { return time.UnixMilli(s.UnixMilli()).UTC() }

func (f *fakeAPI) Info(context.Context) (nodeapi.Info, error) {
	head := f.blocks[len(f.blocks)-1]
	return nodeapi.Info{HeadNum: head.Num, HeadTime: head.Time}, nil
}

func (f *fakeAPI) Schedule(context.Context) (nodeapi.Schedules, error) { return f.schedule, nil }

func (f *fakeAPI) BlockInfo(_ context.Context, num uint32) (nodeapi.BlockInfo, error) {
	if f.allowed--; f.allowed < 0 {
		return nodeapi.BlockInfo{}, errors.New("too many requests")
	}
	return f.blocks[num-1], nil
}

func TestTheLastWindowIsFoundAtEverySlotOfARound(t *testing.T) {
	for missed, verdict := range map[int]ChainVerdict{0: Producing, 1: MissingSlots, 11: MissingSlots, 12: NotProducing} {
		for later := range chain.Slot(round) {
			head := firstWindow + chain.WindowSlots + graceSlots + later
			r, err := AskChain(t.Context(), newAPI(head, missed), []string{"bp0", "standby"}, timeOf(head))
			want := ProducerReport{"bp0", verdict, timeOf(firstWindow), chain.WindowSlots - missed}
			if err != nil || r.Producers[0] != want || r.Producers[1].Verdict != NotScheduled {
				t.Fatalf("%d slots later: %v, %v; want %v", later, r, err, want)
			}
		}
	}
}

func TestDoubtIsNoVerdict(t *testing.T) {
	const head = firstWindow + 200
	for want, spoil := range map[string]func(*fakeAPI){
		"it is behind":      func(f *fakeAPI) { f.blocks = f.blocks[:len(f.blocks)-70] },
		"no head":           func(f *fakeAPI) { f.blocks = []nodeapi.BlockInfo{{}} },
		"no schedule":       func(f *fakeAPI) { f.schedule = nodeapi.Schedules{} },
		"too many requests": func(f *fakeAPI) { f.allowed = 12 },
		"has changed":       func(f *fakeAPI) { p := f.schedule.Active.Producers; p[0], p[1] = p[1], p[0] },
		"schedule has changed": func(f *fakeAPI) { // it puts bp0 into the empty window of bp7
			p := f.schedule.Active.Producers
			f.schedule.Active.Producers = slices.Concat(p[producers-7:], p[:producers-7])
		},
	} {
		f := newAPI(head, 0)
		spoil(f)
		if r, err := AskChain(t.Context(), f, []string{"bp0"}, timeOf(head)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, %v; want %q", r, err, want)
		}
	}
}

// limitedAPI answers one request for a block per second.
type limitedAPI struct {
	*fakeAPI
	answered time.Time
}

func (l *limitedAPI) BlockInfo(ctx context.Context, num uint32) (nodeapi.BlockInfo, error) {
	if time.Since(l.answered) < time.Second {
		return nodeapi.BlockInfo{}, &nodeapi.APIError{Status: http.StatusTooManyRequests}
	}
	l.answered = time.Now()
	return l.fakeAPI.BlockInfo(ctx, num)
}

func TestARateLimitOnlyDelaysTheVerdict(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const head = firstWindow + 200
		r, err := AskChain(t.Context(), &limitedAPI{fakeAPI: newAPI(head, 0)}, []string{"bp0"}, timeOf(head))
		if err != nil || r.Producers[0].Verdict != Producing {
			t.Errorf("got %v and error %v, want that bp0 is producing", r, err)
		}
	})
}
