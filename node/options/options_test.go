package options

import (
	"slices"
	"testing"
)

func TestArgs(t *testing.T) {
	got := Args([]string{"--blocks-dir", "b", "-e", "--state-dir=\"my s\"", "--deep-mind", "--agent-name", "a=b", "x", "--", "--last"})
	want := []Setting{
		{Key: "blocks-dir", Value: "b"}, {Key: "state-dir", Value: `"my s"`}, {Key: "deep-mind"},
		{Key: "agent-name", Value: "a=b"}, {Key: "last"},
	}
	if !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
}
