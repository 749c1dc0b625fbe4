package jobs

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"strconv"
	"sync"
	"time"

	"roundtable/api"
	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/internal/panics"
	"roundtable/jobs/runner"
)

const (
	logsTimeout = 3 * time.Second // per member; shorter than the client's timeout
	maxLogJSON  = 768 << 10       // bytes; a member reads at most 1 MiB of another member's response
)

// logs collects the newest matching output from each member, since output is stored only where the job ran.
func (s *server) logs(r *api.Request) (api.Response, error) {
	firing, err := queryNumber(r, "firing")
	if err != nil {
		return api.Response{}, err
	}
	attempt, err := queryNumber(r, "attempt")
	if err != nil {
		return api.Response{}, err
	}
	id := r.PathValue("id")
	state := s.state()
	if r.Forwarded() {
		return api.Response{Body: s.ownLog(id, firing, attempt)}, nil
	}
	if _, err := findJob(state, id); err != nil {
		return api.Response{}, err
	}
	members := state.MemberIDs()
	if only := r.URL.Query().Get("member"); only != "" {
		if !slices.Contains(members, only) {
			return api.Response{}, notFound(fsm.ErrMember, only)
		}
		members = []string{only}
	}
	found := make([][]wire.JobLog, len(members))
	var wg sync.WaitGroup
	if i := slices.Index(members, s.self); i >= 0 { // first, while the request has its turn
		found[i] = s.ownLog(id, firing, attempt)
	}
	for i, member := range members {
		if member == s.self {
			continue
		}
		wg.Go(func() {
			defer panics.Recover(r.Context())
			found[i] = []wire.JobLog{{Member: member, Problem: "internal error"}} // kept if the request panics
			var logs []wire.JobLog
			if err := r.GetFromMember(state.Members[member].API, logsTimeout, &logs); err != nil {
				logs = []wire.JobLog{{Member: member, Problem: err.Error()}}
			}
			found[i] = logs
		})
	}
	wg.Wait()
	all := append([]wire.JobLog{}, slices.Concat(found...)...)
	slices.SortStableFunc(all, func(a, b wire.JobLog) int { return cmp.Compare(b.Attempt, a.Attempt) })
	return api.Response{Body: all}, nil
}

// ownLog returns this member's newest matching output, if it has any.
func (s *server) ownLog(job string, firing, attempt uint64) []wire.JobLog {
	out, err := s.Logs.Read(job, firing, attempt)
	switch {
	case errors.Is(err, runner.ErrNoOutput):
		return []wire.JobLog{}
	case err != nil:
		return []wire.JobLog{{Member: s.self, Problem: err.Error()}}
	}
	text := out.Text.Reveal()
	if encoded, _ := json.Marshal(text); len(encoded) > maxLogJSON { //nolint:errchkjson // a string always encodes
		text = "[earlier output was dropped]\n" + text[max(len(text)-maxLogJSON/6, 0):] // escaping takes up to 6x
	}
	return []wire.JobLog{{Member: s.self, Firing: out.Firing, Attempt: out.Attempt, Text: text}}
}

// queryNumber parses an optional numeric query parameter. It returns 0 if the parameter is absent.
func queryNumber(r *api.Request, name string) (uint64, error) {
	text := r.URL.Query().Get(name)
	if text == "" {
		return 0, nil
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil || n == 0 {
		return 0, badInput("roundtable job show lists them", "%s must be a positive number, not %.32q", name, text)
	}
	return n, nil
}
