package drill

import (
	"context"
	"fmt"
	"io"
	"time"

	"roundtable/internal/clock"
	"roundtable/internal/proc"
)

// MeasureIdle prints the share of a core and the resident memory that each manager uses while the cluster does nothing
// but extend the lease.
func (s *Sandbox) MeasureIdle(ctx context.Context, w io.Writer, length time.Duration) error {
	return s.withCluster(ctx, func(d *drill) error {
		if err := clock.Sleep(ctx, 10*time.Second); err != nil { // skip the busier startup phase
			return err
		}
		measure := func() ([]proc.Stat, error) {
			var list []proc.Stat
			for _, m := range s.Managers() {
				stat, err := proc.Default.Stat(m.PID())
				if err != nil {
					return nil, fmt.Errorf("drill: %w", err)
				}
				list = append(list, stat)
			}
			return list, nil
		}
		before, err := measure()
		if err != nil {
			return err
		}
		since := time.Now()
		if err := clock.Sleep(ctx, length); err != nil {
			return err
		}
		now, err := measure()
		if err != nil {
			return err
		}
		o, err := d.Overview(ctx)
		if err != nil {
			return err
		}
		fmt.Fprintf(w, "one idle manager, over %s (the target is at most 2%% of a core and 64 MiB):\n",
			time.Since(since).Round(time.Second))
		for i, m := range s.Managers() {
			role := "standby"
			if m.ID == o.Holder() {
				role = "holder"
			}
			if m.witness {
				role = "witness"
			}
			if m.isReader() {
				role = "reader, without its child process"
			}
			if m.ID == o.Leader {
				role += ", leader"
			}
			share := 100 * (now[i].CPU - before[i].CPU).Seconds() / time.Since(since).Seconds()
			fmt.Fprintf(w, "  %s  %5.2f %% of a core  %5.1f MiB resident  (%s)\n",
				m.ID, share, float64(now[i].Resident)/(1<<20), role)
		}
		keeper, err := proc.Default.Fields(int(s.Members[0].pid.Load()), "status")
		if err == nil {
			fmt.Fprintf(w, "a keeper: %s resident, of which %s is private\n", keeper["VmRSS"], keeper["RssAnon"])
		}
		return err
	})
}
