package relays

import (
	"os"
	"testing"

	"roundtable/test/box"
	"roundtable/test/kit"
)

var built string

func TestMain(m *testing.M) {
	kit.SetParallel(2)
	os.Exit(box.Main(m, &built, "cmd/roundtable", "cmd/simnodeos"))
}
