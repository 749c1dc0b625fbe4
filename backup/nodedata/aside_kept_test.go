package nodedata

import "testing"

func TestKeptNamesTheMostValuableOfAllFolders(t *testing.T) {
	var got Kept
	got.add("1", []file{{rel: "blocks/blocks.log"}})
	got.add("2", []file{{rel: "state-history/trace_history.log"}})
	got.add("3", []file{{rel: "blocks/blocks.log"}})
	if want := (Kept{Folders: 3, Dir: "1", What: "state history"}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
