package test

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestSummaryEndsWithTheFailures(t *testing.T) {
	output := "ok  \ta\t1s\n--- FAIL: TestB (1s)\n    b_test.go:3: the cause\n" + strings.Repeat("    a log line\n", 500) +
		"FAIL\nFAIL\tb\t1s\nok  \tc\t1s\n== lint\nd.go:1: unused\nmake: *** [lint] Error 1\n"
	cmd := exec.Command("./summary.sh", "sh", "-c", "cat; exit 3")
	cmd.Stdin, cmd.Env = strings.NewReader(output), append(os.Environ(), "SUMMARY_LOG=", "TMPDIR="+t.TempDir())
	out, _ := cmd.Output()
	summary, whole := strings.CutPrefix(string(out), output)
	if code := cmd.ProcessState.ExitCode(); code != 3 || !whole {
		t.Fatalf("exit code %d, want 3 and the command's whole output:\n%s", code, out)
	}
	if !strings.Contains(summary, "the cause") || !strings.Contains(summary, "d.go:1: unused") ||
		!strings.HasSuffix(summary, "FAIL\tb\tTestB\n    b_test.go:3: the cause\nFAIL\tmake: *** [lint] Error 1\n") ||
		strings.Count(summary, "\n") > 60 {
		t.Errorf("the summary is:\n%s", summary)
	}
}
