package episodes

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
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

// startsWith returns the times after an instant at which the host's node was started with a version or a line.
func (h *host) startsWith(text string, after time.Time) (times []time.Time) {
	entries, err := os.ReadDir(h.startsDir())
	h.cluster.must(err)
	for _, entry := range entries {
		pid, _ := strconv.Atoi(entry.Name()) // there are no other files
		if s := h.startOf(pid); s.has(text) && s.at.After(after) {
			times = append(times, s.at)
		}
	}
	return times
}

// watchNode returns a function that looks at the host's node. It counts each nodeos that comes up, and crashes one with
// a flaw when its time has come.
func (h *host) watchNode() (look func()) {
	var pid int
	var up time.Time
	var struck bool
	return func() {
		switch {
		case pid == 0 || groupOf(pid) != pid:
			pid, up, struck = h.node(), time.Time{}, false
		case up.IsZero():
			if h.askNode("chain/get_info", "") && groupOf(pid) == pid {
				up = time.Now()
				h.cluster.tally.Load().addStart(h)
			}
		case !struck && time.Since(up) >= h.cluster.crashDelay():
			struck = true
			h.strike(pid)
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
