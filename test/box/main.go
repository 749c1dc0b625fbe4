package box

import (
	"fmt"
	"os"
	"testing"

	"roundtable/test/kit"
	"roundtable/test/setup"
)

// Main is kit.RunWithPrograms for tests that can have the custom setup, in which hosts have names.
func Main(m *testing.M, dir *string, programs ...string) int {
	if err := setup.UseOwnHostsFile(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return kit.RunWithPrograms(m, dir, programs...)
}
