package cluster

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

func TestJudge(t *testing.T) {
	log := position{Term: 3, Index: 10}
	silent, hung := motion{Term: 3}, motion{Term: 3, HungAt: 10}
	agrees := motionReply{Agrees: true, Log: log}
	for name, c := range map[string]struct {
		change func(*voterState)
		motion motion
		want   motionReply
	}{
		"the leader is silent":        {func(*voterState) {}, silent, agrees},
		"the leader is heard":         {func(e *voterState) { e.leaderSilent = false }, silent, motionReply{}},
		"heard, with an empty log":    {func(e *voterState) { e.leaderSilent, e.log = false, position{} }, silent, motionReply{}},
		"heard, but its disk hangs":   {func(e *voterState) { e.leaderSilent = false }, hung, agrees},
		"its disk has written since":  {func(e *voterState) { e.leaderSilent, e.log.Index = false, 11 }, hung, motionReply{}},
		"a later term":                {func(e *voterState) { e.term = 4 }, silent, motionReply{}},
		"an earlier term":             {func(e *voterState) { e.term = 2 }, silent, motionReply{}},
		"no vote, or filling":         {func(e *voterState) { e.votes = false }, silent, motionReply{}},
		"its own disk hangs":          {func(e *voterState) { e.diskHung = true }, silent, motionReply{}},
		"all disks may hang":          {func(e *voterState) { e.diskWorks = false }, hung, motionReply{}},
		"a silence needs no proof":    {func(e *voterState) { e.diskWorks = false }, silent, agrees},
		"it leads":                    {func(e *voterState) { e.state = raft.Leader }, hung, motionReply{}},
		"it asks for pre-votes alone": {func(e *voterState) { e.state = raft.Candidate }, silent, agrees},
	} {
		e := voterState{term: 3, state: raft.Follower, log: log, votes: true, diskWorks: true, leaderSilent: true}
		c.change(&e)
		if got := e.replyTo(c.motion); got != c.want {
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
		if got := (motionReply{Agrees: c.agrees,
			Log: position{3, 10}}).isNominatedBy(motion{Stand: c.stand}); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestOutruns(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*voterState, *motionReply)
		voters int
		want   bool
	}{
		"the candidate lacks an entry": {func(*voterState, *motionReply) {}, 3, true},
		"of five it may win":           {func(*voterState, *motionReply) {}, 5, false},
		"it has the entry":             {func(_ *voterState, s *motionReply) { s.Log.Index = 11 }, 3, false},
		"it did not answer":            {func(_ *voterState, s *motionReply) { *s = motionReply{} }, 3, false},
		"it has won":                   {func(e *voterState, _ *motionReply) { e.log.Term = 4 }, 3, false},
		"its request has not come":     {func(e *voterState, _ *motionReply) { e.term = 3 }, 3, false},
		"a later election":             {func(e *voterState, _ *motionReply) { e.term = 5 }, 3, false},
		"the holder has no vote":       {func(e *voterState, _ *motionReply) { e.votes = false }, 3, false},
		"the holder's disk hangs":      {func(e *voterState, _ *motionReply) { e.diskHung = true }, 3, false},
		"the holder is the candidate":  {func(e *voterState, _ *motionReply) { e.state = raft.Candidate }, 3, false},
	} {
		e := voterState{term: 4, state: raft.Follower, log: position{3, 11}, votes: true}
		s := motionReply{Agrees: true, Stood: true, Log: position{3, 10}}
		if c.change(&e, &s); e.isAheadOfNominee(s, 3, c.voters) != c.want {
			t.Errorf("%s: want %v", name, c.want)
		}
	}
}

func TestChooseCandidate(t *testing.T) {
	agrees := func(index uint64) motionReply { return motionReply{Agrees: true, Log: position{1, index}} }
	type stances = map[string]motionReply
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
		if got := canNominateAtOnce(motionReply{Agrees: c.agrees}, c.asked, c.voters); got != c.want {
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
		if got := (canaryWrites{now.Add(-c.quick), now.Add(-c.bad)}).provesHealthy(now, 10); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestStreamCheckDue(t *testing.T) {
	at, stream := time.Unix(1000, 0), &forwardPeer{}
	last := streamCheck{link{"one", true, stream}, at}
	for name, c := range map[string]struct {
		link  link
		after time.Duration
		want  bool
	}{
		"nothing changed":   {last.link, keepaliveInterval - 1, false},
		"long unused":       {last.link, keepaliveInterval, true},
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
