package standin

import (
	"errors"
	"os"
	"path/filepath"
	"time"
)

// snapshots tracks pending and scheduled chain snapshots. Main thread only.
type snapshots struct {
	node      *Node
	scheduled []*snapshotRequest
	nextID    int

	pending []*pendingSnapshot
}

type snapshotRequest struct {
	ID          int    `json:"snapshot_request_id"`
	Spacing     uint32 `json:"block_spacing"`
	Start       uint32 `json:"start_block_num"`
	End         uint32 `json:"end_block_num"`
	Description string `json:"snapshot_description"`
}

func (r *snapshotRequest) same(o *snapshotRequest) bool {
	return r.Spacing == o.Spacing && r.Start == o.Start && r.End == o.End
}

// errSnapshotExists is nodeos' error if the block already has a finished snapshot. It is taken from nodeos' source, not
// from a recording.
type errSnapshotExists string

func (e errSnapshotExists) Error() string { return "snapshot named " + string(e) + " already exists" }

// errForkedOut is nodeos' error if another block at that height becomes irreversible. It is taken from nodeos' source,
// not from a recording.
var errForkedOut = errors.New("the block was forked out")

// write creates the file as .incomplete-*, then renames it to .pending-*. Leftovers of either are never deleted (fact
// 22).
func (s *snapshots) write(head *node) error {
	temporary := s.node.snapshotPath(head.id, ".incomplete-")
	if err := os.MkdirAll(filepath.Dir(temporary), 0o755); err != nil {
		return err
	}
	file, err := os.Create(temporary)
	if err != nil {
		return err
	}
	p := s.node.opts.profile()
	runs := s.node.state.head.Runs
	if p.State > 0 {
		runs = runs * p.Snapshot / p.State
	}
	slow := slowWriter{file, p.Write / time.Duration(max(1, p.Snapshot>>20))}
	if err := errors.Join(s.node.chain.writeSnapshot(slow, head, runs), file.Close()); err != nil {
		return err
	}
	return os.Rename(temporary, s.node.snapshotPath(head.id, ".pending-"))
}

// irreversible finishes the snapshots up to the newly irreversible block n, and starts any that are due.
func (s *snapshots) irreversible(n *node) {
	s.resolvePending(n)
	head := s.node.chain.head.num
	var left []*snapshotRequest
	for _, r := range s.scheduled {
		if head >= r.Start && head <= r.End && (r.Spacing == 0 || (head-r.Start)%r.Spacing == 0) {
			s.create(func(*node, error) {}) // no caller waits for it
			if r.Spacing == 0 {
				continue // a finished one-shot disappears from the list
			}
		}
		if head < r.End {
			left = append(left, r)
		}
	}
	s.scheduled = left
}
