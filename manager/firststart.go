package manager

import (
	"context"
	"time"

	"roundtable/internal/clock"
	"roundtable/internal/logkey"
	"roundtable/node/local"
)

// firstStartFeature records the first time that a member created by `init --start` is ready. From then on, init no
// longer modifies its home.
func (m *manager) firstStartFeature() feature {
	run := func(ctx context.Context) error {
		for home := m.cfg.Manager.Home; local.IsFirstStart(home) && clock.Sleep(ctx, time.Second) == nil; {
			if !m.hasBecomeReady(ctx) {
				continue
			}
			if err := local.FinishFirstStart(home); err != nil {
				m.log.Debug("cannot record that this member is ready", logkey.Err, err)
			}
		}
		<-ctx.Done()
		return nil
	}
	return feature{
		Name: "first start", Stage: afterAPI, CloseTime: time.Second,
		Open: func(context.Context) (func(context.Context) error, error) { return run, nil },
	}
}

// hasBecomeReady reports whether the member has passed its first start. On error it returns false, and is asked again.
func (m *manager) hasBecomeReady(ctx context.Context) bool {
	if m.cfg.MaySign() && m.local.Gate.Brief().Signatures > 0 {
		return true
	}
	o := m.status.Overview(m.status.Snapshot())
	if stage, _ := local.StartStageOf(o); stage != local.Synced || local.CheckAddress(ctx, o) != nil {
		return false
	}
	return !m.cfg.MaySign() || local.CheckAccounts(ctx, m.local.Client, m.cfg.Node.Producers) == nil
}
