package drill

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	apiwire "roundtable/api/wire"
	"roundtable/internal/hint"
)

// Scenarios in which a member is alive but impaired, or all members have the same fault.
var degradedScenarios = []scenario{
	{name: "disk-slow", help: "each write of the holder takes 250 ms, and the raft leader is killed",
		act: (*drill).slowElection, limits: oneWindow, fresh: true, skipBaselines: reasonRaftLog},
	{name: "log-stuck", help: "a standby cannot write its raft log; every member must report it",
		act: (*drill).stuckLog, keepsHolder: true, mustMissNothing: true, skipBaselines: reasonRaftLog},
	{name: "chain-lost", help: "cut all members off from the other producers; every member must report it",
		needs: needOtherProducers, act: (*drill).loseChain, skipBaselines: "they have no alerts"},
	{name: "blocks-late", help: "the holder's blocks arrive 3 s late, for two windows",
		needs: needOtherProducers, act: (*drill).lateBlocks, limits: oneWindow, fresh: true,
		skipBaselines: reasonNoWatchdogs},
	{name: "blocks-lost", help: "the holder's blocks reach nobody, for two windows",
		needs: needOtherProducers, act: (*drill).lostBlocks, limits: oneWindow, fresh: true,
		skipBaselines: reasonNoWatchdogs},
}

const (
	slowWriteDelay   = 250 * time.Millisecond
	slowElectionTime = 10 * time.Second // exceeds the missed-slot limit, so the run fails if no leader is elected
	blockDelay       = 3 * time.Second
	alertTimeout     = 10 * time.Second // for an alert to appear, on top of one round of the schedule
)

// needOtherProducers adds other producers behind the network proxies.
func needOtherProducers(o *Options) {
	o.Wire = true
	o.Producers = max(o.Producers, 3)
}

// degrade injects a fault, waits for its effect, and removes the fault.
func (d *drill) degrade(ctx context.Context, what string, set func(on bool) error, wait func() error) (Event, error) {
	e, err := d.beginEvent(ctx, what)
	if err == nil {
		err = set(true)
	}
	if err != nil {
		return e, err
	}
	err = wait()
	e.HealedAt = time.Now()
	e.Took = time.Since(e.At)
	return e, errors.Join(err, set(false))
}

func (d *drill) lostBlocks(ctx context.Context) (Event, error) {
	return d.withholdBlocks(ctx, "lost blocks", func(m *Member, on bool) error {
		if !on {
			return d.Heal()
		}
		return d.cutLinks(m, d.endpoints(), true, false, true)
	})
}

func (d *drill) lateBlocks(ctx context.Context) (Event, error) {
	return d.withholdBlocks(ctx, "late blocks", func(m *Member, on bool) error {
		switch w, ok := d.network.(*proxyNetwork); {
		case !ok:
			return hint.New("drill: only the proxies can delay the blocks of one node", "omit --netns")
		case on:
			w.delayNode(m, blockDelay)
		default:
			w.delayNode(m, 0)
		}
		return nil
	})
}

// withholdBlocks applies a fault to the holder for two of our windows. The holder must give up the lease before the
// second window.
func (d *drill) withholdBlocks(ctx context.Context, what string, set func(m *Member, on bool) error) (Event, error) {
	m, err := d.holder(ctx)
	if err != nil {
		return Event{What: what}, err
	}
	return d.degrade(ctx, what+" of "+m.ID, func(on bool) error { return set(m, on) }, func() error {
		if err := errors.Join(d.waitForOurWindow(ctx), d.waitForOurWindow(ctx)); err != nil {
			return err
		}
		if holder, err := d.holder(ctx); err != nil || holder == m {
			return errors.Join(err, fmt.Errorf("drill: %s did not give up the lease before our second window", m.ID))
		}
		return d.waitForWindowEnd(ctx, time.Now())
	})
}

func (d *drill) loseChain(ctx context.Context) (Event, error) {
	return d.provokeAlert(ctx, "all members lose the chain", apiwire.AlertChainLost, func(on bool) error {
		if !on {
			return d.Heal()
		}
		return d.cutLinks(d.others.Member, d.endpoints(), true, true, true)
	})
}

// stuckLog makes the kernel reject a manager's writes immediately, as a full disk does.
func (d *drill) stuckLog(ctx context.Context) (Event, error) {
	m, err := d.standby(ctx)
	if err != nil {
		return Event{What: "failing writes"}, err
	}
	var original unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_FSIZE, &original); err != nil {
		return Event{What: "failing writes"}, err
	}
	return d.provokeAlert(ctx, "failing writes of "+m.ID, apiwire.AlertLogStuck, func(on bool) error {
		limit := original
		if on {
			limit.Cur = 0
		}
		return unix.Prlimit(m.PID(), unix.RLIMIT_FSIZE, &limit, nil)
	})
}

// provokeAlert keeps a fault active until every member shows an alert, and then waits until none does.
func (d *drill) provokeAlert(ctx context.Context, what, code string, set func(on bool) error) (Event, error) {
	e, err := d.degrade(ctx, what, set, func() error {
		return d.awaitAlert(ctx, code, true, d.roundTime()+alertTimeout)
	})
	if err != nil {
		return e, err
	}
	e.What += fmt.Sprintf(", reported after %.1f s", e.Took.Seconds())
	return e, d.awaitAlert(ctx, code, false, d.roundTime()+settleTimeout)
}

func (d *drill) awaitAlert(ctx context.Context, code string, want bool, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return Poll(ctx, settlePollInterval, func(ctx context.Context) error {
		for _, m := range d.Members {
			o, err := d.overviewOf(ctx, m)
			switch shown := slices.ContainsFunc(o.Alerts, func(a apiwire.Alert) bool { return a.Code == code }); {
			case err != nil:
				return err
			case want && !shown:
				return fmt.Errorf("drill: %s does not show the alert %s", m.ID, code)
			case shown && !want:
				return fmt.Errorf("drill: %s still shows the alert %s", m.ID, code)
			}
		}
		return nil
	})
}

// slowElection kills the leader. One of the two remaining voters takes longer than the initial election timeout to
// vote.
func (d *drill) slowElection(ctx context.Context) (Event, error) {
	leader, noLeader := d.leader(ctx)
	holder, noHolder := d.holder(ctx)
	if err := errors.Join(noLeader, noHolder); err != nil {
		return Event{What: "slow disk"}, err
	}
	return d.degrade(ctx, fmt.Sprintf("slow disk of %s, and kill of %s", holder.ID, leader.ID), func(on bool) error {
		if !on {
			return errors.Join(d.UnstallDisk(holder), d.restartIfStopped(ctx, leader))
		}
		if err := d.delayWrites(holder, slowWriteDelay.String()); err != nil {
			return err
		}
		return d.KillMember(ctx, leader)
	}, func() error { return d.sleepAndRevive(ctx, slowElectionTime) })
}
