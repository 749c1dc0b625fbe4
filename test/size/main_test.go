package size

import (
	"flag"
	"os"
	"testing"

	"roundtable/test/box"
)

var (
	built    string
	nodeos   = os.Getenv("ROUNDTABLE_TEST_NODEOS")
	stateMiB = flag.Int("state-mib", 2048, "the least size of the large state")
)

func TestMain(m *testing.M) { os.Exit(box.Main(m, &built, "cmd/roundtable")) }
