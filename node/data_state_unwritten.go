package node

import (
	"errors"
	"io"
	"os"

	"golang.org/x/sys/unix"

	"roundtable/chain/nodefiles"
)

// dropUnwrittenFiles deletes the small files that a power loss or a full disk left without content, and returns their
// paths. Call it only while no nodeos is using them.
func dropUnwrittenFiles(dirs nodefiles.Dirs) (dropped []string, err error) {
	dropped = nodefiles.Unwritten(dirs)
	for _, path := range dropped {
		err = errors.Join(err, os.Remove(path))
	}
	return dropped, err
}

// unwrittenStateSize is the most disk space that the state file occupies before nodeos writes its header.
const unwrittenStateSize = 64 << 10

// dropUnwrittenState deletes a state file that a killed nodeos created but never initialized (fact 81). nodeos would
// mistake it for another build's state, which automatic recovery never deletes. Call it only while no nodeos is using
// the file.
func (l Layout) dropUnwrittenState() (dropped bool, err error) {
	if !l.stateIsUnwritten() {
		return false, nil
	}
	return true, os.Remove(l.stateFile())
}

// stateIsUnwritten reports whether the state's file was created but never filled. On error it returns false, which
// keeps the file.
func (l Layout) stateIsUnwritten() bool {
	var st unix.Stat_t
	if unix.Lstat(l.stateFile(), &st) != nil || st.Mode&unix.S_IFMT != unix.S_IFREG || st.Blocks*512 > unwrittenStateSize {
		return false
	}
	f, err := os.Open(l.stateFile())
	if err != nil {
		return false // nodeos will report the problem
	}
	defer f.Close()
	var magic [8]byte
	_, err = f.ReadAt(magic[:], 0)
	return (err == nil || errors.Is(err, io.EOF)) && magic == [8]byte{}
}
