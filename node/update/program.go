package update

import (
	"cmp"
	"hash/crc32"
	"path/filepath"
	"strings"

	"roundtable/internal/proc"
	"roundtable/node"
)

// program identifies a nodeos by the checksums of its files, so that reinstalling a package is not a change. An empty
// checksum means unknown.
type program struct {
	File string `json:"file,omitempty"` // the file that was started, which may be a script
	Exe  string `json:"exe,omitempty"`  // the executable of the running process
}

// differsFrom reports whether two programs are known to differ.
func (p program) differsFrom(other program) bool {
	differ := func(a, b string) bool { return a != "" && b != "" && a != b }
	return differ(p.File, other.File) || differ(p.Exe, other.Exe)
}

// mergedWith fills in unknown checksums from other.
func (p program) mergedWith(other program) program {
	return program{File: cmp.Or(p.File, other.File), Exe: cmp.Or(p.Exe, other.Exe)}
}

// tag returns a short ID of the program for reports.
func (p program) tag() uint32 { return crc32.ChecksumIEEE([]byte(p.String())) }

// Identify returns a fingerprint of the program that a start would run, including a binary behind a wrapper script.
func (u *Updater) Identify(p node.Program) string {
	return p.Tag + " " + program{File: u.checksums.Of(p.Path), Exe: u.checksums.Of(u.stability.exePath())}.String()
}

func (p program) String() string { return p.File + " " + p.Exe }

// commandOf returns the path with which a process was started, as far as it is known.
func commandOf(pid int) string {
	if args, _ := proc.Default.Args(pid); len(args) > 0 && filepath.IsAbs(args[0]) {
		return args[0]
	}
	exe, _ := proc.Default.Link(pid, "exe")
	return strings.TrimSuffix(exe, " (deleted)")
}

// programs returns the program that the node is running, and the one that it would run after a restart.
func (u *Updater) programs(st node.Status) (running, next program) {
	if st.State != node.StateRunning {
		return running, next
	}
	running.Exe = u.checksums.Of(proc.Default.Path(st.PID, "exe"))
	next.File = cmp.Or(u.checksums.Of(st.Path), "unreadable")
	if path := u.Node.Supervisor.Replaced(); path != "" {
		next.Exe = cmp.Or(u.checksums.Of(path), "unreadable")
	}
	return running, next
}
