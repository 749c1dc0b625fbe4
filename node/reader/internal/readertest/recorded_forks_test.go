package readertest

import (
	"fmt"
	"slices"
	"testing"
)

func TestRecordedABIsOfALostForkAreForgotten(t *testing.T) {
	blocks := recorded(t, "forks")
	var got []string
	from := 0
	for i, b := range blocks {
		if i > 0 && b.Header.Previous != blocks[i-1].Id {
			got = append(got, story(blocks[from:i])...)
			got = append(got, fmt.Sprint("back from ", blocks[i-1].Number, " to ", b.Number))
			from = i
		}
	}
	got = append(got, story(blocks[from:])...)

	// The losing producer includes its lost transactions again in each fork. They change the ABI of lab, give fresh its
	// first one, and remove that of other. Firehose's reader would go on using the ABI that was removed.
	lost := []string{
		"executed: setabi",
		"executed: put 1.lost=2, row 1.lost=2",
		"executed: setabi",
		"executed: put 3.lost=2, put ?, row 3.lost=2, row ?",
	}
	expect(t, "story", got, slices.Concat(
		[]string{"executed: put 3.first=1, row 3.first=1"},
		lost,
		[]string{
			"back from 109 to 107",
			"executed: put 3.first=3, put ?, put 3.first=3, row 3.first=3, row ?, row 3.first=3", // lab, fresh, other
			"executed: put 3.first=4, put ?, put 3.first=4, row 3.first=4, row ?, row 3.first=4",
		},
		lost,
		[]string{
			"executed: setabi, put 4.lost=1, row 4.lost=1",
			"back from 116 to 114",
			// Rows get the ABI at the end of their transaction, actions the one at their own time.
			"executed: put 4.first=2, setabi, put 4.won=3, row 4.won=2, row 4.won=3",
			"executed: put 4.won=4, row 4.won=4",
		},
		lost,
		[]string{
			"executed: setabi, put 4.lost=1, row 4.lost=1",
			// Block 122 changed the ABI once more, and was interrupted.
			"back from 121 to 121",
			"executed: put 5.won=1, row 5.won=1",
			"executed: put 5.won=2, row 5.won=2",
		},
	)...)
}

func TestRecordedABIOfALostLegacyForkIsForgotten(t *testing.T) {
	lines := story(recorded(t, "history"))
	expect(t, "the end of the story", lines[len(lines)-5:],
		"executed: setabi",
		"executed: put 1.lost=2, row 1.lost=2",
		"executed: put 1.first=3, row 1.first=3",
		"executed: put 2.first=1, row 2.first=1", // after a restart
		"executed: put 2.first=2, row 2.first=2", // under Savanna
	)
}
