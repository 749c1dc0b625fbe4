// Package lastresort tests the last resort with real managers, and a stand-in for an outside API.
package lastresort

import (
	"os"
	"testing"

	"roundtable/test/binaries"
)

var built string

func TestMain(m *testing.M) {
	os.Exit(binaries.Main(m, &built, "cmd/roundtable", "cmd/simnodeos"))
}
