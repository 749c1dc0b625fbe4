package relays

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/fsm"
	"roundtable/test/box"
)

func TestTheOnlyProducerStopsOnlyWithConsent(t *testing.T) {
	t.Parallel()
	for _, producers := range []int{1, 3} {
		t.Run(fmt.Sprint(producers, " producers"), func(t *testing.T) {
			t.Parallel()
			b := box.New(t, built, drill.Options{Nodeos: realNodeos, Managers: 1, Producers: producers, Savanna: producers > 1})
			home := b.Members[0].Home
			tag := addVersion(t, home)
			b.Up()
			for _, command := range []string{"restart m1", "backup create --kind data", "backup create --kind snapshot"} {
				args := strings.Fields(command + " --wait")
				if out, err := try(t.Context(), home, args...); err == nil || !strings.Contains(out, "slots are missed") {
					t.Fatalf("%s: got %q, want a refusal that states the cost", command, out)
				}
				run(t, home, append(args, "--yes")...)
				b.AwaitHealthy()
			}
			for _, path := range []string{"/v1/safely_reload", "/v1/snapshot"} {
				expectAnswer(t, home, path, http.StatusConflict, "accept_downtime")
				expectAnswer(t, home, path+"?sync=true&accept_downtime=true", http.StatusOK, "")
				b.AwaitHealthy()
			}
			run(t, home, "upgrade", tag, "--snapshot", "--yes", "--wait")
			b.AwaitHealthy()

			run(t, home, "plan", "add", "often", "--kind", "snapshot", "--blocks", "20", "--accept-downtime")
			b.Eventually(patience, "the plan's backup", func(context.Context) error {
				done := slices.DeleteFunc(b.Operations(fsm.KindBackup), func(o wire.Operation) bool { return o.Outcome != "done" })
				if len(done) < 3 {
					return fmt.Errorf("got %d backups, want 3", len(done))
				}
				return nil
			})
		})
	}
}
