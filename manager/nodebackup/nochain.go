package nodebackup

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/node"
)

// Without data, a genesis or a chain snapshot, nodeos begins a built-in chain that nobody wants to produce for.

const noChain = "it has no chain data: name a chain snapshot or the chain's genesis in [bootstrap] of config.toml, " +
	"or copy blocks and state into "

// copyRest is how long data that somebody copies in must be unchanged before nodeos gets it.
const copyRest = 3 * time.Second

// awaitChain holds the node back until it has data.
func (r *Runner) awaitChain(l node.Layout) *node.HeldError {
	var seen string
	var since time.Time
	return &node.HeldError{Cause: node.CauseNoChain, Text: noChain + l.Data, Why: func() string {
		r.mu.Lock()
		blocked := r.blocked
		r.mu.Unlock()
		if blocked != "" {
			return blocked // the bootstrap starts the node
		}
		if c, err := l.Holds(); err == nil && c.Empty() {
			return noChain + l.Data
		}
		files := slices.Concat(filesIn(resolved(l.Blocks)), filesIn(resolved(l.State)))
		if now := fingerprint(files); now != seen {
			seen, since = now, r.now()
		}
		if r.now().Sub(since) < copyRest {
			return "its chain data is still being copied"
		}
		for _, path := range []string{
			l.Blocks, l.State, filepath.Join(l.Blocks, "blocks.log"), filepath.Join(l.State, "shared_memory.bin"),
		} {
			if exists(path) && unix.Access(path, unix.R_OK|unix.W_OK) != nil {
				return "it may not write " + path + ": make the manager's user the owner of the data (chown -R)"
			}
		}
		return ""
	}}
}

// fingerprint changes when files are added or written.
func fingerprint(files []file) string {
	var b strings.Builder
	for _, f := range files {
		if b.WriteString(f.path); f.info != nil {
			fmt.Fprintln(&b, f.info.Size(), allocated(f.info), f.info.ModTime().UnixNano())
		}
	}
	return b.String()
}
