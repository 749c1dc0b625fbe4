package node

import (
	"syscall"
	"testing"
)

func TestOnlyADeathIsACrash(t *testing.T) {
	for name, c := range map[string]struct {
		exit Exit
		want bool
	}{
		"a running node exits":      {Exit{Cause: CauseClean, up: true}, true},
		"a signal during the start": {Exit{Cause: CauseSIGSEGV, Signal: syscall.SIGSEGV}, true},
		"a wrapper's exit code":     {Exit{Cause: CauseUnknown, Code: 134}, true},
		"a dirty state":             {Exit{Cause: CauseDirty, Code: 2, Suspect: true}, false},
		"another format":            {Exit{Cause: CauseOtherBuild, Code: 254}, false},
		"a full disk":               {Exit{Cause: CauseDiskFull, up: true}, false},
		"the stop block":            {Exit{Cause: CauseStopBlock, up: true}, false},
		"a kill after a long stop":  {Exit{Cause: CauseStopTimeout, Signal: syscall.SIGKILL, Asked: true, up: true}, false},
	} {
		if got := isCrash(c.exit); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
