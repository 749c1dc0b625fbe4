package kit

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// This file finds the programs that tests need.

// FindTool returns the path of a program of a Debian package. If it is missing, the test is skipped, except in CI.
func FindTool(t *testing.T, name, debianPackage string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		missing(t, name+" is missing: apt-get install "+debianPackage)
	}
	return path
}

// NeedToolOption treats a program as missing if its help does not list an option.
func NeedToolOption(t *testing.T, option, program string, args ...string) {
	t.Helper()
	help, _ := exec.CommandContext(t.Context(), program, append(args, "--help")...).CombinedOutput() // some exit with 1
	if !strings.Contains(string(help), strings.TrimLeft(option, "-")) {
		missing(t, program+" is too old: it has no "+option)
	}
}

func missing(t *testing.T, why string) {
	t.Helper()
	if os.Getenv("CI") == "true" {
		t.Fatal(why)
	}
	t.Skip(why)
}
