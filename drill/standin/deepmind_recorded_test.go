package standin

import (
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// realRecording returns the path and the text of a recording of a real nodeos.
func realRecording(t *testing.T, name string) (path, text string) {
	t.Helper()
	path, err := filepath.Abs("../../node/reader/internal/readertest/testdata/" + name + ".dmlog.gz")
	noError(t, err)
	f, err := os.Open(path)
	noError(t, err)
	defer f.Close()
	unzipped, err := gzip.NewReader(f)
	noError(t, err)
	lines, err := io.ReadAll(unzipped)
	noError(t, err)
	return path, string(lines)
}

func TestANodePlaysARealRecording(t *testing.T) {
	t.Parallel()
	const blocks = 9 // up to the first block after a fork switch
	path, text := realRecording(t, "forks")
	g := writeGenesis(t)
	producer := newRig(t, "a", g, keyConfig)
	producer.start("-e", "--genesis-json", g).produced(1)
	p := newRig(t, "b", g, deepMindConfig).
		start(args([]string{"--genesis-json", g, "--sim-deep-mind", path}, peers(producer))...)
	p.stdout.wait(t, blocks, `^DMLOG ACCEPTED_BLOCK`)
	p.term()
	if got := p.stdout.String(); !strings.HasPrefix(text, got) || !strings.Contains(got, "DMLOG SWITCH_FORK") {
		t.Errorf("want the beginning of the recording, with a fork switch; it ends with:\n%s", tail(got))
	}
}

// The ABI dump of a restart must not have the ABIs of lost forks or of failed transactions.
func TestRestartsDoNotChangeTheBlocksOfARealRecording(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"forks", "deferred"} {
		path, text := realRecording(t, name)
		var restarted strings.Builder
		for played := range uint32(len(blocksIn(text))) {
			r, err := openRecording(path)
			noError(t, err)
			start, err := r.start(played + 1)
			noError(t, err)
			lines, err := r.block(&node{num: played + 2}, nil)
			noError(t, err)
			restarted.Write(append(start, lines...))
		}
		if diff := cmp.Diff(decode(t, text), decode(t, restarted.String())); diff != "" {
			t.Errorf("%s:\n%s", name, diff)
		}
	}
}
