package control

import (
	"context"

	"roundtable/cluster/health"
)

// checkRestoredRecord refuses a takeover unless the record from which the cluster was restored is still the newest. It
// waits a moment for the repository's answer, because the members may have only just started.
func (m *Manager) checkRestoredRecord(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, takeOverTimeout)
	defer cancel()
	for {
		s, _ := m.cluster.View()
		peers := m.cluster.Peers()
		switch {
		case health.HasNewerRecord(s, peers):
			return refuseTakeOver("the repository has a newer record than the one that this cluster was restored from, "+
				"so the old hosts may be running, and tokens or jobs may have changed",
				"stop the old hosts; then stop these members, empty their homes, and restore again; "+
					"to use this record nevertheless, add --record "+s.Hold.Record)
		case !health.MayHaveNewerRecord(s, peers):
			return nil
		case !Sleep(ctx, reportPollInterval):
			return refuseTakeOver("the repository "+s.Hold.NewestIn+" does not answer, "+
				"so it may have a newer record than the one that this cluster was restored from",
				"see why with: roundtable backup check; if the repository is gone, "+
					"replace it in each member's config.toml by one with another name, and run: roundtable reload")
		}
	}
}
