package episodes

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// startsFolder has a folder for each member, with a file for each nodeos that it has started on its own data. The
// scripts of writeVersions write them.
const startsFolder = "starts"

// A start is how a nodeos was really started.
type start struct {
	version string
	ini     string
	at      time.Time
}

// has reports whether the node was started with a version, or with a line in its config.ini.
func (s start) has(text string) bool { return s.version == text || strings.Contains(s.ini, text) }

func (h *host) startsDir() string { return filepath.Join(h.cluster.Dir, startsFolder, h.ID) }

// startOf returns the zero start for a process that has left no record.
func (h *host) startOf(pid int) (s start) {
	file := filepath.Join(h.startsDir(), strconv.Itoa(pid))
	if info, err := os.Stat(file); err == nil {
		record, err := os.ReadFile(file)
		h.cluster.must(err)
		s.version, s.ini, _ = strings.Cut(string(record), "\n")
		s.at = info.ModTime()
	}
	return s
}

// runs returns the start of the host's present node, or the zero start if none is running.
func (h *host) runs() start { return h.startOf(h.node()) }

// starts returns all starts of the host's node, the oldest first.
func (h *host) starts() (all []start) {
	entries, err := os.ReadDir(h.startsDir())
	h.cluster.must(err)
	for _, entry := range entries {
		pid, _ := strconv.Atoi(entry.Name()) // there are no other files
		all = append(all, h.startOf(pid))
	}
	slices.SortFunc(all, func(a, b start) int { return a.at.Compare(b.at) })
	return all
}

// startsWith returns the times after an instant at which the host's node was started with a version or a line.
func (h *host) startsWith(text string, after time.Time) (times []time.Time) {
	for _, s := range h.starts() {
		if s.has(text) && s.at.After(after) {
			times = append(times, s.at)
		}
	}
	return times
}

// allHadAtOnce reports whether all nodes had a version or a line at the same time. It takes each node's starts, the
// oldest first.
func allHadAtOnce(nodes [][]start, text string) bool {
	return slices.ContainsFunc(slices.Concat(nodes...), func(moment start) bool {
		for _, starts := range nodes {
			var latest start
			for _, s := range starts {
				if !s.at.After(moment.at) {
					latest = s
				}
			}
			if !latest.has(text) {
				return false
			}
		}
		return true
	})
}

func TestAllHadAtOnce(t *testing.T) {
	at := func(second int64, version string) start { return start{version: version, at: time.Unix(second, 0)} }
	for name, tc := range map[string]struct {
		other []start
		want  bool
	}{
		"the other never had it":     {[]start{at(1, "good")}, false},
		"the other went back before": {[]start{at(1, "bad"), at(4, "good")}, false},
		"the other went back later":  {[]start{at(1, "bad"), at(6, "good")}, true},
		"the other got it again":     {[]start{at(1, "bad"), at(4, "good"), at(6, "bad")}, true},
	} {
		if got := allHadAtOnce([][]start{{at(5, "bad")}, tc.other}, "bad"); got != tc.want {
			t.Errorf("%s: got %v, want %v", name, got, tc.want)
		}
	}
}

// watchNode returns a function that looks at the host's node. It counts each nodeos that comes up, and crashes one with
// a flaw when its time has come.
func (h *host) watchNode() (look func()) {
	var pid int
	var up time.Time
	var pending *flaw
	var signed int64
	return func() {
		switch {
		case pid == 0 || groupOf(pid) != pid:
			pid, up, pending, signed = h.node(), time.Time{}, nil, h.ledgerSize()
		case up.IsZero():
			if h.askNode("chain/get_info", "") && groupOf(pid) == pid {
				up, pending = time.Now(), h.cluster.flawOf(h.startOf(pid))
				h.cluster.tally.Load().addStart(h)
			}
		case pending == nil:
		case h.cluster.needsProduction(pending) && h.ledgerSize() > signed,
			!h.cluster.needsProduction(pending) && time.Since(up) >= h.cluster.crashDelay():
			h.strike(pid, pending)
			pending = nil
		}
	}
}

// askNode reports whether the host's nodeos answers a call without an error.
func (h *host) askNode(call, body string) bool {
	ctx, cancel := context.WithTimeout(h.cluster.T.Context(), 10*time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, h.NodeHTTP()+"/v1/"+call, strings.NewReader(body))
	h.cluster.must(err)
	answer, err := h.Client().Do(request)
	if err != nil {
		return false
	}
	defer answer.Body.Close()
	return answer.StatusCode == http.StatusOK
}
