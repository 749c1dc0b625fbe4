package runner

import (
	"path/filepath"
	"strings"
	"testing"

	"roundtable/backup/nodedata"
	"roundtable/backup/runner/startplan"
	"roundtable/config"
	"roundtable/test/kit"
)

func TestEachSkippedSnapshotHasAReason(t *testing.T) {
	for name, c := range map[string]struct {
		content []byte
		want    string
	}{
		"snapshots/cut.bin":    {snapshotAt(7, 6)[:30], "is incomplete"},
		"snapshots/empty.bin":  {nil, "is incomplete"},
		"snapshots/spring.bin": {snapshotAt(7, 8), "was made by Spring"},
		"snapshots/page.bin":   {[]byte("<html>Not Found</html>"), "is compressed, or not a chain snapshot"},
		"snapshots/s.bin.gz":   {gzipped(t, snapshotAt(7, 6)), "is compressed"},
		"snapshots/s.bin.part": {snapshotAt(7, 6), "has a name that does not end in .bin"},
		"snapshots/odd.bin":    {snapshotWith(noise(100)), "does not reveal its block"},
		"snapshot.bin.gz":      {gzipped(t, snapshotAt(7, 6)), "is compressed"},
		"snapshots/good.bin":   {snapshotAt(7, 6), ""},
		"snapshot.bin":         {snapshotAt(7, 6), ""},
	} {
		t.Run(name, func(t *testing.T) {
			r := fetcher(t, 0)
			r.starter.leap5 = true
			kit.WriteFile(t, r.paths.Data(name), c.content)
			v, _ := r.starter.survey()
			reason := v.unusedSnapshotsReason()
			if tried := len(v.snapshots()) > 0; tried != (c.want == "") || tried != (reason == "") {
				t.Fatalf("got tried = %t and the reason %q, want %q", tried, reason, c.want)
			}
			if want := filepath.Base(name) + " " + c.want; c.want != "" && !strings.HasPrefix(reason, want) {
				t.Errorf("got %q, want %q", reason, want)
			}
		})
	}
}

func TestARescueChecksTheConfiguredSnapshotAgainstItsChecksum(t *testing.T) {
	content := snapshotAt(7, 6)
	for sum, want := range map[string]bool{sumOf(content): true, sumOf(nil): false} {
		r := fetcher(t, 1<<30)
		file := kit.WriteFile(t, filepath.Join(t.TempDir(), "s.bin"), content)
		r.paths.Config().Bootstrap = config.Bootstrap{Snapshot: file, SHA256: sum}
		tx := r.data.Lock()
		err := tx.Rescue(fromSnapshotFile+file, file, onlyState, nodedata.SuffixDirty)
		tx.Unlock()
		if err != nil {
			t.Fatal(err)
		}
		args, err := r.starter.launchArgs()
		_, unsettled := r.data.Unsettled()
		if loads := len(args) > 0; loads != want || unsettled != want || (err == nil) != want {
			t.Errorf("got %q, error %v and unsettled = %t, want a start from the file = %t", args, err, unsettled, want)
		}
	}
}

func TestANewNodeDoesNotReplayPastASnapshotThatItCannotUse(t *testing.T) {
	for name, c := range map[string]struct {
		file          string
		hasRun, waits bool
	}{
		"compressed":              {file: "snapshots/s.bin.gz", waits: true},
		"compressed, at the top":  {file: "snapshot.bin.gz", waits: true},
		"on a node that has run":  {file: "snapshots/s.bin.gz", hasRun: true},
		"no snapshot by its name": {file: "blocks.tar.gz"},
	} {
		t.Run(name, func(t *testing.T) {
			r := fetcher(t, 0)
			kit.WriteFile(t, r.paths.Data(c.file), gzipped(t, snapshotAt(7, 6)))
			if c.hasRun {
				kit.WriteFile(t, r.paths.Journal(stateSizeFile), []byte("1000\n"))
			}
			v, _ := r.starter.survey()
			if got := v.mustWait(startplan.Plan{Source: startplan.Replay}); got != c.waits {
				t.Errorf("got waits = %t, want %t", got, c.waits)
			}
			if got := v.ignoredSnapshotProblem(); c.waits && !strings.Contains(got, filepath.Base(c.file)) {
				t.Errorf("got %q, want the file's name in it", got)
			}
		})
	}
}
