package episodes

import (
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"roundtable/api/client"
	"roundtable/drill"
	"roundtable/fsm"
	"roundtable/test/box"
	"roundtable/test/kit"
)

var panicLine = regexp.MustCompile(`(?m)^(panic: |fatal error: |.*a feature has panicked).*`)

// checkSafety checks what must hold even in a cluster that is beyond repair.
func (c *cluster) checkSafety() {
	ledger, err := drill.ReadLedgers(c.Ledgers())
	if wantAny := !c.shape.has(noProducer); err != nil || (len(ledger) > 0) != wantAny {
		c.T.Errorf("got %d signatures and error %v from the ledgers, want any: %v", len(ledger), err, wantAny)
	}
	for _, double := range drill.Doubles(ledger) {
		c.complain("signed twice: %+v", double)
	}
	for _, h := range c.hosts {
		if line := panicLine.FindString(kit.ReadFile(c.T, h.logFile())); line != "" {
			c.complain("panic: %s: %s", h.ID, line)
		}
	}
}

// storedBackups returns the ids of the backups that are listed as done.
func (c *cluster) storedBackups() (ids []string, err error) {
	list, err := c.working()[0].APIClient().Backups(c.T.Context(), client.BackupFilter{})
	for _, b := range list {
		if b.State == fsm.BackupDone {
			ids = append(ids, b.ID)
		}
	}
	return ids, err
}

func (c *cluster) checkBackups() {
	ids, err := c.storedBackups()
	if len(ids) == 0 {
		c.complain("backup: none is listed as done: %v", err)
	}
	for _, id := range ids {
		out, ok := c.run(nil, commandLimit, fmt.Sprintf("backup verify %s --url file://%s", id, c.Repository()))
		if still, err := c.storedBackups(); !ok && (err != nil || slices.Contains(still, id)) { // it may have expired
			c.complain("backup: %s is listed as done: %s", id, out)
		}
	}
}

var temporaryFile = regexp.MustCompile(`/(node/data/(image|restore)|backup/scratch|downloads)/|/snap(shot)?s/\.|\.tmp`)

// findLitter returns the host's temporary files and helper processes.
func (h *host) findLitter() map[string]bool {
	litter := map[string]bool{}
	h.cluster.must(filepath.WalkDir(h.Home+"/", func(path string, entry fs.DirEntry, _ error) error { // files come and go
		if info, err := entry.Info(); err == nil && !info.IsDir() && temporaryFile.MatchString(path) {
			litter[fmt.Sprint(path, " of ", info.ModTime().Format(time.TimeOnly))] = true
		}
		return nil
	}))
	node, expected := h.node(), []string{keeperProcess, managerProcess, "reader"} // one of each
	for _, pid := range h.processes(anyProcess) {
		line := commandLine(pid)
		if i := slices.IndexFunc(expected, func(text string) bool { return strings.Contains(line, text) }); i >= 0 {
			expected = without(expected, i)
		} else if groupOf(pid) != node {
			litter[fmt.Sprintf("process %d: %s", pid, line)] = true
		}
	}
	return litter
}

// checkLeaks complains of litter that has outlasted a whole episode and the manager's next cleanup, and of goroutines
// and descriptors that have doubled since the first episode.
func (h *host) checkLeaks() {
	c, old := h.cluster, slices.Sorted(maps.Keys(h.litter))
	if !h.cluster.within(patience, func() bool {
		h.litter = h.findLitter()
		old = slices.DeleteFunc(old, func(item string) bool { return !h.litter[item] })
		return len(old) == 0
	}) {
		c.complain("leak: %s", strings.Join(old, ", "))
	}
	for _, name := range []string{"go_goroutines", "process_open_fds"} {
		now, err := box.Metric(c.T.Context(), h.Member, name)
		c.must(err)
		if first, known := h.usage[name]; !known {
			h.usage[name] = now
		} else if now > 2*first {
			c.complain("leak: %s of %s grew from %.0f to %.0f", name, h.ID, first, now)
		}
	}
}
