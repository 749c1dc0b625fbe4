package proc

import (
	"os"
	"strconv"
)

// ThreadCPUs returns the most common CPU affinity list among a process's threads, excluding its main thread; "" if no
// other thread can be read.
func (f FS) ThreadCPUs(pid int) (most string) {
	tasks := FS(f.Path(pid, "task"))
	entries, _ := os.ReadDir(string(tasks))
	count := map[string]int{}
	for _, entry := range entries {
		id, _ := strconv.Atoi(entry.Name())
		status, _ := tasks.Fields(id, "status")
		if list := status["Cpus_allowed_list"]; id != pid && list != "" {
			count[list]++
			if count[list] > count[most] {
				most = list
			}
		}
	}
	return most
}
