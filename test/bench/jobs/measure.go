package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"roundtable/api/wire"
	"roundtable/clock"
	"roundtable/drill"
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
	// The fields of proc_pid_stat(5), counted from 1. The first two end with the program's name in brackets.
	const afterName, utime, stime, cutime, cstime, rss = 3, 14, 15, 16, 17, 24
	const tick = 10 * time.Millisecond
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return cost{}, err
	}
	fields, values := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:])), map[int]int64{}
	if len(fields) <= rss-afterName {
		return cost{}, fmt.Errorf("/proc/%d/stat has too few fields", pid)
	}
	for _, n := range []int{utime, stime, cutime, cstime, rss} {
		if values[n], err = strconv.ParseInt(fields[n-afterName], 10, 64); err != nil {
			return cost{}, fmt.Errorf("/proc/%d/stat: %w", pid, err)
		}
	}
	return cost{
		manager:  time.Duration(values[utime]+values[stime]) * tick,
		programs: time.Duration(values[cutime]+values[cstime]) * tick,
		resident: values[rss] * int64(os.Getpagesize()),
	}, nil
}
