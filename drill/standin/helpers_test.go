package standin

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestANodeIsThreeProcesses(t *testing.T) {
	t.Parallel()
	r := newRig(t, "a", writeGenesis(t))
	names := func() (list []string) {
		all, _ := filepath.Glob("/proc/[0-9]*")
		for _, dir := range all {
			args, _ := os.ReadFile(dir + "/cmdline") // a process may end meanwhile
			if name, _ := os.ReadFile(dir + "/comm"); strings.Contains(string(args), r.path()) {
				list = append(list, strings.TrimSpace(string(name)))
			}
		}
		slices.Sort(list)
		return list
	}
	p := r.start()
	until(t, "the helpers run", func() bool { return slices.Equal(names(), []string{"nodeos", monitor, trampoline}) })
	p.signal(os.Kill)
	until(t, "the helpers end with the node", func() bool { return len(names()) == 0 })
}
