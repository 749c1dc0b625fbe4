package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/chain/nodefiles"
	"roundtable/cmd/roundtable/exit"
	"roundtable/fsm"
)

// keepsHistory reports whether restoring b leaves a node's block and history logs intact. h may be nil.
func keepsHistory(h *wire.NodeHistory, b wire.Backup) bool {
	if h == nil {
		return true
	}
	if b.Kind == fsm.CopiesData {
		return b.First == 1 && slices.Equal(h.Keeps, nodefiles.BlockLog.Names())
	}
	return h.FitsTo != 0 && h.FitsFrom <= b.Head && b.Head <= h.FitsTo
}

// preferKeepingHistory returns the backups that keep the member's history intact, or all backups if none does.
func preferKeepingHistory(con *console, list []wire.Backup, m wire.Member) []wire.Backup {
	compatible := slices.DeleteFunc(slices.Clone(list), func(b wire.Backup) bool { return !keepsHistory(m.History, b) })
	if len(compatible) == 0 {
		return list
	}
	if compatible[0].ID != list[0].ID {
		con.err.Line("skipping newer backups: they would shorten the history of %s", m.ID)
	}
	return compatible
}

// printHistoryImpact prints, even with --yes, how a restore affects any history that the node keeps. It refuses one
// that shortens it, unless the request accepts that.
func printHistoryImpact(
	ctx context.Context, con *console, cl *client.Client, id string, req wire.RestoreRequest,
) (stateOnly bool, err error) {
	m, err := cl.Member(ctx, req.Member)
	if e, ok := errors.AsType[*client.Error](err); ok && e.Status == http.StatusNotFound {
		return false, nil // the restore itself will be rejected, with a better hint
	}
	if err != nil || m.History == nil {
		return false, err
	}
	b, err := cl.Backup(ctx, id)
	if err != nil {
		return false, err
	}
	h := m.History
	keeps := strings.Join(h.Keeps, ", ")
	if keepsHistory(h, b) && b.Kind == fsm.CopiesData {
		con.err.Line("the backup contains blocks 1 to %d, so %s keeps a full block log; the restore %s",
			b.Head, m.ID, h.Loss)
		return false, nil
	}
	if keepsHistory(h, b) && !req.ReplaceHistory {
		con.err.Line("the snapshot matches the history of %s (%s), so only the state is replaced", m.ID, keeps)
		if req.AcceptHistoryLoss {
			con.err.Line("if the node turns out to be on another fork, the restore %s", h.Loss)
		}
		return true, nil
	}
	instead := ""
	if h.FitsTo != 0 && !req.ReplaceHistory {
		instead = fmt.Sprintf("; a snapshot of a block from %d to %d would keep it", h.FitsFrom, h.FitsTo)
	}
	loss := fmt.Sprintf("this restore shortens the history of %s (%s): it %s%s", m.ID, keeps, h.Loss, instead)
	if !req.AcceptHistoryLoss && !req.ReplaceHistory {
		return false, exit.New(exit.Failed, loss, "nothing was changed; to accept that, add --accept-history-loss")
	}
	con.err.Line("warning: %s", loss)
	return false, nil
}
