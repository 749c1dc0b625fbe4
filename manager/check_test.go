package manager

import (
	"path/filepath"
	"strings"
	"testing"

	"roundtable/manager/internal/jobs/spec"
)

func TestNoWarningAboutAJobHidesAnother(t *testing.T) {
	dir := t.TempDir()
	input := filepath.Join(dir, "input")
	output := filepath.Join(dir, "output")
	var v Verdict
	v.checkAccess(&spec.Command{Read: []string{input}, Write: []string{output}}, "no Landlock")
	for _, want := range []string{input, output, "no Landlock"} {
		if !strings.Contains(v.Warning, want) {
			t.Errorf("got the warning %q, want %q in it", v.Warning, want)
		}
	}
	for _, want := range []string{"access", "Landlock"} {
		if strings.Count(v.Hint, want) != 1 {
			t.Errorf("got the hint %q, want %q in it once", v.Hint, want)
		}
	}
}
