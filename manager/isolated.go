package manager

import (
	"roundtable/api"
	"roundtable/api/status"
	"roundtable/internal/hint"
	"roundtable/internal/logkey"
)

// isolate lets a relay start even if its raft folder is unusable, because it can serve without a cluster. Other members
// are useless without a cluster, so for them it returns the error.
func (m *manager) isolate(err error) error {
	if err == nil || !m.record().Relay {
		return err
	}
	m.isolationErr = err
	m.log.Error("the raft log cannot be used: this relay serves, but stays out of the cluster", logkey.Err, err)
	return nil
}

func (m *manager) isolatedAlert(api.Config) api.Extension {
	check := func(s *status.Snapshot, alerts *status.Alerts) {
		if m.isolationErr != nil {
			alerts.Add("relay_isolated", "relay %s stays out of the cluster", s.Self).
				Detail(", and only runs its node: %s", hint.Text(m.isolationErr)).Member(s.Self)
		}
	}
	return api.Extension{Name: "isolation", Alerts: status.Rule{Check: check}}
}
