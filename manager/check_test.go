package manager

import (
	"path/filepath"
	"strings"
	"testing"

	"roundtable/config"
	"roundtable/fsm"
	"roundtable/jobs/spec"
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

func TestAReaderIsNotAskedForTheKeysOfActions(t *testing.T) {
	claim := fsm.JobSpec{ID: "claim", Kind: fsm.JobAction}
	for _, isReader := range []bool{false, true} {
		c := config.Default()
		c.Jobs.Dir = t.TempDir()
		c.Manager.Reader = isReader
		got := CheckJobs(t.Context(), c, nil, nil, []fsm.JobSpec{claim})
		if len(got) != 1 || (got[0].Unchecked == "") != isReader {
			t.Errorf("reader %t: got %+v, want the key to be checked unless it is a reader", isReader, got)
		}
	}
}
