package update

import (
	"strings"
	"testing"
)

func TestAStartObstacleNamesTheBrokenFile(t *testing.T) {
	r := newIdleRig(t)
	r.Template("")
	r.Cfg.Node.Path = "/bin/sh"
	u := r.prepare()
	if err := u.StartObstacle(); err != nil {
		t.Fatal(err)
	}
	r.File("versions/genesis/run.toml", "bad\n")
	if err := u.StartObstacle(); err == nil || !strings.Contains(err.Error(), "run.toml:1:") {
		t.Errorf("got %v, want the line of run.toml", err)
	}
}
