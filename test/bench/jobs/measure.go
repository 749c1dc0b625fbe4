package main

import (
	"context"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/internal/clock"
	"roundtable/internal/proc"
)

// result is what one phase measured.
type result struct {
	hourly  int
	length  time.Duration
	counts  wire.JobCounts
	delays  []time.Duration
	slots   drill.Report
	members []cost
}

// cost is what a member has used.
type cost struct {
	name     string
	manager  time.Duration // of a CPU
	programs time.Duration // of a CPU, by its children that have ended
	resident int64
}

func (b *bench) measure(ctx context.Context, length time.Duration) (result, error) {
	counts, before, err := b.read(ctx)
	if err != nil {
		return result{}, err
	}
	began, first := time.Now(), drill.SlotNow()
	if err := clock.Sleep(ctx, length); err != nil {
		return result{}, err
	}
	r, last := result{hourly: b.hourly, length: time.Since(began)}, drill.SlotNow()
	if r.counts, r.members, err = b.read(ctx); err != nil {
		return r, err
	}
	r.counts.Done -= counts.Done
	r.counts.Failed -= counts.Failed
	r.counts.Skipped -= counts.Skipped
	for i, c := range before {
		r.members[i].manager -= c.manager
		r.members[i].programs -= c.programs
	}
	if r.slots, err = b.Check(ctx, first, last); err != nil { // it takes a second, in which the last programs start
		return r, err
	}
	r.delays, err = b.delays(began, began.Add(r.length))
	return r, err
}

// read returns the firings of all jobs and the costs of each member so far.
func (b *bench) read(ctx context.Context) (sum wire.JobCounts, costs []cost, err error) {
	list, err := b.Members[0].APIClient().Jobs(ctx)
	if err != nil {
		return sum, nil, err
	}
	for _, j := range list.Jobs {
		sum.Done, sum.Failed, sum.Skipped = sum.Done+j.Counts.Done, sum.Failed+j.Counts.Failed, sum.Skipped+j.Counts.Skipped
	}
	o, err := b.Overview(ctx)
	if err != nil {
		return sum, nil, err
	}
	for _, m := range b.Members {
		c, err := costOf(m.PID())
		if err != nil {
			return sum, nil, err
		}
		if c.name = m.ID + ", standby"; m.ID == o.Holder() {
			c.name = m.ID + ", holder"
		}
		if m.ID == o.Leader {
			c.name += ", leader"
		}
		costs = append(costs, c)
	}
	return sum, costs, nil
}

func costOf(pid int) (cost, error) {
	stat, err := proc.Default.Stat(pid)
	return cost{manager: stat.CPU, programs: stat.ChildrenCPU, resident: stat.Resident}, err
}
