package drill

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/internal/clock"
	"roundtable/node/nodeapi"
)

// exposure records the costs of an event other than missed slots.
type exposure struct {
	// NoStandbyMs is the time during which no member reported a fit standby.
	NoStandbyMs int64 `json:"no_standby_ms"`
	// VotesMissed counts the blocks that we did not vote on while other finalizers kept voting; nil if not measured.
	VotesMissed   *int `json:"votes_missed"`
	StatesRebuilt int  `json:"states_rebuilt"`
}

const exposurePollInterval = 250 * time.Millisecond

// watchExposure measures exposure until the returned function is called. That function returns nil for a baseline (a
// setup without Roundtable).
func (s *Sandbox) watchExposure(ctx context.Context) func() *exposure {
	if s.system != (roundtableSystem{}) {
		return func() *exposure { return nil }
	}
	ctx, stop := context.WithCancel(ctx)
	members := slices.Clone(s.Members)
	e := new(exposure)
	var states []stateFile
	for _, m := range members {
		states = append(states, stateFileOf(m))
	}
	var watching sync.WaitGroup
	watching.Go(func() { e.NoStandbyMs = s.timeWithoutStandby(ctx, members).Milliseconds() })
	if s.opts.Savanna && s.others != nil {
		watching.Go(func() { e.VotesMissed = s.countMissedVotes(ctx) })
	}
	return func() *exposure {
		stop()
		watching.Wait()
		for i, m := range members {
			if stateFileOf(m) != states[i] {
				e.StatesRebuilt++
			}
		}
		return e
	}
}

// stateFile identifies a node's state file. An inode number alone could be reused.
type stateFile struct {
	inode   uint64
	created unix.StatxTimestamp
}

func stateFileOf(m *Member) stateFile {
	var st unix.Statx_t
	path := filepath.Join(m.Home, "node", "data", "state", "shared_memory.bin")
	_ = unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_INO|unix.STATX_BTIME, &st) // a missing file counts as changed
	return stateFile{st.Ino, st.Btime}
}

func (s *Sandbox) timeWithoutStandby(ctx context.Context, members []*Member) (total time.Duration) {
	members = slices.Clone(members)
	seesStandby := func(m *Member) bool {
		ctx, cancel := context.WithTimeout(ctx, exposurePollInterval)
		defer cancel()
		o, err := s.overviewOf(ctx, m)
		return err == nil && slices.ContainsFunc(members, func(other *Member) bool {
			v, _ := o.member(other.ID)
			return v.Alive && v.Fit && other.ID != o.Holder() && o.Leader != ""
		})
	}
	for last := time.Now(); clock.Sleep(ctx, 2*exposurePollInterval) == nil; last = time.Now() {
		if i := slices.IndexFunc(members, seesStandby); i >= 0 {
			members[0], members[i] = members[i], members[0] // query this member first next time
		} else if ctx.Err() == nil {
			total += time.Since(last)
		}
	}
	return total
}

// countMissedVotes counts our missed votes, as seen by the other producers' node.
func (s *Sandbox) countMissedVotes(ctx context.Context) (count *int) {
	var own, counted uint32
	for clock.Sleep(ctx, exposurePollInterval) == nil {
		var f nodeapi.Finalizers
		if s.get(ctx, s.others.NodeHTTP()+"/v1/chain/get_finalizer_info", &f) != nil {
			continue
		}
		var newest uint32
		for _, v := range f.Votes {
			newest = max(newest, v.BlockNum)
			if v.Description == s.Producer {
				own = max(own, v.BlockNum)
			}
		}
		if count == nil && newest > 0 {
			count = new(int)
			counted = newest
		}
		if from := max(own, counted); newest > from+1 {
			*count += int(newest - 1 - from)
			counted = newest - 1
		}
	}
	return count
}

func (r Report) writeExposure(w io.Writer) {
	var sum exposure
	measured := 0
	voted := 0
	missed := 0
	for _, e := range r.Events {
		if x := e.Exposure; x != nil {
			measured++
			sum.NoStandbyMs += x.NoStandbyMs
			sum.StatesRebuilt += x.StatesRebuilt
			if x.VotesMissed != nil {
				voted++
				missed += *x.VotesMissed
			}
		}
	}
	votes := "not measured"
	if voted == measured {
		votes = fmt.Sprint(missed)
	}
	if measured > 0 {
		fmt.Fprintf(w, "%s: time without a fit standby: %.1f s; votes missed: %s; states rebuilt: %d\n",
			r.Scenario, float64(sum.NoStandbyMs)/1000, votes, sum.StatesRebuilt)
	}
}
