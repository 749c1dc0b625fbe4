package runner

import (
	"bytes"
	"compress/gzip"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/backup/nodedata"
	"roundtable/config"
	"roundtable/internal/clock"
	"roundtable/test/kit"
	"roundtable/test/noderig"
)

func TestASourceThatHasChangedIsUnpackedAgain(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"file", "URL"} {
		t.Run(kind, func(t *testing.T) {
			r := fetcher(t, 1<<30)
			path := filepath.Join(t.TempDir(), "latest.bin.gz")
			b := config.Bootstrap{Snapshot: path}
			if kind == "URL" {
				b.Snapshot = serving(t, func(w http.ResponseWriter, req *http.Request) { http.ServeFile(w, req, path) })
			}
			publish := func(size int) string {
				var packed bytes.Buffer
				content := snapshotWith(noise(size))
				packInto(t, gzip.NewWriter(&packed), content)
				kit.WriteFile(t, path, packed.Bytes())
				return string(content)
			}
			expect := func(when, want string) {
				t.Helper()
				got := kit.ReadFile(t, noderig.Must[string](t)(r.starter.unpacker.chainSnapshot(t.Context(), b)))
				if got != want {
					t.Errorf("%s: got a snapshot of %d bytes, want the one of %d", when, len(got), len(want))
				}
			}
			first := publish(1000)
			expect("at first", first)
			second := publish(2000)
			if kind == "URL" {
				expect("just after the download", first)
				r.now = func() time.Time { return time.Now().Add(2 * downloadLifetime) }
			}
			expect("after the change", second)
		})
	}
}

func TestWhatAnAbandonedSourceLeftIsDeleted(t *testing.T) {
	t.Parallel()
	first := producing(t)
	first.head(3)
	snapshot := first.snapshotElsewhere()
	first.End()
	r := first.beside(t)
	staging := filepath.Join(r.Cfg.Node.DataDir, nodedata.StagingFolder)
	for _, folder := range []string{bootstrapFolder, bootstrapFolder + "-" + dataID, downloadFolder} {
		kit.WriteFile(t, filepath.Join(staging, folder, "part"), "half of the blocks")
	}
	want := []string{kit.WriteFile(t, filepath.Join(staging, dataID, "part"), "belongs to a restore")}
	part := kit.WriteFile(t, filepath.Join(r.Cfg.Node.DataDir, "snapshots", "local", "bootstrap.bin.part"), "half")
	r.Cfg.Bootstrap = config.Bootstrap{Snapshot: snapshot}
	r.begins()
	if kit.Exists(t, part) {
		t.Errorf("got %s, want it removed", part)
	}
	if got := filesIn(staging); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAScriptMayRunForAsLongAsItWrites(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		const limit = time.Hour
		ctx, cancel := untilIdle(t.Context(), limit, dir)
		defer cancel()
		for round := range 10 {
			kit.WriteFile(t, filepath.Join(dir, "blocks.log"), strings.Repeat("block", round+1))
			if err := clock.Sleep(ctx, limit*2/3); err != nil {
				t.Fatalf("round %d: got %v, want more time", round, err)
			}
		}
		if clock.Sleep(ctx, 3*limit) == nil {
			t.Error("without progress: got more time, want an end")
		}
	})
}

func TestAScriptThatWritesNothingIsKilled(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.Cfg.Backup.StepLimit = config.Duration(100 * time.Millisecond)
	script := r.File("fill", "#!/bin/sh\nexec sleep 60\n")
	runner := r.filed()
	_, err := runner.starter.runScript(t.Context(), script, runner.paths.Data(nodedata.StagingFolder, bootstrapFolder))
	if err == nil || !strings.Contains(err.Error(), "wrote nothing") {
		t.Errorf("got %v, want an error that names the lack of progress", err)
	}
}
