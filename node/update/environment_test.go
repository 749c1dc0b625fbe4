package update

import (
	"slices"
	"strings"
	"testing"

	"roundtable/node/versions"
)

// TestNodeosGetsNoneOfOurEnvironment, for example a token for the manager.
func TestNodeosGetsNoneOfOurEnvironment(t *testing.T) {
	env := nodeEnv([]string{"PATH=/usr/bin", "ROUNDTABLE_TOKEN=rt1_x", "NOTIFY_SOCKET=/run/n", "WATCHDOG_USEC=1", "WATCHDOG_PID=2", "JOURNAL_STREAM=8:9", "HOME=/h"}, map[string]string{"B": "2", "A": "1"})
	if want := []string{"PATH=/usr/bin", "HOME=/h", "A=1", "B=2"}; !slices.Equal(env, want) {
		t.Errorf("%s, want %s", strings.Join(env, " "), strings.Join(want, " "))
	}
}

func TestAVersionIsAskedWithTheNodesEnvironment(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.Cfg.Node.Env = map[string]string{"LIBRARIES": "/opt/lib"}
	r.VersionFolder("v1.2.3", `[ "$LIBRARIES" = /opt/lib ] || exit 127; echo v1.2.3`, "")
	u, err := r.openHome()
	if err != nil {
		t.Fatal(err)
	}
	staged, err := u.versions.Stage(t.Context(), versions.Request{Tag: "v1.2.3"}, nil)
	if err != nil || staged.Version != "v1.2.3" {
		t.Errorf("got version %q and error %v, want v1.2.3", staged.Version, err)
	}
}
