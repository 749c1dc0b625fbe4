// Package docs compares the documentation with the program: links and anchors are valid, named files and commands exist, every alert and
// error code is explained, and the quickstart is executed as written. Read pages_test.go first.
package docs

import (
	"os"
	"testing"

	"roundtable/test/box"
)

var built string

func TestMain(m *testing.M) {
	os.Exit(box.Main(m, &built, "cmd/roundtable", "cmd/simnodeos"))
}
