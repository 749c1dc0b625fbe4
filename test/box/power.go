package box

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"roundtable/drill"
	"roundtable/internal/proc"
	"roundtable/test/fakes"
	"roundtable/test/kit"
)

// Power cuts the power of a box's hosts. Where test/fakes cannot work, a cut only kills, and the page cache survives.
type Power struct {
	box   *Box
	disks map[string]*fakes.Disk // by folder
}

// NewPower moves each home to a disk of its own. Call it before the first start. The logs and the ledgers stay outside,
// so that a cut hides no evidence.
func NewPower(b *Box) *Power {
	b.T.Helper()
	p := &Power{box: b, disks: map[string]*fakes.Disk{}}
	if err := fakes.CheckDiskSupport(); err != nil {
		b.T.Logf("power cuts keep the page cache: %v", err)
		return p
	}
	for _, m := range b.Managers() {
		for _, name := range []string{"manager.log", "ledger.jsonl"} {
			outside := kit.WriteFile(b.T, m.Home+"."+name, "")
			Must(b.T, os.Symlink(outside, filepath.Join(m.Home, name)))
		}
		p.AddDisk(m.Home)
	}
	return p
}

// AddDisk moves a folder to a disk of its own, which loses its power with CutAll.
func (p *Power) AddDisk(dir string) {
	t := p.box.T
	t.Helper()
	p.disks[dir] = fakes.MountDisk(t, dir)
	t.Cleanup(func() { Must(t, p.box.Kill()) }) // before the disk is removed
}

// Sync writes the page cache of all disks, so that the files that a test has saved survive a cut.
func (p *Power) Sync() {
	p.box.T.Helper()
	for _, d := range p.disks {
		d.Sync()
	}
}

// Cut cuts the power of some hosts at the same moment, and mounts their disks again. It does not start the members.
// commands are the ids of further processes on those hosts.
func (p *Power) Cut(members []*drill.Member, commands ...int) {
	p.box.T.Helper()
	var disks []*fakes.Disk
	for _, m := range members {
		if d, ok := p.disks[m.Home]; ok {
			disks = append(disks, d)
		}
	}
	p.cut(members, commands, disks)
}

// CutAll is Cut for all hosts and all disks.
func (p *Power) CutAll() {
	p.box.T.Helper()
	var disks []*fakes.Disk
	for _, d := range p.disks {
		disks = append(disks, d)
	}
	p.cut(p.box.Managers(), nil, disks)
}

func (p *Power) cut(members []*drill.Member, commands []int, disks []*fakes.Disk) {
	t := p.box.T
	t.Helper()
	running := slices.DeleteFunc(slices.Clone(members), func(m *drill.Member) bool { return !m.Running() })
	roots := slices.Clone(commands)
	for _, m := range running {
		roots = append(roots, keeperOf(m))
	}
	pids := p.freeze(roots)
	for _, pid := range slices.Backward(pids) { // children first, so that none reacts to the death of its parent
		_ = syscall.Kill(pid, syscall.SIGKILL) // it may have exited
	}
	for _, d := range disks {
		d.Cut()
	}
	Eventually(t, time.Minute, "the end of all processes", func(context.Context) error {
		for _, pid := range pids {
			if alive, err := proc.Default.Alive(pid); alive || err != nil {
				return fmt.Errorf("process %d is alive, or unknown: %w", pid, err)
			}
		}
		if i := slices.IndexFunc(running, (*drill.Member).Running); i >= 0 {
			return fmt.Errorf("%s is running", running[i].ID)
		}
		return nil
	})
	for _, m := range running {
		Must(t, p.box.KillMember(t.Context(), m)) // tells the sandbox that this was no crash
	}
	for _, d := range disks {
		d.Restore()
	}
}

// keeperOf returns the process of a running member that the test has started.
func keeperOf(m *drill.Member) int {
	pid := m.PID()
	if stat, err := proc.Default.Stat(pid); err == nil && stat.Parent > 1 && stat.Parent != os.Getpid() {
		return stat.Parent
	}
	return pid
}

// freeze stops processes and their descendants, and returns them all, parents first.
func (p *Power) freeze(roots []int) (stopped []int) {
	p.box.T.Helper()
	stop := func(pids []int) {
		for _, pid := range pids {
			if !slices.Contains(stopped, pid) {
				_ = syscall.Kill(pid, syscall.SIGSTOP) // it may have exited
				stopped = append(stopped, pid)
			}
		}
	}
	stop(roots)
	for before := 0; before < len(stopped); { // a process may have forked before it stopped
		before = len(stopped)
		table, err := proc.Default.All()
		Must(p.box.T, err)
		for _, root := range roots {
			stop(table.Descendants(root))
		}
	}
	return stopped
}
