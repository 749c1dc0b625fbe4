package main

import (
	"context"
	"slices"
	"time"

	"roundtable/internal/proc"
)

// job is a test in its own process.
type job struct {
	test
	places  int // how many clusters it runs at a time
	seconds float64
	run     func()
}

// queue runs jobs side by side without overloading the machine.
type queue struct {
	places int
	// busy watches the machine for a moment, and reports whether another job would overload it.
	busy func(context.Context) bool
}

// run starts the first job that fits, again and again. It returns when all that it started have ended.
func (q queue) run(ctx context.Context, jobs []job) {
	free, freed := q.places, make(chan int, len(jobs))
	for len(jobs) > 0 && ctx.Err() == nil {
		next := slices.IndexFunc(jobs, func(j job) bool { return min(j.places, q.places) <= free })
		switch {
		case next < 0 || len(freed) > 0:
			free += <-freed
		case free == q.places || !q.busy(ctx):
			j := jobs[next]
			places := min(j.places, q.places)
			jobs, free = slices.Delete(jobs, next, next+1), free-places
			go func() {
				j.run()
				freed <- places
			}()
		}
	}
	for free < q.places {
		free += <-freed
	}
}

// machineIsBusy reports whether less than a quarter of the CPUs' time was left over. Processes with a low priority
// give way, so their time counts as left over. Without /proc, only the queue's places limit the load.
func machineIsBusy(ctx context.Context) bool {
	before, err := proc.Default.CPUTimes()
	if err != nil {
		return false
	}
	select {
	case <-ctx.Done():
		return true
	case <-time.After(time.Second):
	}
	now, err := proc.Default.CPUTimes()
	busy, nice, idle := now.Busy-before.Busy, now.Nice-before.Nice, now.Idle-before.Idle
	return err == nil && busy-nice > 3*(idle+nice)
}
