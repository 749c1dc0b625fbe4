package update

import (
	"slices"
	"testing"
)

func TestDroppedLines(t *testing.T) {
	got := droppedLines(
		"actor-blacklist = a\nactor-blacklist = b\nplugin = p\nhttp-threads = 2\npeer-private-key = secret",
		"actor-blacklist = b\nplugin = q\nhttp-threads = 3\npeer-private-key = other\ngreylist-account = g",
		"greylist-account = h")
	if want := []string{"actor-blacklist = a", "greylist-account = g", "peer-private-key = ***"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
