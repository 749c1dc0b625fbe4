package cluster

import (
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/config"
	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// watchOpens returns a function that reports whether a file has been opened since its last call.
func watchOpens(t *testing.T, path string) (wasOpened func() bool) {
	t.Helper()
	events, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
	box.Must(t, err)
	t.Cleanup(func() { _ = unix.Close(events) })
	if _, err := unix.InotifyAddWatch(events, path, unix.IN_OPEN); err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	return func() bool {
		n, _ := unix.Read(events, make([]byte, 4096))
		return n > 0
	}
}

func TestUnchangedFilesAreNotReadAgain(t *testing.T) {
	t.Parallel()
	b := layOut(t, drill.Options{Managers: 1})
	m := b.Members[0]
	script := kit.WriteFileMode(t, filepath.Join(m.JobsDir(), "rare.sh"), "#!/bin/sh\n", 0o755)
	job := kit.WriteFile(t, filepath.Join(m.JobsDir(), "rare.toml"), "cron = '0 4 29 2 *'\n[command]\nrun = ['./rare.sh']\n")
	b.Up()
	ask := func() {
		for _, path := range []string{"/cluster", "/cluster/config", "/metrics", "/cluster/members/" + m.ID + "/logs"} {
			if status, _, err := box.HTTP(t.Context(), http.MethodGet, m.API+path); status != http.StatusOK {
				t.Fatalf("%s: got the status %d, %v", path, status, err)
			}
		}
	}
	settingsFile := filepath.Join(m.Home, "config.toml")
	settings, err := config.Load(settingsFile, nil, nil)
	box.Must(t, err)
	opened := map[string]func() bool{}
	for _, path := range []string{settingsFile, filepath.Join(settings.Node.ConfigDir, "config.ini"), script, job} {
		opened[path] = watchOpens(t, path)
	}
	// Each reader has a first reading, and some wait for a healthy node. One that reads at every poll leaves no quiet period.
	const longestPoll = 6 * time.Second
	kit.Await(t, time.Minute, "a period in which no file is opened", func() error {
		time.Sleep(longestPoll)
		ask()
		var again []error
		for path, wasOpened := range opened {
			if wasOpened() {
				again = append(again, fmt.Errorf("%s was opened again", path))
			}
		}
		return errors.Join(again...)
	})
}
