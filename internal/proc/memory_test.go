package proc

import (
	"testing"
	"testing/fstest"
)

func TestFreeMemory(t *testing.T) {
	for name, c := range map[string]struct {
		group string
		files map[string]string
		want  Memory
	}{
		"no limit": {"0::/a", map[string]string{"a/memory.max": "max\n"}, Memory{10240, 2048}},
		"a parent's limit": {"0::/a/b", map[string]string{
			"a/memory.max": "900\n", "a/memory.current": "800\n", "a/b/memory.swap.max": "0\n",
			"a/memory.stat": "shmem 500\nactive_file 30\ninactive_file 20\n",
		}, Memory{150, 0}},
		"throttled": {"0::/", map[string]string{"memory.high": "100", "memory.current": "120"}, Memory{0, 2048}},
		"a container with version 1": {"4:memory:/docker/x\n0::/", map[string]string{
			"memory/memory.limit_in_bytes": "900", "memory/memory.usage_in_bytes": "600",
			"memory/memory.stat": "total_inactive_file 100\n",
		}, Memory{400, 2048}},
	} {
		root := fstest.MapFS{
			"proc/meminfo":     {Data: []byte("MemAvailable:  10 kB\nSwapFree:  2 kB\n")},
			"proc/self/cgroup": {Data: []byte(c.group)},
		}
		for file, text := range c.files {
			root["sys/fs/cgroup/"+file] = &fstest.MapFile{Data: []byte(text)}
		}
		if got, err := FreeMemory(root); err != nil || got != c.want {
			t.Errorf("%s: got %+v, %v; want %+v", name, got, err, c.want)
		}
	}
	if got, err := FreeMemory(fstest.MapFS{}); err == nil {
		t.Errorf("without /proc: got %+v, want an error", got)
	}
}
