package nodedata

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"roundtable/chain/nodeargs"
	"roundtable/node"
)

// If a node is configured to delete old blocks, it would soon have deleted the blocks in a set-aside log anyway. Such a
// log expires once the node is past its last block. A log that exceeds the node's block limit, for example because it
// predates the setting, may be the only copy.

// blockLimit returns the maximum number of blocks that the node keeps. It returns false if the node keeps or archives
// them all.
func (p Paths) blockLimit() (int64, bool) {
	settings := p.historySettings().Settings
	number := func(key string) (int64, bool) {
		text, _ := nodeargs.Lookup(settings, key)
		n, err := strconv.ParseInt(text, 10, 32)
		return n, err == nil
	}
	if blocks, ok := number("block-log-retain-blocks"); ok {
		return blocks, true
	}
	stride, split := number("blocks-log-stride")
	files, limited := number("max-retained-block-files")
	return stride * (files + 1), split && limited && p.Layout().Archive == ""
}

// WritesBlockLog reports whether the node is known to write a block log. If its settings are unknown, it returns false.
func (p Paths) WritesBlockLog() bool {
	if p.historySettings().Unsure {
		return false
	}
	limit, limited := p.blockLimit()
	return !limited || limit != 0
}

// indexEntrySize is the size of one entry in a block log's index.
const indexEntrySize = 8

// isShortLog reports whether a set-aside block log, including its strides (segments), is within the node's block limit.
// On error it returns false, so the log must pass the stricter test before it is deleted.
func (m *Mover) isShortLog(dir string) bool {
	limit, limited := m.paths.blockLimit()
	entries, err := os.ReadDir(dir)
	if !limited || err != nil {
		return false
	}
	c, _ := blocksIn(dir) // a log that cannot be read is measured by its index
	blocks := int64(0)
	for _, e := range entries {
		name := blockFile.FindStringSubmatch(e.Name())
		if name == nil || name[3] != "log" || (name[1] == "blocks" && c.Pruned) {
			continue
		}
		index, err := os.Stat(filepath.Join(dir, name[1]+".index"))
		if err != nil {
			return false
		}
		blocks += index.Size() / indexEntrySize
	}
	return blocks <= limit && (!c.Unindexed || c.Pruned)
}

// blocksIn inspects the block log and the strides in a set-aside folder.
func blocksIn(dir string) (node.Contents, error) {
	layout := node.DefaultLayout(dir)
	layout.Blocks = dir
	layout.Retained = dir
	return layout.Holds()
}

// nodeIsPastLog reports whether the node's block log has reached the end of a set-aside one. On error it returns false,
// which keeps the log.
func (m *Mover) nodeIsPastLog(dir string) bool {
	previous, err := blocksIn(dir)
	if err != nil {
		return false
	}
	current, err := m.paths.Layout().Holds()
	return err == nil && current.Last >= previous.Last
}

// hasUnusableLog reports whether a set-aside folder has a block log that nodeos could not use, and that may be the only
// copy. Nothing in such a folder expires, since a damaged log cannot be compared with the node's.
func (m *Mover) hasUnusableLog(dir string) bool {
	return strings.HasSuffix(dir, SuffixBlocks) && slices.ContainsFunc(filesIn(dir), func(f file) bool {
		return blockFile.MatchString(filepath.Base(f.path)) && !m.isShortLog(filepath.Dir(f.path))
	})
}
