package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"roundtable/drill"
)

// TestDoctorBesideRunningManagers: doctor passes on every member and costs no slot. The checks that depend on this
// machine's disk, clock and other processes are left out.
func TestDoctorBesideRunningManagers(t *testing.T) {
	t.Parallel()
	b := start(t, drill.Options{Secure: true})
	for _, m := range b.Members {
		b.Eventually(time.Minute, "doctor passes on "+m.ID, func(ctx context.Context) error {
			// The exit code also depends on the checks that are left out.
			doctor := exec.CommandContext(ctx, filepath.Join(built, "roundtable"), "doctor", "--home", m.Home, "-o", "json")
			doctor.Env = append(os.Environ(), b.Environment()...)
			out, _ := doctor.Output()
			var report struct {
				Checks []struct{ Name, Status string }
			}
			if err := json.Unmarshal(out, &report); err != nil {
				return fmt.Errorf("%w: %s", err, out)
			}
			missing := []string{
				"config", "manager", "certificate", "permissions", "ports", "member", "member", "nodeos", "nodeos config",
				"chain data", "peers", "chain id", "signer", "signing key", "repository",
			}
			for _, c := range report.Checks {
				if c.Name == "peers" && c.Status != "ok" { // the nodes dial each other, so half of the dials are duplicates
					return fmt.Errorf("not all peers are connected: %s", out)
				}
				if i := slices.Index(missing, c.Name); i >= 0 && c.Status == "ok" {
					missing = slices.Delete(missing, i, i+1)
				}
			}
			if len(missing) > 0 {
				return fmt.Errorf("not ok: %v in %s", missing, out)
			}
			return nil
		})
	}
	b.CheckSlots(false)
}
