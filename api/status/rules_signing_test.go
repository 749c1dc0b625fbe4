package status

import (
	"testing"

	"roundtable/api/wire"
	"roundtable/cluster/health"
)

func TestAMemberWhoseNodeIsDownIsJudgedByItsKeys(t *testing.T) {
	old := health.SigningKey{ID: "6MRyAjQq", State: health.KeyReady, Wanted: health.StageActive}
	next := health.SigningKey{ID: "7T3XhQiL", State: health.KeyMissing, Wanted: health.StagePending}
	for name, tc := range map[string]struct {
		keys []health.SigningKey
		want string
	}{
		"it lacks the next key": {[]health.SigningKey{{ID: old.ID, State: health.KeyReady}}, wire.Critical},
		"it has the next key":   {[]health.SigningKey{{ID: next.ID, State: health.KeyLoaded}}, wire.Warning},
		"it reports no keys":    {nil, wire.Warning},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.report(func(r *health.Report) {
				r.Signing = health.Signing{Known: true, Unmet: health.StagePending, Keys: []health.SigningKey{old, next}}
			}, "a", "b")
			f.report(func(r *health.Report) {
				r.Node, r.Fit, r.Reason = "failed", false, "its node has failed"
				r.Signing = health.Signing{Keys: tc.keys}
			}, "c")
			if got := f.alert(wire.AlertSigningKeyMissing, "a").Severity; got != tc.want {
				t.Errorf("got %s, want %s", got, tc.want)
			}
		})
	}
}
