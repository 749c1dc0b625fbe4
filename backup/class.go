package backup

import (
	"regexp"
	"strings"
)

// class categorizes a file by how nodeos writes it (facts 16 to 22 in docs/design/nodeos.md).
type class int

const (
	plain      class = iota // rewritten as a whole
	appendOnly              // append-only, except that its tail may be rewritten and pruning punches holes
	archive                 // a rotated part (stride) of a log, which never changes
	state                   // modified in place through mmap, so its timestamps are unreliable
)

var stride = regexp.MustCompile(`^([A-Za-z_]+)-\d+-\d+\.(log|index)$`)

// classOf classifies a file by its path in the data folder.
func classOf(p string) class {
	name := p[strings.LastIndexByte(p, '/')+1:]
	log := strings.HasSuffix(name, ".log") || strings.HasSuffix(name, ".index")
	switch {
	case name == "shared_memory.bin" || strings.HasPrefix(p, "state/"):
		return state
	case stride.MatchString(name):
		return archive
	case name == "blocks.log" || name == "blocks.index":
		return appendOnly
	case log && (strings.Contains(name, "_history.") || inFolder(p, "state-history") || inFolder(p, "state_history")):
		return appendOnly
	}
	return plain
}

func (c class) isLog() bool { return c == appendOnly || c == archive }

func (c class) segmentSize() segmentShift {
	if c == state {
		return shiftState
	}
	return shiftPlain
}

// activeLogName returns the name that a stride had before it was rotated.
func activeLogName(name string) (string, bool) {
	m := stride.FindStringSubmatch(name)
	if m == nil {
		return "", false
	}
	return m[1] + "." + m[2], true
}

func inFolder(p, folder string) bool { return strings.Contains("/"+p, "/"+folder+"/") }

// isTransient reports whether name is a lock, a socket or an unfinished file, none of which belongs in a backup.
func isTransient(name string) bool {
	if name == "LOCK" || name == "lost+found" || strings.HasPrefix(name, Marker) || strings.HasPrefix(name, "."+Marker) {
		return true
	}
	for _, prefix := range []string{".pending-", ".incomplete-"} { // unfinished nodeos snapshots (fact 22)
		if strings.HasPrefix(name, prefix) {
			return true
		}
	}
	for _, suffix := range []string{".tmp", ".lock", ".pid", ".sock"} {
		if strings.HasSuffix(name, suffix) {
			return true
		}
	}
	return false
}
