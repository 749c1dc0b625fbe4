package local_test

import (
	"testing"

	"roundtable/test/noderig"
)

func TestMain(m *testing.M) { noderig.Main(m) }
