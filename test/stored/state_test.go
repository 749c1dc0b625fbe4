package stored

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/cluster"
	"roundtable/drill/replay"
	"roundtable/fsm"
	"roundtable/internal/security"
	"roundtable/internal/textutil"
	"roundtable/test/kit"
)

func (r release) storedState(t *testing.T, home string) *fsm.State {
	t.Helper()
	s, err := cluster.StoredState(r.path(home, "raft"))
	must(t, err)
	return s
}

// checkReplay pins the rules of the release's entry version. The logs begin with the first entry, and today's replay
// of them must lead to exactly the raft snapshots that the released program wrote.
func (r release) checkReplay(t *testing.T) {
	t.Helper()
	var dirs []string
	for _, home := range members {
		dirs = append(dirs, r.path(home, "raft"))
	}
	result, err := replay.Logs(dirs)
	must(t, err)
	checkEqual(t, "the start of the replay", result.Base, 0)

	snapshots, err := filepath.Glob(r.path("m1", "raft", "snapshots", "*", "state.bin"))
	must(t, err)
	level := uint32(0)
	for _, file := range snapshots {
		stored := []byte(kit.ReadFile(t, file))
		s, err := fsm.Unmarshal(stored)
		must(t, err)
		again, err := s.Marshal()
		must(t, err)
		checkKept(t, "the raft snapshot", again, stored)
		if s.Index >= result.Last {
			t.Errorf("the log has no entry after the snapshot at %d", s.Index)
		}
		level = max(level, s.Level)
	}
	checkEqual(t, "the entry version in the snapshots", level, r.EntryVersion)
}

// checkState compares the state in a home's raft folder with what that member reported.
func (r release) checkState(t *testing.T, home string) {
	t.Helper()
	s := r.storedState(t, home)
	c := reported[wire.ClusterConfig](t, r, home+"/config")
	checkEqual(t, "the settings of "+home,
		[]any{s.Cluster.Name, s.Cluster.ChainID, fmt.Sprint(s.Cluster.Producers), s.Cluster.Slots, s.Cluster.Overlay},
		[]any{c.Cluster, c.ChainID, fmt.Sprint(c.Producers), c.Slots, c.Overlay})
	checkMembers(t, s, reported[[]wire.Member](t, r, home+"/members"))
	checkTokens(t, s, reported[[]wire.Token](t, r, home+"/tokens"))
	checkPlans(t, s, reported[[]wire.Plan](t, r, home+"/plans"))
	checkCatalogue(t, s, reported[[]wire.Backup](t, r, home+"/backups"))
	checkOperations(t, s, reported[[]wire.Operation](t, r, home+"/operations"))
	checkHistory(t, s, reported[[]wire.Event](t, r, home+"/history"))
	checkEqual(t, home+" has no producer", s.Cluster.NoProducer, home == "relay")
	if !slices.Contains(members, home) {
		return
	}
	for _, token := range s.Tokens {
		checkEqual(t, "the hash of the token "+token.Name, security.HashToken(r.token(t, token.Name)), token.Hash)
	}
	if r.EntryVersion >= jobsSince {
		checkJobs(t, s, reported[wire.JobList](t, r, home+"/jobs").Jobs)
		checkItems(t, s.Jobs["export"].Items, reported[[]wire.JobItem](t, r, "items"))
	}
}

func checkMembers(t *testing.T, s *fsm.State, list []wire.Member) {
	t.Helper()
	checkEqual(t, "the number of members", len(s.Members), len(list))
	for _, want := range list {
		got := s.Members[want.ID]
		checkEqual(t, "the member "+want.ID,
			[]any{got.Raft, got.API, got.P2P, got.Firehose, wire.FormatMillis(got.Joined)},
			[]any{want.Raft, want.API, want.P2P, want.Firehose, want.Joined})
	}
}

func checkTokens(t *testing.T, s *fsm.State, list []wire.Token) {
	t.Helper()
	checkEqual(t, "the number of tokens", len(s.Tokens), len(list))
	for _, want := range list {
		got := s.Tokens[want.ID]
		checkEqual(t, "the token "+want.Name, wire.Token{
			ID: got.ID, Name: got.Name, Role: got.Role, Actor: got.Actor,
			Created: wire.FormatMillis(got.Created), Expires: wire.FormatMillis(got.Expires),
		}, want)
	}
}

func checkPlans(t *testing.T, s *fsm.State, list []wire.Plan) {
	t.Helper()
	checkEqual(t, "the number of plans", len(s.Plans)+len(s.Handoffs), len(list))
	for _, want := range list {
		if handoff, ok := s.Handoffs[want.ID]; ok {
			checkEqual(t, "the time of "+want.ID, wire.FormatMillis(handoff.At), want.Due)
			continue
		}
		got := s.Plans[want.ID]
		checkEqual(t, "the plan "+want.ID,
			[]any{got.Name, got.Task.Copies, got.Task.Repository, got.Cron, wire.FormatMillis(got.Due)},
			[]any{want.Action, want.Kind, want.Repository, want.Cron, want.Due})
		checkEqual(t, "the durations of the plan "+want.ID,
			[]int64{got.Every, got.Jitter, got.Task.Keep},
			[]int64{millis(t, want.Every), millis(t, want.Jitter), millis(t, want.Keep)})
	}
}

func checkCatalogue(t *testing.T, s *fsm.State, list []wire.Backup) {
	t.Helper()
	checkEqual(t, "the number of backups", len(s.Backups), len(list))
	for _, want := range list {
		got := s.Backups[want.ID]
		checkEqual(t, "the backup "+want.ID,
			[]any{got.Copies, got.Repository, got.State, got.Member, got.Pinned, got.Of.HeadID, got.Of.Manifest},
			[]any{want.Kind, want.Repository, want.State, want.Member, want.Pinned, want.HeadID, want.Manifest})
		checkEqual(t, "the times of the backup "+want.ID,
			[]string{wire.FormatMillis(got.Created), wire.FormatMillis(got.Verified), wire.FormatMillis(got.Expires)},
			[]string{want.Created, want.Verified, want.Expires})
	}
}

func checkOperations(t *testing.T, s *fsm.State, list []wire.Operation) {
	t.Helper()
	for _, want := range list {
		id, err := strconv.ParseUint(strings.TrimPrefix(want.ID, "op-"), 10, 64)
		must(t, err)
		got, _ := s.Operation(id)
		checkEqual(t, "the operation "+want.ID,
			[]any{got.Kind, got.Outcome, wire.FormatMillis(got.Ended)}, []any{want.Kind, want.Outcome, want.Ended})
	}
}

func checkHistory(t *testing.T, s *fsm.State, list []wire.Event) {
	t.Helper()
	for _, want := range list {
		isIt := func(e fsm.Event) bool {
			return e.Index == want.Index && e.Kind == want.Kind && e.Subject == want.Subject
		}
		if !slices.ContainsFunc(s.History, isIt) {
			t.Errorf("the history lacks %+v", want)
		}
	}
}

func checkJobs(t *testing.T, s *fsm.State, list []wire.Job) {
	t.Helper()
	checkEqual(t, "the number of jobs", len(s.Jobs), len(list))
	for _, want := range list {
		got := s.Jobs[want.ID]
		checkEqual(t, "the job "+want.ID,
			[]any{got.Spec.Kind, got.Spec.Keep, got.State, got.Counts.Done, len(got.Results), len(got.Items)},
			[]any{
				want.Kind, millis(t, want.Definition.Keep), compact(t, want.State),
				want.Counts.Done, len(want.Results), want.Items,
			})
		checkEqual(t, "the last success of "+want.ID, wire.FormatMillis(got.Succeeded), want.Succeeded)
	}
}

func checkItems(t *testing.T, items []fsm.Item, list []wire.JobItem) {
	t.Helper()
	var got, want []string
	for _, item := range items {
		got = append(got, fmt.Sprint(item.Place, item.Size, wire.FormatMillis(item.Expires)))
	}
	for _, item := range list {
		want = append(want, fmt.Sprint(item.Place, item.Size, item.Expires))
	}
	checkEqual(t, "the items", got, want)
}

// millis parses a duration of the API, which omits zero.
func millis(t *testing.T, text string) int64 {
	t.Helper()
	if text == "" {
		return 0
	}
	d, err := textutil.ParseDuration(text)
	must(t, err)
	return d.Milliseconds()
}

func compact(t *testing.T, raw json.RawMessage) string {
	t.Helper()
	if len(raw) == 0 {
		return ""
	}
	return string(encode(t, raw))
}

func encode(t *testing.T, v any) []byte {
	t.Helper()
	text, err := json.Marshal(v)
	must(t, err)
	return text
}
