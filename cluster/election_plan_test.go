package cluster

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

func TestJudge(t *testing.T) {
	log := position{Term: 3, Index: 10}
	silent, hung := motion{Term: 3}, motion{Term: 3, HungAt: 10}
	agrees := stance{Agrees: true, Log: log}
	for name, c := range map[string]struct {
		change func(*elector)
		motion motion
		want   stance
	}{
		"the leader is silent":        {func(*elector) {}, silent, agrees},
		"the leader is heard":         {func(e *elector) { e.unheard = false }, silent, stance{}},
		"heard, with an empty log":    {func(e *elector) { e.unheard, e.log = false, position{} }, silent, stance{}},
		"heard, but its disk hangs":   {func(e *elector) { e.unheard = false }, hung, agrees},
		"its disk has written since":  {func(e *elector) { e.unheard, e.log.Index = false, 11 }, hung, stance{}},
		"a later term":                {func(e *elector) { e.term = 4 }, silent, stance{}},
		"an earlier term":             {func(e *elector) { e.term = 2 }, silent, stance{}},
		"no vote, or filling":         {func(e *elector) { e.votes = false }, silent, stance{}},
		"its own disk hangs":          {func(e *elector) { e.hangs = true }, silent, stance{}},
		"all disks may hang":          {func(e *elector) { e.proven = false }, hung, stance{}},
		"a silence needs no proof":    {func(e *elector) { e.proven = false }, silent, agrees},
		"it leads":                    {func(e *elector) { e.state = raft.Leader }, hung, stance{}},
		"it asks for pre-votes alone": {func(e *elector) { e.state = raft.Candidate }, silent, agrees},
	} {
		e := elector{term: 3, state: raft.Follower, log: log, votes: true, proven: true, unheard: true}
		c.change(&e)
		if got := e.judge(c.motion); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}

func TestCalled(t *testing.T) {
	for name, c := range map[string]struct {
		agrees bool
		stand  *position
		want   bool
	}{
		"only asked":                    {true, nil, false},
		"the same log":                  {true, &position{3, 10}, true},
		"its log is behind":             {true, &position{3, 11}, false},
		"its log is longer, but older":  {true, &position{4, 9}, false},
		"its log is shorter, but newer": {true, &position{2, 11}, true},
		"it does not agree":             {false, &position{3, 10}, false},
	} {
		if got := (stance{Agrees: c.agrees, Log: position{3, 10}}).called(motion{Stand: c.stand}); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestOutruns(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*elector, *stance)
		voters int
		want   bool
	}{
		"the candidate lacks an entry": {func(*elector, *stance) {}, 3, true},
		"of five it may win":           {func(*elector, *stance) {}, 5, false},
		"it has the entry":             {func(_ *elector, s *stance) { s.Log.Index = 11 }, 3, false},
		"it did not answer":            {func(_ *elector, s *stance) { *s = stance{} }, 3, false},
		"it has won":                   {func(e *elector, _ *stance) { e.log.Term = 4 }, 3, false},
		"its request has not come":     {func(e *elector, _ *stance) { e.term = 3 }, 3, false},
		"a later election":             {func(e *elector, _ *stance) { e.term = 5 }, 3, false},
		"the holder has no vote":       {func(e *elector, _ *stance) { e.votes = false }, 3, false},
		"the holder's disk hangs":      {func(e *elector, _ *stance) { e.hangs = true }, 3, false},
		"the holder is the candidate":  {func(e *elector, _ *stance) { e.state = raft.Candidate }, 3, false},
	} {
		e := elector{term: 4, state: raft.Follower, log: position{3, 11}, votes: true}
		s := stance{Agrees: true, Stood: true, Log: position{3, 10}}
		if c.change(&e, &s); e.outruns(s, 3, c.voters) != c.want {
			t.Errorf("%s: want %v", name, c.want)
		}
	}
}

func TestChooseCandidate(t *testing.T) {
	agrees := func(index uint64) stance { return stance{Agrees: true, Log: position{1, index}} }
	type stances = map[string]stance
	for name, c := range map[string]struct {
		voters  int
		stances stances // the holder is h
		want    string
	}{
		"the holder alone":            {3, stances{"h": agrees(5), "a": {}}, ""},
		"not the holder":              {3, stances{"h": agrees(5), "a": agrees(5)}, "a"},
		"whatever their order":        {3, stances{"h": agrees(5), "z": agrees(5)}, "z"},
		"only the holder can win":     {3, stances{"h": agrees(6), "a": agrees(5)}, "h"},
		"a holder without a vote":     {3, stances{"h": {}, "a": agrees(5), "b": agrees(6)}, "b"},
		"two of four":                 {4, stances{"h": agrees(5), "a": agrees(5), "b": {}}, ""},
		"two of five":                 {5, stances{"h": agrees(5), "a": agrees(5), "b": {}, "c": {}}, ""},
		"three of five: the best log": {5, stances{"h": agrees(5), "a": agrees(5), "b": agrees(6)}, "b"},
		"four of five: good enough":   {5, stances{"h": agrees(5), "a": agrees(5), "b": agrees(6), "c": agrees(4)}, "a"},
	} {
		if got := chooseCandidate(c.stances, c.voters, "h"); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestDecisive(t *testing.T) {
	for name, c := range map[string]struct {
		agrees        bool
		asked, voters int
		want          bool
	}{
		"three voters":               {true, 1, 3, true},
		"the holder has no vote":     {false, 1, 3, false},
		"two could stand at once":    {true, 2, 3, false},
		"one of four can be asked":   {true, 1, 4, false},
		"one of five can be asked":   {true, 1, 5, false},
		"three of five can be asked": {true, 3, 5, false},
	} {
		if got := decisive(stance{Agrees: c.agrees}, c.asked, c.voters); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestCanaryProves(t *testing.T) {
	now := time.Unix(1000, 0)
	for name, c := range map[string]struct {
		quick, bad time.Duration // ago; the limit is 10
		want       bool
	}{
		"just written":      {9, 20, true},
		"not lately":        {10, 1000, false},
		"back from a stall": {0, 19, false},
	} {
		if got := (canaryWrites{now.Add(-c.quick), now.Add(-c.bad)}).prove(now, 10); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestWarmthDue(t *testing.T) {
	at, stream := time.Unix(1000, 0), &forwardPeer{}
	last := warmth{link{"one", true, stream}, at}
	for name, c := range map[string]struct {
		link  link
		after time.Duration
		want  bool
	}{
		"nothing changed":   {last.link, warmEvery - 1, false},
		"long unused":       {last.link, warmEvery, true},
		"restarted":         {link{"two", true, stream}, 0, true},
		"the stream broke":  {link{"one", true, nil}, 0, true},
		"and was reopened":  {link{"one", true, &forwardPeer{}}, 0, true},
		"this member leads": {link{"one", false, stream}, 0, true},
	} {
		if got := last.due(c.link, at.Add(c.after)); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestNeedsStreams(t *testing.T) {
	a, b := server("a", raft.Voter), server("b", raft.Voter)
	holder, other := server("h", raft.Nonvoter), server("n", raft.Nonvoter)
	for pair, want := range map[[2]raft.Server]bool{
		{a, b}: true, {a, a}: false, {a, holder}: true, {holder, a}: true, {a, other}: false, {other, a}: false, {holder, other}: false,
	} {
		if got := needsStreams(pair[0], pair[1], "h"); got != want {
			t.Errorf("%s to %s: %v", pair[0].ID, pair[1].ID, got)
		}
	}
}
