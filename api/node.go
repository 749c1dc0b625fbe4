package api

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"

	"roundtable/cluster/control/operations"
	"roundtable/fsm"
)

// The commands on a node's backups as scripts for dfuse's and StreamingFast's node-manager send them. Each is for the node of the
// member that is asked, and an operation like any other.

// ownBackup makes a backup of this member's node.
func (s *Server) ownBackup(copies string) handler {
	return func(r *http.Request) (answer, error) {
		return s.own(r, func(ctx context.Context, key string) (uint64, error) {
			return s.cfg.Operations.Backup(ctx, operations.BackupRequest{Copies: copies, Member: s.cfg.Self}, key)
		})
	}
}

// ownRestore gives this member's node the backup that a parameter names: without it the newest good one of its kind.
func (s *Server) ownRestore(copies, parameter string) handler {
	return func(r *http.Request) (answer, error) {
		query := r.URL.Query() // forceVerify changes nothing: every restore verifies what it reads
		if tag := query.Get("backupTag"); tag != "" && tag != "default" {
			return answer{}, badInput("name the backup with backupName", "backups have no tags, so there is no %.64q", tag)
		}
		b, err := s.named(copies, query.Get(parameter))
		if err != nil {
			return answer{}, err
		}
		return s.own(r, func(ctx context.Context, key string) (uint64, error) {
			return s.cfg.Operations.Restore(ctx, operations.RestoreRequest{Backup: b.ID, Member: s.cfg.Self}, key)
		})
	}
}

// named finds a backup of a kind: the newest good one for "latest" and "".
func (s *Server) named(copies, id string) (fsm.Backup, error) {
	if id = cmp.Or(id, "latest"); id != "latest" {
		b, err := s.backup(id)
		if err == nil && b.Copies != copies {
			err = badInput("GET /v1/list_backups has the kind of each", "%s is no backup of kind %s", b.ID, copies)
		}
		return b, err
	}
	state, _ := s.cfg.Cluster.View()
	all := newestFirst(state)
	i := slices.IndexFunc(all, func(b fsm.Backup) bool { return b.State == fsm.BackupDone && b.Copies == copies && !b.Suspect })
	if i < 0 {
		return fsm.Backup{}, &Error{Status: http.StatusNotFound, Code: fsm.ErrNoBackup.Rule, Message: "there is no good backup of kind " + copies, Hint: fsm.ErrNoBackup.Hint}
	}
	return all[i], nil
}

// own starts an operation of the node's own commands. With ?sync=true it answers when that has ended, with 500 where it has not succeeded; after
// maxWait with 202 as if it had not been asked to wait.
func (s *Server) own(r *http.Request, begin func(ctx context.Context, key string) (uint64, error)) (answer, error) {
	wait, err := syncOf(r)
	if err != nil {
		return answer{}, err
	}
	a, err := s.begin(r, r.URL.Query(), wait, begin)
	var failed *Error
	if errors.As(err, &failed) && failed.Operation != "" {
		failed.Status = http.StatusInternalServerError
	}
	return a, err
}

// ownList is the catalogue as far as it can be restored.
func (s *Server) ownList(r *http.Request) (answer, error) {
	query := r.URL.Query()
	offset, offsetErr := strconv.ParseUint(cmp.Or(query.Get("offset"), "0"), 10, 32)
	limit, limitErr := strconv.ParseUint(cmp.Or(query.Get("limit"), "0"), 10, 32) // 0: all
	if offsetErr != nil || limitErr != nil {
		return answer{}, badInput("such as ?offset=20&limit=10", `"offset" and "limit" must be whole numbers from 0 on`)
	}
	var seen uint64
	return s.catalogue(func(b fsm.Backup) bool {
		if b.State != fsm.BackupDone {
			return false
		}
		seen++
		return seen > offset && (limit == 0 || seen <= offset+limit)
	}), nil
}

// resetFinalizer lets this member's node vote without the record of its former votes. Only who is on its host may say so: whether
// a key has voted elsewhere is known there alone.
func (s *Server) resetFinalizer(*http.Request) (answer, error) {
	if s.cfg.ResetFinalizer == nil {
		return answer{}, s.noNode()
	}
	keys, err := s.cfg.ResetFinalizer()
	return answer{body: FinalizerReset{append([]string{}, keys...)}}, err
}
