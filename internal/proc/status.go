package proc

import (
	"fmt"
	"strconv"
	"strings"
	"syscall"

	"github.com/prometheus/procfs"
)

// Fields are the "name: value" lines of a file.
type Fields map[string]string

// Fields reads a process's file of "name: value" lines, such as "status" or "smaps_rollup". The procfs types are
// missing several of these lines: SigCgt, Umask, Groups, Pss_Anon.
func (f FS) Fields(pid int, name string) (Fields, error) {
	data, err := f.Read(pid, name)
	if err != nil {
		return nil, err
	}
	fields := Fields{}
	for line := range strings.Lines(string(data)) {
		if key, value, ok := strings.Cut(line, ":"); ok {
			fields[key] = strings.TrimSpace(value)
		}
	}
	return fields, nil
}

// Bytes returns a size such as "12 kB" in bytes. It reports false if there is no such line, as in a zombie's status.
func (f Fields) Bytes(name string) (uint64, bool) {
	number, isSize := strings.CutSuffix(f[name], " kB")
	kib, err := strconv.ParseUint(number, 10, 64)
	if !isSize || err != nil {
		return 0, false
	}
	return kib << 10, true
}

// Catches reports whether a process has a handler for a signal.
func (f FS) Catches(pid int, sig syscall.Signal) (bool, error) {
	status, err := f.Fields(pid, "status")
	if err != nil {
		return false, err
	}
	mask, err := strconv.ParseUint(status["SigCgt"], 16, 64)
	if err != nil {
		return false, fmt.Errorf("pid %d: SigCgt: %w", pid, err)
	}
	return sig > 0 && mask&(1<<(sig-1)) != 0, nil
}

// Owner returns the effective user and group of a process.
func (f FS) Owner(pid int) (uid, gid int, err error) {
	status, err := f.Fields(pid, "status")
	if err != nil {
		return 0, 0, err
	}
	var realID int
	if _, err := fmt.Sscan(status["Uid"], &realID, &uid); err != nil {
		return 0, 0, fmt.Errorf("pid %d: Uid: %w", pid, err)
	}
	if _, err := fmt.Sscan(status["Gid"], &realID, &gid); err != nil {
		return 0, 0, fmt.Errorf("pid %d: Gid: %w", pid, err)
	}
	return uid, gid, nil
}

// DiskIO returns the bytes that a process has read from and written to storage.
func (f FS) DiskIO(pid int) (read, written uint64, err error) {
	io, err := query(f, pid, procfs.Proc.IO)
	return io.ReadBytes, io.WriteBytes, err
}
