package worker

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/backup"
)

func TestYieldingIsReportedBeforeTheNextPack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		w, began := &worker{out: json.NewEncoder(&out)}, time.Now()
		stop := w.watchYielding(t.Context(), func() bool { return time.Since(began) < 5*time.Second })
		w.progress(backup.Progress{Text: "restoring"})
		<-time.After(time.Minute)
		stop()
		var got []string
		for text := range strings.Lines(out.String()) {
			var line Line
			if err := json.Unmarshal([]byte(text), &line); err != nil {
				t.Fatal(err)
			}
			got = append(got, line.Progress.Text)
		}
		if want := []string{"restoring", "restoring" + yieldingNote, "restoring"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
