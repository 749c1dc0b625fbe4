package episodes

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/fsm"
	"roundtable/test/box"
)

// historyHost is the member that keeps a history in a cluster with that trait.
const historyHost = "m2"

// historyINI returns the lines that make a node keep a history. The stand-in has no traces.
func historyINI() string {
	ini := "plugin = eosio::state_history_plugin\ntrace-history = true\nchain-state-history = true\n"
	if realNodeos != "" {
		ini += "plugin = eosio::trace_api_plugin\ntrace-no-abis = true\n"
	}
	return ini
}

// A history is what the test knows about a node's state history and traces.
type history struct {
	*host
	first map[string]uint32 // the block at which each part begins
	aside map[string]bool   // files that were set aside with the operator's consent
	told  atomic.Bool       // in this episode, a restore has warned the operator that it would shorten the history
}

// notice looks for a warning in the output of a command. A nil history ignores it.
func (h *history) notice(output string) {
	if h != nil && strings.Contains(output, "warning: this restore shortens the history of "+h.ID) {
		h.told.Store(true)
	}
}

// giveUpHistory is the command for a node that waits for a snapshot which nobody has.
const giveUpHistory = "roundtable backup restore latest --accept-history-loss --wait --member " + historyHost

// waitsRightly reports whether status says that the node waits for a snapshot, while its files are in place and no
// backup fits them. A nil history never waits.
func (h *history) waitsRightly() bool {
	if h == nil {
		return false
	}
	c := h.cluster
	waits := func(a wire.Alert) bool { return a.Code == "snapshot_needed" && a.Member == h.ID }
	backups, err := h.APIClient().Backups(c.T.Context(), client.BackupFilter{})
	if err != nil || !slices.ContainsFunc(c.view.Load().Alerts, waits) {
		return false
	}
	fits := blockRange{0, math.MaxUint32}
	for _, name := range historyLogs {
		has, err := h.readLog(name)
		if err != nil || has.first != h.first[name] && !h.told.Load() {
			return false
		}
		fits = blockRange{max(fits.first, has.first), min(fits.last, has.last)}
	}
	const reversible = 2 * chain.WindowSlots // a snapshot of these may be on another branch
	return !slices.ContainsFunc(backups, func(b wire.Backup) bool {
		return b.State == fsm.BackupDone && b.Kind == fsm.CopiesSnapshot && fits.first <= b.Head && b.Head+reversible <= fits.last
	})
}

// check checks that each part of the history still has every block from its first one to the present. The first call
// learns where they begin. A nil history passes.
func (h *history) check() {
	if h == nil {
		return
	}
	c, mayShorten := h.cluster, h.told.Swap(false)
	parts := map[string]func() (blockRange, error){}
	for _, name := range historyLogs {
		parts[name] = func() (blockRange, error) { return h.readLog(name) }
	}
	head := c.head()
	if realNodeos != "" {
		parts["traces"] = func() (blockRange, error) { return h.readTraces(head) }
	}
	for name, read := range parts {
		var has blockRange
		var err error
		h.cluster.within(30*time.Second, func() bool { // the node may lag behind the head
			has, err = read()
			return err != nil || has.last >= head
		})
		c.story.Printf("%s of %s: blocks %d to %d", name, h.ID, has.first, has.last)
		switch want, known := h.first[name]; {
		case err != nil:
			c.complain("history: %s of %s: %v", name, h.ID, err)
		case has.last < head:
			c.complain("history: %s of %s ends at block %d, want at least %d", name, h.ID, has.last, head)
		case known && has.first != want && !mayShorten:
			c.complain("history: %s of %s begins at block %d, want %d", name, h.ID, has.first, want)
		}
		h.first[name] = has.first
	}
	for _, file := range h.findAside() {
		if !h.aside[file] && !mayShorten {
			c.complain("history: %s was set aside, and no restore has warned of that", file)
		}
		h.aside[file] = true
	}
}

var historyLogs = []string{"trace_history", "chain_state_history"}

// A blockRange includes both ends. The zero value is empty.
type blockRange struct{ first, last uint32 }

// extend adds the next block.
func (r *blockRange) extend(num uint32) error {
	if r.first != 0 && num != r.last+1 {
		return fmt.Errorf("got block %d after %d, want no hole", num, r.last)
	}
	r.first, r.last = cmp.Or(r.first, num), num
	return nil
}

// readLog follows the index of a state history log. An index has the offset of each block's entry, and an entry has a
// magic number of 8 bytes and then the block's id.
func (h *history) readLog(name string) (has blockRange, err error) {
	stem := box.DataPath(h.Member, "state-history/"+name)
	index, err1 := os.ReadFile(stem + ".index")
	log, err2 := os.ReadFile(stem + ".log") // second, so that it has all entries of that index
	for err = errors.Join(err1, err2); err == nil && len(index) >= 8; index = index[8:] {
		offset := binary.LittleEndian.Uint64(index)
		if offset+12 > uint64(len(log)) {
			return has, fmt.Errorf("got the offset %d after block %d, want one within %d bytes", offset, has.last, len(log))
		}
		err = has.extend(binary.BigEndian.Uint32(log[offset+8:]))
	}
	return has, err
}

// readTraces asks the node for the traces of every block up to the given one.
func (h *history) readTraces(last uint32) (has blockRange, err error) {
	serves := func(num uint32) bool { return h.askNode("trace_api/get_block", fmt.Sprintf(`{"block_num":%d}`, num)) }
	if !serves(last) { // asked first, so that a node that catches up meanwhile shows no hole
		return has, nil
	}
	for num := uint32(1); num <= last && err == nil; num++ {
		if serves(num) {
			err = has.extend(num)
		}
	}
	return has, err
}

var historyAside = regexp.MustCompile(`/\.?aside/.*(_history|/trace_)[^/]*\.log$`)

// findAside returns the files of the history that are set aside.
func (h *history) findAside() (found []string) {
	h.cluster.must(filepath.WalkDir(h.Home+"/", func(path string, _ fs.DirEntry, _ error) error { // files come and go
		if historyAside.MatchString(path) {
			found = append(found, path)
		}
		return nil
	}))
	return found
}
