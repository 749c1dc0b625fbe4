package api

import (
	"context"
	"regexp"
	"slices"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster/control/operations"
	"roundtable/fsm"
	"roundtable/internal/feature/downtime"
)

const (
	maxTaskLimit = fsm.MaxTask * time.Millisecond
	maxKeep      = 3650 * day
)

// repositoryPattern matches the NAME in config.toml's [backup.repositories.NAME].
var repositoryPattern = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,62}$`)

type taskDurations struct{ keep, limit, queue time.Duration }

// parseTask validates the fields that all backup operations share, so that a typo never enters the raft log.
func (b *backups) parseTask(repository, member, keep, limit, queue string) (d taskDurations, err error) {
	if repository != "" && !repositoryPattern.MatchString(repository) {
		return d, badInput("use its name in config.toml: [backup.repositories.NAME]",
			`"repository" cannot be %.64q`, repository)
	}
	if err := checkOptionalMember(b.state(), member); err != nil {
		return d, err
	}
	if d.keep, err = durationField("keep", keep, minTTL, maxKeep); err != nil {
		return d, err
	}
	if d.limit, err = durationField("limit", limit, minLimit, maxTaskLimit); err != nil {
		return d, err
	}
	d.queue, err = durationField("queue", queue, minLimit, maxQueue)
	return d, err
}

func badBackupKind(kind string) error {
	return badInput("data (blocks and state) stops the node briefly; snapshot (a chain snapshot) keeps it running",
		`"kind" must be data or snapshot, not %.32q`, kind)
}

func (b *backups) create(r *Request) (Response, error) {
	var body wire.BackupRequest
	if err := r.Decode(&body); err != nil {
		return Response{}, err
	}
	if !slices.Contains(backupKinds, body.Kind) {
		return Response{}, badBackupKind(body.Kind)
	}
	d, err := b.parseTask(body.Repository, body.Member, body.Keep, body.Limit, body.Queue)
	if err != nil {
		return Response{}, err
	}
	return r.Start(body, func(ctx context.Context, key string) (uint64, error) {
		return b.cfg.Operations.Backup(downtime.Accept(ctx, body.AcceptDowntime), operations.BackupRequest{
			Copies: body.Kind, Member: body.Member, Repository: body.Repository, Keep: d.keep, Limit: d.limit, Queue: d.queue,
		}, key)
	})
}

func (b *backups) restore(r *Request) (Response, error) {
	var body wire.RestoreRequest
	if err := r.Decode(&body); err != nil {
		return Response{}, err
	}
	backup, err := b.find(r.PathValue("id"))
	if err != nil {
		return Response{}, err
	}
	if body.Member == "" {
		return Response{}, badInput(`such as {"member":"m2"}: its node is stopped and its data moved aside`,
			`"member" must be given: the member to restore the backup to`)
	}
	d, err := b.parseTask("", body.Member, "", body.Limit, body.Queue)
	if err != nil {
		return Response{}, err
	}
	req := operations.RestoreRequest{
		Backup: backup.ID, Member: body.Member, Limit: d.limit, Queue: d.queue,
		ReplaceHistory: body.ReplaceHistory, AcceptHistoryLoss: body.AcceptHistoryLoss,
	}
	return r.Start(body, func(ctx context.Context, key string) (uint64, error) {
		return b.cfg.Operations.Restore(ctx, req, key)
	})
}

func (b *backups) verify(r *Request) (Response, error) {
	var body wire.VerifyRequest
	if err := r.Decode(&body); err != nil {
		return Response{}, err
	}
	backup, err := b.find(r.PathValue("id"))
	if err != nil {
		return Response{}, err
	}
	d, err := b.parseTask("", body.Member, "", body.Limit, body.Queue)
	if err != nil {
		return Response{}, err
	}
	return r.Start(body, func(ctx context.Context, key string) (uint64, error) {
		return b.cfg.Operations.Verify(ctx, operations.VerifyRequest{
			Backup: backup.ID, Member: body.Member, Trial: body.Trial, Limit: d.limit, Queue: d.queue,
		}, key)
	})
}

func (b *backups) sweep(r *Request) (Response, error) {
	var body wire.SweepRequest
	if err := r.Decode(&body); err != nil {
		return Response{}, err
	}
	d, err := b.parseTask(body.Repository, body.Member, "", body.Limit, body.Queue)
	if err == nil && body.Unknown {
		err = r.Require(wire.Admin)
	}
	if err != nil {
		return Response{}, err
	}
	return r.Start(body, func(ctx context.Context, key string) (uint64, error) {
		return b.cfg.Operations.Sweep(ctx, operations.SweepRequest{
			Repository: body.Repository, Member: body.Member, Unknown: body.Unknown, Limit: d.limit, Queue: d.queue,
		}, key)
	})
}

func (b *backups) scan(r *Request) (Response, error) {
	var body wire.ScanRequest
	if err := r.Decode(&body); err != nil {
		return Response{}, err
	}
	d, err := b.parseTask(body.Repository, body.Member, "", body.Limit, body.Queue)
	if err != nil {
		return Response{}, err
	}
	req := operations.ScanRequest{Repository: body.Repository, Member: body.Member, Limit: d.limit, Queue: d.queue}
	return r.Start(body, func(ctx context.Context, key string) (uint64, error) {
		return b.cfg.Operations.Scan(ctx, req, key)
	})
}
