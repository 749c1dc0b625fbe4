package reader

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"roundtable/test/box"
	"roundtable/test/kit"
)

// excerpt returns the commands that follow the comment <!-- tested: NAME --> in the manual.
func excerpt(t *testing.T, name string) string {
	t.Helper()
	block := regexp.MustCompile("(?s)<!-- tested: " + name + " -->\n```sh\n(.*?\n)```\n")
	found := block.FindStringSubmatch(kit.ReadFile(t, "../../docs/reader.md"))
	if found == nil {
		t.Fatalf("the manual has no block named %q", name)
	}
	return found[1]
}

func shell(dir, commands string) *exec.Cmd {
	cmd := exec.Command("bash", "-euo", "pipefail", "-c", commands)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "PATH="+built+":"+os.Getenv("PATH"))
	return cmd
}

// enter runs commands, which must succeed and print certain texts.
func enter(t *testing.T, dir, commands string, want ...string) {
	t.Helper()
	out, err := shell(dir, commands).CombinedOutput()
	for _, text := range want {
		if err != nil || !strings.Contains(string(out), text) {
			t.Fatalf("%s\nerror %v, want %q in:\n%.3000s", commands, err, text, out)
		}
	}
}

func TestTheManualWithoutACluster(t *testing.T) {
	if testing.Short() {
		t.Skip("starts real processes")
	}
	t.Parallel()
	dir := t.TempDir()
	recording := kit.ReadFile(t, "../../node/reader/internal/readertest/testdata/history.dmlog.gz")
	kit.WriteFile(t, filepath.Join(dir, "deep-mind.log.gz"), recording)
	const standIns = "nodeos() { zcat deep-mind.log.gz; }; jq() { cut -d, -f2; }\n"
	enter(t, dir, standIns+excerpt(t, "convert"), "reach block 99", `"number":117`, "FIRE BLOCK 117 ")

	here := strings.NewReplacer("0000012300", "0000000000", "s3://firehose/eos", ".")
	enter(t, dir+"/blocks", "install -m 600 /dev/null reader.env\n"+here.Replace(excerpt(t, "inspect files")),
		"\n99 ", "blocks 2 to 99: no gap and no damage")

	// The blocks so far reach the store, although nobody takes the output.
	enter(t, dir, "! roundtable reader deep-mind.log.gz --fire --out cut | true; ls cut/one-blocks",
		"broken pipe", "0000000002-")
}

func TestTheManualsSandbox(t *testing.T) {
	if testing.Short() {
		t.Skip("starts real processes")
	}
	t.Parallel()
	program, err := filepath.Abs(newGrpcurl(t).program)
	box.Must(t, err)
	dir := t.TempDir()
	sandbox := shell(dir, "exec >greeting 2>&1\nexec "+excerpt(t, "start the sandbox"))
	box.Must(t, sandbox.Start())
	t.Cleanup(func() { box.Must(t, errors.Join(sandbox.Process.Signal(syscall.SIGTERM), sandbox.Wait())) })
	var greeting []byte
	box.Eventually(t, patience, "the sandbox's greeting", func(context.Context) error {
		greeting, _ = os.ReadFile(filepath.Join(dir, "greeting")) // it may not exist yet
		if !strings.Contains(string(greeting), "^C ends it") {
			return errors.New(string(greeting))
		}
		return nil
	})
	suggested := regexp.MustCompile(`(?m)^  (export ROUNDTABLE_SERVER=.+|roundtable reader .+|grpcurl .+)$`)
	commands := suggested.FindAllString(string(greeting), -1)
	if len(commands) != 3 {
		t.Fatalf("the greeting:\n%s", greeting)
	}
	// The stream has no end, so grpcurl is ended after its first block.
	first := `grpcurl() { exec 3< <(exec "` + program + `" -max-time 90 "$@"); grep -m1 '"step"' <&3; kill $!; }` + "\n"
	enter(t, dir, first+strings.Join(commands, "\n"), "r1\n  state     running", "STEP_NEW")
}
