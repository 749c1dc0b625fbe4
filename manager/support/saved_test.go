package support

import (
	"os"
	"slices"
	"testing"

	"roundtable/config"
)

// A crash or a full disk can leave half a line in the saved log.
func TestATornLineDoesNotSpoilTheNext(t *testing.T) {
	for name, rest := range map[string]string{"whole lines": "", "half a line": `{"id":17`} {
		t.Run(name, func(t *testing.T) {
			home := t.TempDir()
			l, log := newLog(config.Default())
			log.Info("before the crash")
			saveNow(l, home)
			text, err := os.ReadFile(savedFile(home))
			if err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(savedFile(home), append(text, rest...), 0o600); err != nil {
				t.Fatal(err)
			}
			l, log = newLog(config.Default())
			saved, _ := l.Load(home)
			log.Info("after the crash")
			saveAfter(l, home, saved)

			l, _ = newLog(config.Default())
			_, _ = l.Load(home)
			if all, _ := readAll(l, Query{}); !slices.Contains(all, "after the crash") {
				t.Errorf("the saved log has only %q", all)
			}
		})
	}
}
