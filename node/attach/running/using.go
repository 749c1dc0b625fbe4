package running

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"

	"roundtable/chain/nodefiles"
	"roundtable/internal/fsutil"
	"roundtable/node"
)

// Using returns the nodes that use a data directory, regardless of process name: processes that write chain files in
// it, and nodes that were started with it. A manager's nodes are included and marked as Managed.
//
// A process that cannot be inspected has only PID, DataDir and Managed set. The PID is <= 0 if the process has locked
// the state from another PID namespace. On error, the list may be incomplete.
func (p Proc) Using(dataDir string) ([]Node, error) {
	pids, err := p.pids()
	if err != nil {
		return nil, err
	}
	folders := []string{dataDir, filepath.Join(dataDir, "blocks"), filepath.Join(dataDir, "state")}
	for i, dir := range folders {
		folders[i] = nodefiles.Resolve(dir)
	}
	inside := func(file string) bool {
		return slices.ContainsFunc(folders, func(dir string) bool { return filepath.Dir(file) == dir })
	}
	var all []Node
	add := func(n Node) {
		if !slices.ContainsFunc(all, func(other Node) bool { return other.PID == n.PID }) {
			all = append(all, n)
		}
	}
	unknown := func(pid int) Node { return Node{PID: pid, DataDir: dataDir, Managed: p.isManaged(pid, dataDir)} }
	for _, pid := range pids {
		files := p.chainFiles(pid)
		if (len(files) == 0 && !p.hasNodeosName(pid)) || p.isCompiler(pid) {
			continue
		}
		n, err := p.At(pid)
		switch {
		case sameFolder(n.DataDir, dataDir): // even if its config.ini cannot be read
			n.Managed = p.isManaged(n.PID, dataDir)
			add(n)
		case n.pathMap == nil && slices.ContainsFunc(files, inside) && (err == nil || p.exists(pid)):
			add(unknown(pid))
		}
	}
	// Unlike /proc, the lock reveals processes of other users and containers.
	pid, locked, err := fsutil.RecordLockHolder(filepath.Join(dataDir, "state", stateFile))
	if locked {
		add(unknown(p.forkOrigin(pid)))
	}
	return all, err
}

func (p Proc) exists(pid int) bool { return len(p.args(pid)) > 0 }

// stateFile is the chain state, which nodeos locks while it runs.
const stateFile = "shared_memory.bin"

// chainFiles returns the block logs and state files that a process has open for writing.
func (p Proc) chainFiles(pid int) (files []string) {
	open, _ := p.fs().Files(pid)
	for _, file := range open {
		if name := filepath.Base(file.Target); (name == stateFile || name == "blocks.log") && p.fs().MayWrite(pid, file.FD) {
			files = append(files, file.Target)
		}
	}
	return files
}

// isManaged reports whether a process is the manager that has locked a data directory, or one of its children. On error
// it returns false, so the process counts as an outside node.
func (p Proc) isManaged(pid int, dataDir string) bool {
	if dataDir == "" || pid <= 0 {
		return false
	}
	var lock struct{ Manager, Child Process }
	b, _ := os.ReadFile(filepath.Join(dataDir, node.LockName))
	if json.Unmarshal(b, &lock) != nil {
		return false
	}
	is := func(recorded Process, pid int) bool {
		if pid == 0 || recorded.PID != pid {
			return false
		}
		alive, _ := p.Alive(recorded) // the file outlives its processes, and their pids are reused
		return alive
	}
	// The manager records its child only after starting it.
	return is(lock.Child, pid) || is(lock.Manager, pid) || is(lock.Manager, p.Parent(pid))
}

// sameFolder reports whether two paths refer to the same folder, including through links and bind mounts. On error only
// the names are compared.
func sameFolder(a, b string) bool {
	if a == "" || b == "" {
		return false
	}
	first, err := os.Stat(a)
	second, err2 := os.Stat(b)
	return filepath.Clean(a) == filepath.Clean(b) || (err == nil && err2 == nil && os.SameFile(first, second))
}
