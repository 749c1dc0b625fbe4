package trial

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"roundtable/node"
)

func TestCheckGateJudgesByTheLog(t *testing.T) {
	sim := buildSim(t) + " --sim-calibration 0s"
	for _, c := range []struct {
		name, script string
		want         error
		text         string
	}{
		{"wrapper that execs", `exec SIM "$@"`, nil, ""},
		{"wrapper that waits", `SIM "$@"; exit $?`, nil, ""},
		{"version number of Leap", `exec SIM --sim-version v5.0.3wax02 "$@"`, nil, ""},
		{"one write", `echo; exec SIM --sim-one-write "$@"`, nil, ""},
		{"one write, filtered", `SIM --sim-one-write "$@" | grep --line-buffered ""`, ErrGateUnsupported, "filter"},
		{"Leap 5", `exec SIM --sim-leap "$@"`, nil, ""},
		{"Leap 4", `exec SIM --sim-leap --sim-version v4.0.6 "$@"`, ErrGateUnsupported, "unknown line"},
		{"line of Leap", `exec SIM --sim-start-line leap5 "$@"`, ErrGateUnsupported, `unknown line "Starting block #2 at `},
		{"no line", `exec SIM --sim-start-line none "$@"`, ErrGateUnsupported, "without announcing"},
		{"stdout redirected", `exec SIM "$@" >/dev/null`, ErrGateUnsupported, "stdout is redirected"},
		{"unknown option", `exec SIM --no-such-option "$@"`, ErrGateUnchecked, "no-such-option"},
		{"missing library", `echo "libatomic.so.1: cannot open" >&2; exit 127`, ErrGateUnchecked, "exit code 127: libatomic"},
		{"arguments dropped", `exec sleep 600`, ErrCannotRun, `pass on "$@"`},
		{"no version either", `exit 126`, ErrCannotRun, "exit code 126"},
		{"not a nodeos", `exit 0`, ErrGateUnchecked, "exited before its first block"},
	} {
		program := wrapperScript(t, strings.ReplaceAll(c.script, "SIM", sim)) // before any test forks: ETXTBSY
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			_, err := CheckProgram(t.Context(), node.Program{Path: program})
			if !errors.Is(err, c.want) || err != nil && !strings.Contains(err.Error(), c.text) {
				t.Errorf("got %v, want %v with %q", err, c.want, c.text)
			}
		})
	}
}

func TestCheckGateLeavesNothingOfAProgramThatHangs(t *testing.T) {
	program := wrapperScript(t, "exec sleep 600")
	tmp := t.TempDir()
	t.Setenv("TMPDIR", tmp)
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	_, err := CheckProgram(ctx, node.Program{Path: program})
	if !errors.Is(err, ErrGateUnchecked) || !errors.Is(err, context.DeadlineExceeded) {
		t.Error(err)
	}
	if left, err := os.ReadDir(tmp); err != nil || len(left) > 0 {
		t.Error(left, err)
	}
}

func TestCheckProgramPassesASoundNodeos(t *testing.T) {
	t.Attr("ci", "real")
	program := wrapperScript(t, "exec "+nodeosUnderTest(t)+` "$@"`)
	if warnings, err := CheckProgram(t.Context(), node.Program{Path: program}); len(warnings) > 0 || err != nil {
		t.Errorf("got the warnings %q and the error %v, want neither", warnings, err)
	}
}

func TestCheckProgramNamesWhatIsMissing(t *testing.T) {
	sim := buildSim(t) + " --sim-calibration 0s"
	scripts := map[string]string{
		"without exec": `SIM "$@"; exit $?`,
		"did not stop": `exec SIM --sim-slow-stop 1m "$@"`,
	}
	for _, line := range []string{"Produced block", "Received block", "Aborting block", "Producing Block", "Not producing"} {
		scripts[line] = `exec SIM --sim-mute '` + line + `' "$@"`
	}
	for want, script := range scripts {
		program := wrapperScript(t, strings.ReplaceAll(script, "SIM", sim))
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			got, err := CheckProgram(t.Context(), node.Program{Path: program})
			if len(got) != 1 || !strings.Contains(got[0], want) || err != nil {
				t.Errorf("got %q and the error %v, want one warning with %q", got, err, want)
			}
		})
	}
}
