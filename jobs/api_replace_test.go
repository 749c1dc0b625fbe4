package jobs

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"roundtable/api/client"
	"roundtable/api/wire"
)

func TestAJobThatIsAddedAgainDropsNothingUnconfirmed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newWorld(t).client("admin", "a")
		add := func(text string, opts ...client.Option) (wire.JobSet, error) {
			return c.AddJob(t.Context(), wire.JobRequest{ID: "claim", TOML: text}, opts...)
		}
		const limits = "retries = 0\ntimeout = \"1m\"\n"
		_, err := add(limits + claimJob)
		must(t, err)
		set, err := add(limits + strings.Replace(claimJob, "1h", "2h", 1))
		if must(t, err); set.Difference != "change  schedule = every 1h -> every 2h" {
			t.Errorf("got the difference %q, want only the schedule", set.Difference)
		}
		for text, dropped := range map[string]string{
			claimJob: "drop    timeout = 1m\ndrop    retries = 0\n",
			limits + strings.Replace(claimJob, "claimrewards", "unregprod", 1): "drop    action = eosio::claimrewards\n",
		} {
			_, err = add(text)
			wantError(t, err, http.StatusConflict, wire.CodeDropsSettings)
			if !strings.Contains(err.Error(), dropped) {
				t.Errorf("got %v, want %q in it", err, dropped)
			}
		}
		_, err = add(claimJob)
		refusal, _ := errors.AsType[*client.Error](err)
		set, err = add(claimJob, client.Confirm(refusal.Confirm))
		if must(t, err); set.Job.Definition.Retries == 0 {
			t.Errorf("got %+v, want the confirmed definition", set.Job.Definition)
		}
	})
}
