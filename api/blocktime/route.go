package blocktime

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/semaphore"

	"roundtable/api"
	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/node/nodeapi"
)

const (
	// maxLookups limits concurrent lookups, because the node that answers them may be producing.
	maxLookups    = 2
	lookupTimeout = 8 * time.Second
)

// Node is a member's nodeos: a *nodeapi.Client.
type Node interface {
	Blocks
	Info(ctx context.Context) (nodeapi.Info, error)
}

// Extension returns the route GET /cluster/blocks. local is nil on a member without a node.
func Extension(self string, local Node, now func() time.Time) api.Extension {
	s := newService(self, local, now)
	handle := func(r *api.Request) (resp api.Response, err error) {
		r.Await(func() { resp.Body, err = s.lookUp(r.Context(), r.URL.Query()) })
		return resp, err
	}
	return api.Extension{Name: "blocks", Routes: []api.Route{
		{
			Method: http.MethodGet, Path: "/cluster/blocks", Role: wire.Read, Handle: handle,
			Query: []string{"at", "num", "estimate"},
		},
	}}
}

type service struct {
	self    string
	node    Node
	now     func() time.Time
	limiter *semaphore.Weighted
}

func newService(self string, local Node, now func() time.Time) *service {
	return &service{self: self, node: local, now: now, limiter: semaphore.NewWeighted(maxLookups)}
}

// lookupQuery is a lookup by block number or, if num is 0, by time.
type lookupQuery struct {
	num      uint32
	at       time.Time
	estimate bool // return an estimate for a future time
}

var timeLayouts = []string{
	time.RFC3339, "2006-01-02T15:04:05", "2006-01-02T15:04Z07:00", "2006-01-02T15:04", time.DateOnly,
}

func parseLookupQuery(query url.Values) (lookupQuery, error) {
	bad := func(hint, format string, args ...any) (lookupQuery, error) {
		return lookupQuery{}, &wire.Error{
			Status: http.StatusBadRequest, Code: wire.CodeBadInput, Message: fmt.Sprintf(format, args...), Hint: hint,
		}
	}
	if len(query["at"])+len(query["num"]) != 1 {
		return bad("for example: ?at=2026-01-02T15:04:05Z or ?num=123456", `give either "at" or "num", once`)
	}
	estimate, err := strconv.ParseBool(cmp.Or(query.Get("estimate"), "false"))
	if err != nil {
		return bad("for example: estimate=true", "estimate must be true or false")
	}
	if query.Has("num") {
		num, err := strconv.ParseUint(query.Get("num"), 10, 32)
		if err != nil || num == 0 {
			return bad("blocks are numbered from 1", "%.32q is not a block number", query.Get("num"))
		}
		return lookupQuery{num: uint32(num)}, nil
	}
	// Roundtable's own messages format times as "2026-01-02 15:04:05 UTC".
	text := strings.TrimSuffix(query.Get("at"), " UTC")
	if date := len(time.DateOnly); len(text) > date && text[date] == ' ' {
		text = text[:date] + "T" + text[date+1:]
	}
	for _, layout := range timeLayouts {
		if at, err := time.Parse(layout, text); err == nil {
			return lookupQuery{at: at, estimate: estimate}, nil
		}
	}
	return bad("for example: 2026-01-02T15:04:05Z or 2026-01-02; in a URL, write the + of an offset as %2B",
		"%.40q is not a time", query.Get("at"))
}

func (s *service) lookUp(ctx context.Context, query url.Values) (wire.BlockLookup, error) {
	q, err := parseLookupQuery(query)
	if err != nil {
		return wire.BlockLookup{}, err
	}
	if s.node == nil {
		return wire.BlockLookup{}, s.unavailable(errors.New("it is a witness, without a node"))
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	if err := s.limiter.Acquire(ctx, 1); err != nil {
		return wire.BlockLookup{}, s.unavailable(errors.New("it is busy with other lookups"))
	}
	defer s.limiter.Release(1)

	info, err := s.node.Info(ctx)
	if err != nil {
		return wire.BlockLookup{}, s.unavailable(err)
	}
	if num := s.estimate(q.at, info); q.estimate && num != 0 {
		return wire.BlockLookup{Estimate: num, At: wire.FormatTime(q.at), Member: s.self, Calls: 1}, nil
	}
	blocks := &countingBlocks{Blocks: s.node}
	found, err := q.find(ctx, blocks, info)
	if err != nil {
		return wire.BlockLookup{}, s.explain(q, info, err)
	}
	v := wire.BlockLookup{Block: view(found.Block, info), Member: s.self, Calls: 1 + blocks.calls}
	if q.num == 0 {
		v.At = wire.FormatTime(q.at)
	}
	if next := found.Next; next != nil {
		v.Gap = &wire.BlockGap{MissedSlots: uint64(slotOf(*next) - slotOf(found.Block) - 1), Next: view(*next, info)}
	}
	return v, nil
}

// estimate returns the block number at a future time, assuming no missed slots, and 0 for any other time.
func (s *service) estimate(at time.Time, info nodeapi.Info) uint32 {
	num := int64(info.HeadNum) + (at.UnixMilli()-info.HeadTime.UnixMilli())/chain.SlotMillis
	if !at.After(s.now()) || num <= int64(info.HeadNum) || num > math.MaxUint32 {
		return 0
	}
	return uint32(num)
}

func (q lookupQuery) find(ctx context.Context, blocks Blocks, info nodeapi.Info) (found Found, err error) {
	switch {
	case q.num > info.HeadNum:
		return found, errAfterHead
	case q.num == 0 && q.at.UnixMilli() >= chain.EpochMillis:
		return Search(ctx, blocks, info, chain.SlotAt(q.at.UnixMilli()))
	case q.num >= max(info.Earliest, 1):
		found.Block, err = fetch(ctx, blocks, q.num)
		return found, err
	}
	first, err := earliest(ctx, blocks, info)
	if err == nil {
		err = tooEarlyError{first}
	}
	return found, err
}

func (s *service) explain(q lookupQuery, info nodeapi.Info, err error) error {
	asked := fmt.Sprintf("block %d", q.num)
	if q.num == 0 {
		asked = wire.FormatTime(q.at)
	}
	e := &wire.Error{Status: http.StatusNotFound, Code: wire.CodeBlockNotYet}
	switch early, tooEarly := errors.AsType[tooEarlyError](err); {
	case tooEarly:
		e.Code = wire.CodeBlockTooEarly
		e.Hint = "a node that started from a snapshot, or prunes its log, lacks older blocks"
		e.Message = fmt.Sprintf("%s is before the earliest block on %s: block %d at %s",
			asked, s.self, early.earliest.Num, wire.FormatTime(early.earliest.Time.Time))
	case !errors.Is(err, errAfterHead):
		return s.unavailable(err)
	case q.at.After(s.now()):
		e.Message = asked + " is in the future"
		e.Hint = "a time without a zone is UTC"
		if num := s.estimate(q.at, info); num != 0 {
			e.Message += fmt.Sprintf(": the estimate is block %d, if the chain misses no slot", num)
			e.Hint = "to get the estimate as the result, add --estimate (API: estimate=true); " + e.Hint
		} else if q.at.After(s.now().AddDate(1, 0, 0)) {
			e.Message += ", beyond the highest block number"
		}
	default:
		e.Hint = "if that is not recent, the node is behind or the chain has stopped; see: roundtable status"
		e.Message = fmt.Sprintf("%s is after the newest block on %s: block %d at %s",
			asked, s.self, info.HeadNum, wire.FormatTime(info.HeadTime.Time))
	}
	return e
}

// unavailable returns a 503 error, so that the client tries the next member.
func (s *service) unavailable(cause error) error {
	return &wire.Error{
		Status: http.StatusServiceUnavailable, Code: wire.CodeBlockUnavailable,
		Message: fmt.Sprintf("%s cannot look up blocks: %v", s.self, cause),
		Hint:    "ask a member whose node is running; see: roundtable members",
	}
}

func view(b nodeapi.BlockInfo, info nodeapi.Info) wire.ChainBlock {
	return wire.ChainBlock{
		Num: b.Num, ID: b.ID, Time: wire.FormatTime(b.Time.Time), Slot: slotOf(b), Producer: b.Producer,
		Irreversible: b.Num <= info.LIBNum,
	}
}

type countingBlocks struct {
	Blocks
	calls int
}

func (c *countingBlocks) BlockInfo(ctx context.Context, num uint32) (nodeapi.BlockInfo, error) {
	c.calls++
	return c.Blocks.BlockInfo(ctx, num)
}
