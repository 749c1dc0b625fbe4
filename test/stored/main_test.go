package stored

import (
	"os"
	"testing"

	"roundtable/test/binaries"
)

var built string

func TestMain(m *testing.M) {
	binaries.Parallel(3)
	os.Exit(binaries.Main(m, &built, "cmd/roundtable", "cmd/simnodeos"))
}
